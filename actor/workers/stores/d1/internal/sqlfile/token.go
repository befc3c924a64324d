package sqlfile

import (
	"iter"
	"strings"
)

type tokenKind uint8

const (
	space tokenKind = iota
	comment
	word
	quoted
	unclosed // a quote or a block comment that reaches the end of the text
	symbol
)

// measureSpace returns the size of the white space character that begins text, or 0. No-break
// spaces come from web pages, and SQLite would silently make them a part of a name. Byte-order
// marks come from files that were joined.
func measureSpace(text string) int {
	switch c := text[0]; {
	case strings.HasPrefix(text, "\r\n"), strings.HasPrefix(text, "\u00a0"):
		return 2
	case strings.HasPrefix(text, "\ufeff"):
		return 3
	case c == ' ', c == '\t', c == '\n', c == '\r', c == '\f':
		return 1
	}
	return 0
}

func isWordByte(c byte) bool {
	return c >= 0x80 || c == '_' || c == '$' || '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z'
}

// measureToken returns the kind and size of the token that begins text. A string with a doubled
// quote counts as two tokens.
func measureToken(text string) (tokenKind, int) {
	if n := measureSpace(text); n > 0 {
		return space, n
	}
	enclose := func(kind tokenKind, end string) (tokenKind, int) {
		if n := strings.Index(text[len(end):], end); n >= 0 {
			return kind, n + 2*len(end)
		}
		return unclosed, len(text)
	}
	switch c := text[0]; {
	case c == '\'', c == '"', c == '`':
		return enclose(quoted, text[:1])
	case c == '[':
		return enclose(quoted, "]")
	case strings.HasPrefix(text, "/*"):
		return enclose(comment, "*/")
	case strings.HasPrefix(text, "--"):
		if n := strings.IndexAny(text, "\r\n"); n >= 0 {
			return comment, n
		}
		return comment, len(text)
	case !isWordByte(c):
		return symbol, 1
	}
	n := 1
	for n < len(text) && isWordByte(text[n]) && measureSpace(text[n:]) == 0 {
		n++
	}
	return word, n
}

// listTokens returns the tokens of text, without spaces and comments.
func listTokens(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := text; rest != ""; {
			kind, n := measureToken(rest)
			if kind != space && kind != comment && !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// BeginsWith reports whether the first tokens of text are those of a pattern, ignoring case. A
// pattern has its tokens with spaces between them, and "|" between the alternatives for one.
func BeginsWith(text, pattern string) bool {
	for token := range listTokens(text) {
		wanted, rest, more := strings.Cut(pattern, " ")
		if matches := isOneOf(token, wanted); !matches || !more {
			return matches
		}
		pattern = rest
	}
	return false
}

func isOneOf(token, alternatives string) bool {
	for a := range strings.SplitSeq(alternatives, "|") {
		if strings.EqualFold(token, a) {
			return true
		}
	}
	return false
}

// IsBlank reports whether text has only spaces and comments.
func IsBlank(text string) bool {
	for range listTokens(text) {
		return false
	}
	return true
}

// IsQuery reports whether all statements of text only read. In doubt it says no.
func IsQuery(text string) bool {
	isFirst := true
	// For SQLite itself, a CR does not end a comment.
	for token := range listTokens(strings.ReplaceAll(text, "\r", " ")) {
		if isFirst && !isOneOf(token, "SELECT|WITH|VALUES|EXPLAIN|PRAGMA|;") ||
			isOneOf(token, "INTO|UPDATE|DELETE|optimize") {
			return false
		}
		isFirst = token == ";"
	}
	return true
}

// CountLines counts the line breaks of text, which are LF, CRLF or CR.
func CountLines(text string) int {
	return strings.Count(text, "\n") + strings.Count(text, "\r") - strings.Count(text, "\r\n")
}

// IsBegin reports whether text is a BEGIN statement, and nothing more.
func IsBegin(text string) bool {
	return BeginsWith(text, "BEGIN") && hasOnly(text, "BEGIN|DEFERRED|IMMEDIATE|EXCLUSIVE|TRANSACTION")
}

// IsCommit reports whether text is a COMMIT statement, and nothing more.
func IsCommit(text string) bool {
	return BeginsWith(text, "COMMIT|END") && hasOnly(text, "COMMIT|END|TRANSACTION")
}

func hasOnly(text, alternatives string) bool {
	for token := range listTokens(text) {
		if !isOneOf(token, alternatives) {
			return false
		}
	}
	return true
}
