package sqlscan

import (
	"iter"
	"strings"
)

// Kind is the kind of a token.
type Kind uint8

// The kinds of tokens.
const (
	Space    Kind = iota // one character, or CRLF
	Comment              // without the line break that ends it
	Word                 // a keyword, an unquoted name, digits or a parameter
	Quoted               // a string or a quoted name, including its doubled quotes
	Unclosed             // the rest of the text, from a quote that is never closed
	Symbol               // any other byte
)

// IsBlank reports whether tokens of this kind only separate others.
func (k Kind) IsBlank() bool { return k == Space || k == Comment }

// Dialect selects the rules for white space and comments.
type Dialect uint8

const (
	// SQLite reads text as SQLite does. Only LF ends a line comment, and a block comment may stay
	// open. A byte-order mark is white space, except within a word.
	SQLite Dialect = iota

	// File reads text that people have edited or joined. CR also ends a line comment, and an open
	// block comment is [Unclosed], since the file may be truncated. Byte-order marks and no-break
	// spaces are white space even within a word, where SQLite would make them part of the name.
	File
)

const (
	byteOrderMark = "\ufeff"
	noBreakSpace  = "\u00a0"
)

// Measure returns the kind and size of the first token of text, which must not be empty. Its time
// is proportional to that size.
func (d Dialect) Measure(text string) (Kind, int) {
	if n := d.measureSpace(text); n > 0 {
		return Space, n
	}

	switch c := text[0]; {
	case isQuote(c):
		return measureQuoted(text)
	case strings.HasPrefix(text, "--"):
		return Comment, d.measureLine(text)
	case strings.HasPrefix(text, "/*"):
		return d.measureBlockComment(text)
	case c == '?':
		return Word, len(text) - len(strings.TrimLeft(text[1:], "0123456789"))
	case isWordByte(c), c == ':', c == '@', c == '#':
		return Word, d.measureWord(text)
	}
	return Symbol, 1
}

// Cut returns the first token of text that is not blank, and the text after it. Both are empty if
// there is no such token.
func (d Dialect) Cut(text string) (kind Kind, token, rest string) {
	for text != "" {
		kind, n := d.Measure(text)
		if !kind.IsBlank() {
			return kind, text[:n], text[n:]
		}
		text = text[n:]
	}
	return Space, "", ""
}

// Tokens yields the tokens of text that are not blank.
func (d Dialect) Tokens(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		_, token, rest := d.Cut(text)
		for token != "" && yield(token) {
			_, token, rest = d.Cut(rest)
		}
	}
}

// Unquote returns the string or name that a [Quoted] token stands for, and a word unchanged.
func Unquote(token string) string {
	if len(token) < 2 || !isQuote(token[0]) {
		return token
	}

	mark, inner := token[:1], token[1:len(token)-1]
	if mark == "[" {
		return inner
	}
	return strings.ReplaceAll(inner, mark+mark, mark)
}

func (d Dialect) measureSpace(text string) int {
	switch c := text[0]; {
	case strings.HasPrefix(text, "\r\n"):
		return 2
	case c == ' ', c == '\t', c == '\n', c == '\r', c == '\f':
		return 1
	case strings.HasPrefix(text, byteOrderMark):
		return len(byteOrderMark)
	case d == File && strings.HasPrefix(text, noBreakSpace):
		return len(noBreakSpace)
	}
	return 0
}

func (d Dialect) measureLine(text string) int {
	breaks := "\n"
	if d == File {
		breaks = "\r\n"
	}

	if n := strings.IndexAny(text, breaks); n >= 0 {
		return n
	}
	return len(text)
}

func (d Dialect) measureBlockComment(text string) (Kind, int) {
	switch _, rest, isClosed := strings.Cut(text[2:], "*/"); {
	case isClosed:
		return Comment, len(text) - len(rest)
	case d == File:
		return Unclosed, len(text)
	}
	return Comment, len(text)
}

func (d Dialect) measureWord(text string) int {
	n := 1
	for n < len(text) && isWordByte(text[n]) && (d == SQLite || d.measureSpace(text[n:]) == 0) {
		n++
	}
	return n
}

func measureQuoted(text string) (Kind, int) {
	end := text[0]
	if end == '[' {
		end = ']'
	}

	for n := 1; ; n++ {
		i := strings.IndexByte(text[n:], end)
		if i < 0 {
			return Unclosed, len(text)
		}

		n += i + 1
		if end == ']' || n == len(text) || text[n] != end { // brackets have no escape
			return Quoted, n
		}
	}
}

func isQuote(c byte) bool { return c == '\'' || c == '"' || c == '`' || c == '[' }

func isWordByte(c byte) bool {
	return c >= 0x80 || c == '_' || c == '$' || '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z'
}
