package secure

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"unicode"
)

// Token is a secret in a file, which is read again when it changes. Its methods are safe for
// concurrent use.
type Token struct{ w *watched[token] }

// token is the parsed file.
type token struct {
	from   file
	secret string
}

// OpenToken reads a token from a regular file.
func OpenToken(path string, log *slog.Logger) (*Token, error) {
	if i, err := os.Stat(path); err == nil && !i.Mode().IsRegular() {
		return nil, fmt.Errorf("cannot watch %s: it is not a regular file", path)
	}
	w, err := watch(source[token]{paths: []string{path}, parse: parseToken, settle: true}, log)
	if err != nil {
		return nil, err
	}
	return &Token{w}, nil
}

// ReadToken reads a token once. The file may be a pipe.
func ReadToken(path string) (string, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	t, err := parseToken([]file{{path, b}})
	return t.secret, err
}

// Secret returns the newest valid token. It is never "", which would mean that none is required.
func (t *Token) Secret() string { return t.w.current().secret }

// States looks for a changed file, and returns its state. A nil Token has none.
func (t *Token) States() []State {
	if t == nil {
		return nil
	}
	return t.w.states()
}

// Watch is like [Files.Watch].
func (t *Token) Watch(ctx context.Context) {
	if t != nil {
		t.w.run(ctx)
	}
}

func parseToken(files []file) (token, error) {
	t := token{files[0], strings.TrimSpace(string(files[0].text()))}
	if t.secret == "" {
		return t, fmt.Errorf("%s is empty: write the token into it", t.from.path)
	}
	return t, t.from.checkEncoding()
}

func (t token) states() []State { return []State{{Kind: KindToken, Path: t.from.path}} }

// tokenLeast is the length from which a new token may be shorter than the old one.
const tokenLeast = 16

// replaces refuses what looks like a write that broke off. A token has no end mark, so its first
// letters would otherwise be a token, and one that can be guessed.
func (t token) replaces(old token) error {
	switch {
	case t.secret == old.secret:
	case len(t.secret) < min(tokenLeast, len(old.secret)), strings.HasPrefix(old.secret, t.secret):
		return t.from.defect("the token seems cut off; write a new one of at least %d characters",
			tokenLeast)
	case strings.ContainsFunc(t.secret, unicode.IsControl):
		return t.from.defect("it has several lines or control characters; write just the token")
	}
	return nil
}
