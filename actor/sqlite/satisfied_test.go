package sqlite_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const constructor = `CREATE TABLE IF NOT EXISTS t (a); CREATE INDEX IF NOT EXISTS i ON t (a);
	CREATE TABLE IF NOT EXISTS u (b); SELECT group_concat(name) names FROM sqlite_schema`

func TestSatisfiedStatementsAreNotParsedAgain(t *testing.T) {
	in(t, boxes(), func(t *testing.T, o *object) {
		count := func(query string) (n float64) {
			exec(t, o, query)
			do(t, o, func(ctx context.Context, b *box) (err error) {
				n = testing.AllocsPerRun(5, func() { _, err = b.db.Exec(ctx, query) })
				return err
			})
			return n
		}

		many := strings.ReplaceAll(manyTables(40), "TABLE", "TABLE IF NOT EXISTS")
		if few, more := count(constructor), count(many+constructor); more > few+20 {
			t.Errorf("%v allocations, and %v with 40 more tables", few, more)
		}
	})
}

// The model's text has another comment each time, so no engine knows it.
func TestSatisfiedStatementsRunWhenTheyHaveWork(t *testing.T) {
	oneLine := strings.Join(strings.Fields(constructor), " ")
	for name, c := range map[string]struct{ text, between string }{
		"a dropped table":  {oneLine, "DROP TABLE t"},
		"a rollback":       {oneLine, "DROP TABLE u\nundone:" + oneLine},
		"a write in front": {"INSERT INTO w VALUES (1); " + oneLine, "SELECT 1"},
		"a write between": {"CREATE TABLE IF NOT EXISTS w (a); INSERT INTO w VALUES (1); " +
			oneLine, "SELECT 1"},
		"a table that comes and goes": {"CREATE TABLE x (a); INSERT INTO x VALUES (1); " +
			"DROP TABLE x", "SELECT 1"},
	} {
		t.Run(name, func(t *testing.T) {
			play := func(comments ...int) []string {
				p := pooled{"jj", 1, []turn{{0, "CREATE TABLE w (a)"}, {1, "CREATE TABLE w (a)"}}}
				for i, n := range comments {
					if i == len(comments)-1 {
						p.turns = append(p.turns, turn{1, c.between})
					}
					text := fmt.Sprintf("/*%d*/%s", n, c.text)
					p.turns = append(p.turns, turn{1, text}, turn{0, text})
				}
				return p.play(t, nil).seen
			}

			got, model := play(0, 0, 0, 0), play(1, 2, 3, 4)
			for i := range model {
				if want := comment.ReplaceAllString(model[i], "/*0*/"); got[i] != want {
					t.Fatalf("got %s, want %s", got[i], want)
				}
			}
		})
	}
}

var comment = regexp.MustCompile(`/\*\d\*/`)
