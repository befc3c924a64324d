package rewrite

import (
	"strings"

	"github.com/ringfence/ringfence/actor/internal/sqlscan"
)

// token is a token of SQL other than white space or a comment.
type token struct {
	kind  sqlscan.Kind
	text  string
	gap   string // the white space and comments before it
	rest  int    // bytes of the text from the token on
	depth int    // of the parentheses around it
}

// is reports whether t is one of some keywords or symbols.
func (t token) is(words ...string) bool {
	for _, w := range words {
		if strings.EqualFold(t.text, w) {
			return true
		}
	}
	return false
}

func (t token) isParameter() bool { return strings.IndexByte("?:@$#", t.text[0]) >= 0 }

// unquote returns the name for which t stands.
func (t token) unquote() string { return sqlscan.Unquote(t.text) }

// splitStatement returns the tokens of the first statement of text, and the text behind it. ok is
// false if a quote or a parenthesis has no partner.
func splitStatement(text string) (tokens []token, tail string, ok bool) {
	depth := 0
	for {
		kind, next, rest := sqlscan.SQLite.Cut(text)
		if next == "" || next == "\x00" { // SQLite reads no further than a NUL
			return tokens, "", depth == 0
		}
		if kind == sqlscan.Unclosed {
			return nil, "", false
		}

		size := len(next) + len(rest)
		t := token{kind: kind, text: next, gap: text[:len(text)-size], rest: size, depth: depth}
		text = rest

		switch t.text {
		case ";":
			if len(tokens) > 0 {
				return tokens, text, depth == 0
			}
			continue
		case "(":
			depth++
		case ")":
			if depth--; depth < 0 {
				return nil, "", false
			}
		}
		tokens = append(tokens, t)
	}
}

// join returns the text of tokens, with the gaps between them.
func join(tokens []token) string {
	var b strings.Builder
	for i, t := range tokens {
		if i > 0 {
			b.WriteString(t.gap)
		}
		b.WriteString(t.text)
	}
	return b.String()
}
