package js

import (
	"net/http"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// Headers cross as lines: see runtime/headers.js.

func headerLines(h http.Header) string {
	size := 0
	for name, values := range h {
		for _, v := range values {
			size += len(name) + len(v) + 2
		}
	}
	var b strings.Builder
	b.Grow(size)
	for name, values := range h {
		for _, v := range values {
			if b.Len() > 0 {
				b.WriteByte('\n')
			}
			for _, c := range []byte(name) { // strings.ToLower would allocate for each name
				if 'A' <= c && c <= 'Z' {
					c += 'a' - 'A'
				}
				b.WriteByte(c)
			}
			b.WriteByte('\n')
			b.WriteString(v)
		}
	}
	return b.String()
}

func parseLines(lines string) http.Header {
	h := http.Header{}
	for lines != "" {
		var name, value string
		name, lines, _ = strings.Cut(lines, "\n")
		value, lines, _ = strings.Cut(lines, "\n")
		if name != "" {
			h.Add(name, value)
		}
	}
	return h
}

// bodyOf returns a body that has crossed as text or bytes. It is nil if there is none.
func bodyOf(v any) []byte {
	if text, ok := v.(string); ok {
		return append([]byte{}, text...)
	}
	b, _ := v.([]byte)
	return b
}

// sizeOf returns the length of bodyOf(v) without a copy.
func sizeOf(v any) int {
	text, _ := v.(string)
	b, _ := v.([]byte)
	return len(text) + len(b)
}

// answer is a response as it crosses, in both directions: see packResponse in runtime/serve.js.
type answer struct {
	status            int
	statusText, lines string
	body              any // nil, text or bytes; with rest, its start or the inlet to pass on
	rest              any // nil if the body is complete; otherwise what names its stream
	encoded           bool
	socket            any
	length            int64 // of a body with rest; negative if it is unknown
}

func readAnswer(v any) answer {
	list, _ := v.([]any)
	a := engine.Args(list)
	length := int64(-1)
	if len(a) > 8 {
		length = int64(a.Number(8))
	}
	return answer{a.Int(0), a.Text(1), a.Text(2), a.Any(3), a.Any(4), a.Bool(5), a.Any(6), length}
}

// withInlet returns the answer with l as its body.
func (a answer) withInlet(l *inlet) answer {
	a.body, a.rest, a.length = nil, l.number, l.Length()
	return a
}

// list returns the answer as a fetch gets it.
func (a answer) list() []any {
	if a.statusText == "" {
		a.statusText = http.StatusText(a.status)
	}
	list := []any{float64(a.status), a.statusText, a.lines, a.body, a.rest, a.encoded, a.socket}
	if a.rest != nil {
		list = append(list, nil, float64(a.length))
	}
	return list
}

// splitURL returns the parts of a URL as they are. Package url refuses some that are valid for
// JavaScript, such as those with a lone percent sign.
func splitURL(url string) (origin, path, query string) {
	url, _, _ = strings.Cut(url, "#")
	if i := strings.IndexByte(url, '?'); i >= 0 {
		url, query = url[:i], url[i:]
	}
	_, rest, _ := strings.Cut(url, "://")
	i := strings.IndexByte(rest, '/')
	if i < 0 {
		return url, "/", query
	}
	return url[:len(url)-len(rest)+i], rest[i:], query
}
