package rewrite

import (
	"strings"
	"testing"
)

// FuzzRewrite checks that any text is safe to parse, and that a rewrite is one statement without a
// limit of its own. Package sqlite tests what rewrites do.
func FuzzRewrite(f *testing.F) {
	for _, text := range []string{
		"DELETE FROM t LIMIT 1; SELECT 1",
		"WITH a AS (SELECT 1) UPDATE OR FAIL main.[t] AS x NOT INDEXED SET a = ? LIMIT :n --",
		"DELETE FROM 'a''b' WHERE (a) RETURNING ?3, $x ORDER BY 1 LIMIT ? /*",
		"DELETE FROM", "UPDATE OR", "UPDATE a.", "DELETE FROM t AS LIMIT", "DELETE ) LIMIT (",
		"(a) + max(b.c) * () <= ? AND ? BETWEEN d.", "< ?", "? >", "NOT BETWEEN ? AND ?", ". a < ?",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		FindComparisons(text) // it must not panic
		s := ParseLimited(text)
		if s == nil {
			return
		}
		if !strings.HasPrefix(text, s.Unlimited) || !strings.HasSuffix(text, s.Tail) {
			t.Fatalf("split into %q and %q", s.Unlimited, s.Tail)
		}
		out, err := s.Rewrite([]Key{{Column: "rowid"}})
		if _, tail, _ := splitStatement(out); err == nil && tail != "" {
			t.Errorf("%q has a second statement", out)
		}
	})
}
