package cli

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Terminal writes text of users and nodes for people to read. Keys, messages and logs may contain
// anything, even codes that make a terminal change colours, move its cursor or accept input. So
// Terminal writes control characters as \u001b. All output goes through it, and nothing else needs
// to escape. In a JSON string, \u001b means the same character, so JSON stays valid.
type Terminal struct{ W io.Writer }

func (t Terminal) Write(b []byte) (int, error) {
	if Plain(b) {
		return t.W.Write(b)
	}
	if _, err := t.W.Write(Escape(b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Unfiltered returns the writer behind a Terminal, for text that is escaped already. A buffer
// before the Terminal would cut characters in two, and their halves would be escaped.
func Unfiltered(w io.Writer) io.Writer {
	if t, ok := w.(Terminal); ok {
		return t.W
	}
	return w
}

// Plain reports whether nothing needs to be escaped. That is true for nearly all output.
func Plain(b []byte) bool {
	return !bytes.ContainsFunc(b, hidden) && utf8.Valid(b)
}

// hidden reports whether a terminal would obey a character instead of showing it. That includes
// characters that change the direction of text, because they can make a line look like another one.
func hidden(r rune) bool {
	switch r {
	case '\n', '\t':
		return false
	}
	return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' ||
		r == '\u2029'
}

// Escape returns b as a Terminal writes it.
func Escape(b []byte) []byte {
	var out []byte
	for len(b) > 0 {
		r, n := utf8.DecodeRune(b)
		switch {
		case r == utf8.RuneError && n == 1:
			out = fmt.Appendf(out, `\x%02x`, b[0])
		case hidden(r):
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = append(out, b[:n]...)
		}
		b = b[n:]
	}
	return out
}

// OnLine escapes a text that is part of a line or a table, such as a key. Its line breaks and tabs
// would otherwise begin a new line or column.
// It also escapes the bytes that steer a tabwriter, as a Terminal would.
func OnLine(s string) string { return lineEscapes.Replace(s) }

var lineEscapes = strings.NewReplacer("\n", `\n`, "\t", `\t`, "\v", `\u000b`, "\f", `\u000c`,
	"\xff", `\xff`)
