package webapi

import (
	"encoding/hex"
	"net/url"
	"strings"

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
	for entry := range strings.SplitSeq(query, "&") {
		if entry != "" {
			name, value, _ := strings.Cut(entry, "=")
			entries = append(entries, []any{unescape(name), unescape(value)})
		}
	}
	return entries, nil
}

func unescape(s string) string {
	b := []byte(strings.ReplaceAll(s, "+", " "))
	out := b[:0]
	for i := 0; i < len(b); i++ {
		c := [1]byte{b[i]}
		if b[i] == '%' && i+2 < len(b) {
			if n, _ := hex.Decode(c[:], b[i+1:i+3]); n == 1 {
				i += 2
			}
		}
		out = append(out, c[0])
	}
	return textOf(out)
}

// The URL Standard and url.QueryEscape differ in these two characters.
var asStandard = strings.NewReplacer("%2A", "*", "~", "%7E")

func formatQuery(a engine.Args) (any, error) {
	entries := a.List(0)
	pairs := make([]string, len(entries))
	for i := range entries {
		entry := entries.List(i)
		pairs[i] = url.QueryEscape(entry.Text(0)) + "=" + url.QueryEscape(entry.Text(1))
	}
	return asStandard.Replace(strings.Join(pairs, "&")), nil
}
