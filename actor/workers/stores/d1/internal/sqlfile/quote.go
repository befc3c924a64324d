package sqlfile

import (
	"strings"

	"github.com/ringfence/ringfence/actor/internal/sqlscan"
)

// Fold returns the form in which SQLite compares names. It ignores the case of ASCII only.
func Fold(name string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r | 0x20
		}
		return r
	}, name)
}

// QuoteName returns a name as SQL.
func QuoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// QuoteText returns a string literal.
func QuoteText(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// Terminate ends a statement with a semicolon. SQLite keeps the comment that ends a view or an
// index, and that would swallow it.
func Terminate(text string) string {
	kind, n := sqlscan.Space, 0
	for rest := text; rest != ""; rest = rest[n:] {
		kind, n = sqlscan.File.Measure(rest)
	}
	switch {
	case kind == sqlscan.Unclosed:
		return text + "*/;"
	case strings.Contains(text[strings.LastIndexByte(text, '\n')+1:], "--"):
		return text + "\n;"
	}
	return text + ";"
}

// SpellInfinities rewrites Inf and Infinity after VALUES as numbers. Wrangler and some versions of
// sqlite3 write these words, which SQLite takes for columns.
func SpellInfinities(text string) string {
	c := &cursor{text: text}
	if !strings.Contains(text, "Inf") || c.skipTo("VALUES") == "" {
		return text
	}
	var out strings.Builder
	written := 0
	for token := "("; token != "" && !isOneOf(token, "SELECT|ON|RETURNING"); token = c.readToken() {
		if token == "Inf" || token == "Infinity" {
			out.WriteString(text[written:c.at-len(token)] + "1e999")
			written = c.at
		}
	}
	return out.String() + text[written:]
}
