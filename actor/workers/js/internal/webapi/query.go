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

	// Allocations are most of the cost, so the entries share their memory. Both estimates are
	// bounded, because a query can consist of nothing but &.
	expected := min(strings.Count(query, "&")+1, 256)
	entries := make([]any, 0, expected)
	var pairs []any
	var texts []byte // it only grows, so the strings within it stay unchanged
	isValid := utf8.ValidString(query)
	unescape := func(s string) string {
		if isValid && strings.IndexByte(s, '%') < 0 && strings.IndexByte(s, '+') < 0 {
			return s
		}
		if cap(texts)-len(texts) < len(s) {
			texts = make([]byte, 0, max(len(s), min(len(query), 4<<10)))
		}
		start := len(texts)
		texts = appendUnescaped(texts, s)
		if text := texts[start:]; !utf8.Valid(text) {
			return textOf(text)
		}
		return engine.SharedText(texts[start:])
	}
	for entry := range strings.SplitSeq(query, "&") {
		if entry == "" {
			continue
		} else if len(pairs) == 0 {
			pairs = make([]any, 2*expected)
		}
		name, value, _ := strings.Cut(entry, "=")
		pairs[0], pairs[1] = unescape(name), unescape(value)
		entries, pairs = append(entries, pairs[:2:2]), pairs[2:]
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
	entries := a.List(0)
	query := make([]byte, 0, 32*len(entries))
	for i := range entries {
		if i > 0 {
			query = append(query, '&')
		}
		entry := entries.List(i)
		query = append(appendEscaped(query, entry.Text(0)), '=')
		query = appendEscaped(query, entry.Text(1))
	}
	return engine.SharedText(query), nil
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
