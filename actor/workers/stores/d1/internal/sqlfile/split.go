package sqlfile

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/internal/sqlscan"
)

const (
	maxStatement = 16 << 20 // bytes, with the comments before it
	readBytes    = 256 << 10
)

// Statement is a statement of a file, without its semicolon and the comments before it.
type Statement struct {
	SQL  string `json:"sql"`
	Line int    `json:"line"` // on which it begins
	// NotUTF8 is the error for the bytes in its strings that Split has rewritten as blobs. It does so
	// only in the rows of a dump of sqlite3, which writes texts as they are stored.
	NotUTF8 error `json:"-"`
}

// Split returns the statements of a text in UTF-8. It keeps about one statement in memory. An error
// names its line, and is the last item.
func Split(r io.Reader) iter.Seq2[Statement, error] {
	return func(yield func(Statement, error) bool) {
		s := &splitter{r: r, line: 1}
		for !s.atEnd || s.text != "" {
			st, err := s.readStatement()
			if (st.SQL != "" || err != nil) && !yield(st, err) || err != nil {
				return
			}
		}
	}
}

type splitter struct {
	r     io.Reader
	text  string // read, but not yet split
	line  int    // on which text begins
	atEnd bool
	begun int // the number of statements of sqliteHeader that it has read
}

// sqliteHeader begins the dumps of sqlite3.
var sqliteHeader = []string{"PRAGMA foreign_keys=OFF", "BEGIN TRANSACTION"}

func (s *splitter) failAt(offset int, err error) error {
	return fmt.Errorf("line %d: %w", s.line+CountLines(s.text[:offset]), err)
}

func (s *splitter) readStatement() (Statement, error) {
	b := findBounds(s.text)
	for ; !b.isComplete && !s.atEnd && b.end <= maxStatement; b = findBounds(s.text) {
		if err := s.readMore(); err != nil {
			return Statement{}, s.failAt(len(s.text), err)
		}
	}
	if err := s.checkStatement(b); err != nil {
		return Statement{}, err
	}
	st := Statement{SQL: s.text[b.start:b.end], Line: s.line + CountLines(s.text[:b.start]),
		NotUTF8: s.checkEncoding(b)}
	s.line, s.text = st.Line+CountLines(st.SQL), s.text[min(b.end+1, len(s.text)):]
	if b.hasOddSpace {
		st.SQL = normalizeSpaces(st.SQL)
	}
	isDump := s.begun == len(sqliteHeader)
	if !isDump && st.SQL == sqliteHeader[s.begun] {
		s.begun++
	}
	if st.NotUTF8 != nil && isDump && BeginsWith(st.SQL, "INSERT INTO") {
		st.SQL = castStrings(st.SQL)
	}
	if st.NotUTF8 != nil && (!utf8.ValidString(st.SQL) || len(st.SQL) > maxStatement) {
		return Statement{}, st.NotUTF8
	}
	return st, nil
}

// readMore at least doubles the text, so that a long statement is scanned only a few times.
func (s *splitter) readMore() error {
	n := max(readBytes, len(s.text))
	more, err := io.ReadAll(io.LimitReader(s.r, int64(n)))
	s.text, s.atEnd = s.text+string(more), len(more) < n
	return err
}

func (s *splitter) checkStatement(b bounds) error {
	text := s.text[b.start:b.end]
	switch zero := strings.IndexByte(text, 0); {
	case strings.HasPrefix(text, "SQLite format 3\x00"):
		return errors.New("it is a SQLite database, not SQL text; use `import --db`")
	case zero >= 0: // SQLite would stop there, and could run a DELETE without its WHERE
		return s.failAt(b.start+zero, errors.New("found a zero byte; unpack a compressed file, "+
			"and write char(0) in a string"))
	case b.end > maxStatement:
		return s.failAt(b.start, fmt.Errorf("the statement has more than %d MiB; split it, or "+
			"look for a missing quote", maxStatement>>20))
	case b.isUnclosed:
		return s.failAt(b.start, errors.New("a quote or comment in this statement is never "+
			"closed; close it, or check whether the file is truncated"))
	}
	return nil
}

func (s *splitter) checkEncoding(b bounds) error {
	text := s.text[b.start:b.end]
	if utf8.ValidString(text) {
		return nil
	}
	for i := 0; ; {
		r, n := utf8.DecodeRuneInString(text[i:])
		if r == utf8.RuneError && n == 1 {
			return s.failAt(b.start+i, fmt.Errorf("the byte %#x is not UTF-8; save the file as UTF-8",
				text[i]))
		}
		i += n
	}
}

// castStrings rewrites the strings that are not UTF-8 as blobs that are cast to text.
func castStrings(text string) string {
	var out strings.Builder
	for c := (&cursor{text: text}); c.at < len(text); {
		from := c.at
		token := c.readToken()
		if strings.HasPrefix(token, "'") && !utf8.ValidString(token) {
			fmt.Fprintf(&out, " CAST(X'%x' AS TEXT)", sqlscan.Unquote(token))
		} else {
			out.WriteString(text[from:c.at])
		}
	}
	return out.String()
}

// bounds is the place of the first statement in a text.
type bounds struct {
	start, end  int
	isComplete  bool // its semicolon is at end
	isUnclosed  bool
	hasOddSpace bool
}

func findBounds(text string) (b bounds) {
	var last [2]string // tokens
	for b.end < len(text) {
		kind, n := sqlscan.File.Measure(text[b.end:])
		switch token := text[b.end : b.end+n]; {
		case kind.IsBlank() && b.start == b.end:
			b.start += n
		case kind == sqlscan.Space:
			b.hasOddSpace = b.hasOddSpace || n > 1 || token == "\r"
		case kind == sqlscan.Comment:
		// The END of a trigger follows a semicolon, and that of a CASE does not.
		case token == ";" && (!isTrigger(text[b.start:b.end]) ||
			last[0] == ";" && strings.EqualFold(last[1], "END")):
			b.isComplete = true
			return b
		default:
			last, b.isUnclosed = [2]string{last[1], token}, kind == sqlscan.Unclosed
		}
		b.end += n
	}
	return b
}

func isTrigger(text string) bool {
	return BeginsWith(text, "CREATE TRIGGER") || BeginsWith(text, "CREATE TEMP|TEMPORARY TRIGGER")
}

// normalizeSpaces gives a statement plain spaces and line breaks, except within quotes.
func normalizeSpaces(text string) string {
	var out strings.Builder
	for text != "" {
		kind, n := sqlscan.File.Measure(text)
		switch {
		case kind == sqlscan.Space && text[0] == '\r':
			out.WriteByte('\n')
		case kind == sqlscan.Space && n > 1:
			out.WriteByte(' ')
		default:
			out.WriteString(text[:n])
		}
		text = text[n:]
	}
	return out.String()
}
