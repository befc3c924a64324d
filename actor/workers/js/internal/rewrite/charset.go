package rewrite

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
)

// charset is the encoding of a document. The scanner reads bytes, so it must extend ASCII.
type charset struct{ encoding.Encoding }

func findCharset(label string) (charset, error) {
	e, err := htmlindex.Get(label)
	if err != nil || e == encoding.Replacement {
		return charset{}, refuse("Unknown character encoding has been provided.")
	}
	if name, _ := htmlindex.Name(e); strings.HasPrefix(name, "utf-16") || name == "iso-2022-jp" {
		return charset{}, refuse("Expected ASCII-compatible encoding.")
	}
	return charset{e}, nil
}

var utf8Charset = charset{unicode.UTF8}

// decode replaces what is invalid.
func (c charset) decode(b []byte) string {
	if c == utf8Charset && utf8.Valid(b) {
		return string(b)
	}
	b, _ = c.NewDecoder().Bytes(b) // it replaces, and never fails
	return string(b)
}

// measureWhole returns the length of b without an incomplete character at its end.
func (c charset) measureWhole(b []byte) int {
	if c == utf8Charset && utf8.Valid(b) {
		return len(b)
	}
	_, n, _ := c.NewDecoder().Transform(make([]byte, 3*len(b)+utf8.UTFMax), b, false)
	return n
}

// encode writes what the charset lacks as character references.
func (c charset) encode(s string) []byte {
	b := []byte(s)
	if !utf8.Valid(b) { // half of a surrogate pair
		b = []byte(strings.ToValidUTF8(s, "\ufffd"))
	}
	if c != utf8Charset {
		b, _ = encoding.HTMLEscapeUnsupported(c.NewEncoder()).Bytes(b) // it never fails
	}
	return b
}

// encodeExactly is for names and comments, where a character reference has no meaning.
func (c charset) encodeExactly(s, what string) ([]byte, error) {
	if c == utf8Charset {
		return c.encode(s), nil
	}
	b, err := c.NewEncoder().Bytes([]byte(s))
	if err != nil {
		return nil, refuse(what + " contains a character that can't be represented in the " +
			"document's character encoding.")
	}
	return b, nil
}
