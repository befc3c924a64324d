package webapi

import (
	"encoding/hex"
	"strings"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// parseQuery(text or bytes) returns the names and values of application/x-www-form-urlencoded.
// url.ParseQuery would lose their order, and refuse a semicolon or a stray %.
func parseQuery(a engine.Args) (any, error) {
	query := wellFormed(a.Text(0))
	if b := a.Bytes(0); b != nil {
		query = string(b)
	}
	entries := []any{}
	var scratch []byte
	unescape := func(s string) string {
		if !strings.ContainsAny(s, "+%") && utf8.ValidString(s) {
			return s
		}
		scratch = appendUnescaped(scratch[:0], s)
		return textOf(scratch)
	}
	for entry := range strings.SplitSeq(query, "&") {
		if entry != "" {
			name, value, _ := strings.Cut(entry, "=")
			entries = append(entries, []any{unescape(name), unescape(value)})
		}
	}
	return entries, nil
}

func appendUnescaped(b []byte, s string) []byte {
	for i := 0; i < len(s); i++ {
		c := [1]byte{s[i]}
		switch {
		case s[i] == '+':
			c[0] = ' '
		case s[i] == '%' && i+2 < len(s):
			if n, _ := hex.Decode(c[:], []byte(s[i+1:i+3])); n == 1 {
				i += 2
			}
		}
		b = append(b, c[0])
	}
	return b
}

func formatQuery(a engine.Args) (any, error) {
	var query []byte
	entries := a.List(0)
	for i := range entries {
		if i > 0 {
			query = append(query, '&')
		}
		entry := entries.List(i)
		query = append(appendEscaped(query, entry.Text(0)), '=')
		query = appendEscaped(query, entry.Text(1))
	}
	return string(query), nil
}

// appendEscaped follows the URL Standard, which differs from url.QueryEscape in * and ~.
func appendEscaped(b []byte, s string) []byte {
	const digits = "0123456789ABCDEF"
	for _, c := range []byte(s) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9',
			c == '*', c == '-', c == '.', c == '_':
			b = append(b, c)
		case c == ' ':
			b = append(b, '+')
		default:
			b = append(b, '%', digits[c>>4], digits[c&15])
		}
	}
	return b
}
