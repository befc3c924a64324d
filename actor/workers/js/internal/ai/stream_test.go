package ai

import (
	"io"
	"strings"
	"testing"
)

func readStream(body string, keepsFormat bool) (string, error) {
	out, err := io.ReadAll(newStream(io.NopCloser(strings.NewReader(body)),
		&task{keepsFormat: keepsFormat}, func(text string) string { return text }))
	return string(out), err
}

func TestAStreamFailsWithItsCause(t *testing.T) {
	const (
		start = `data: {"choices":[{"delta":{"content":"hi"}}]}` + "\n\n"
		end   = "\n\ndata: [DONE]\n\n"
	)
	for name, c := range map[string]struct{ body, want string }{
		"llama.cpp's field": {start + `error: {"code":400,"message":"too long"}` + end,
			"has failed: too long"},
		"vLLM's flat error": {start + `data: {"object":"error","message":"too long"}` + end,
			"has failed: too long"},
		"an error without a field": {`{"error":{"message":"too long"}}`, "has failed: too long"},
		"half an event":            {start + `data: {"choi`, "before the answer was complete"},
		"a huge event":             {"data: " + strings.Repeat("a", maxEvent), "over 1 MiB"},
	} {
		if out, err := readStream(c.body, false); err == nil ||
			!strings.Contains(err.Error(), c.want) || strings.Contains(out, done) {
			t.Errorf("%s: got %.200q and %v, want %s", name, out, err, c.want)
		}
	}
}
