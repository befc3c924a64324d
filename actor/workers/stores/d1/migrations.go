package d1

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/actor"
)

// Migrations is the table in which a database records its migrations, as Wrangler does.
type Migrations struct {
	DB    actor.Ref
	Table string
}

func quote(text, mark string) string {
	return mark + strings.ReplaceAll(text, mark, mark+mark) + mark
}

// ListPending returns the names that the table lacks, in the order in which to apply them. It does
// not create the table, because a dump that is imported later brings its own.
func (m Migrations) ListPending(ctx context.Context, names []string) ([]string, error) {
	found, err := Run(ctx, m.DB, Statement{"SELECT 1 FROM pragma_table_info(?)", []any{m.Table}})
	if err == nil && len(found[0].Rows) > 0 {
		found, err = Run(ctx, m.DB, Statement{SQL: "SELECT name FROM " + quote(m.Table, `"`)})
	}
	if err != nil {
		return nil, err
	}
	applied := map[string]bool{}
	for _, row := range found[0].Rows {
		applied[fmt.Sprint(row[0])] = true
	}
	pending := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return applied[name] })
	slices.SortFunc(pending, func(a, b string) int {
		return slices.CompareFunc(strings.Split(a, "/"), strings.Split(b, "/"), func(a, b string) int {
			return cmp.Or(cmp.Compare(parseNumber(a), parseNumber(b)), cmp.Compare(a, b))
		})
	})
	return pending, nil
}

// parseNumber returns the number that begins a name. Names without one sort last.
func parseNumber(name string) float64 {
	digits := name[:len(name)-len(strings.TrimLeft(name, "0123456789"))]
	if n, err := strconv.ParseFloat(digits, 64); err == nil {
		return n
	}
	return math.Inf(1)
}

// Apply runs a migration and records its name, in one transaction. The name is unique, so two
// commands at once apply it only once, and both succeed.
func (m Migrations) Apply(ctx context.Context, name string, f File) error {
	table := quote(m.Table, `"`)
	f.before = []string{"CREATE TABLE IF NOT EXISTS " + table +
		" (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, " +
		"applied_at TIMESTAMP DEFAULT CURRENT_TIMESTAMP NOT NULL)"}
	f.after = []string{"INSERT INTO " + table + " (name) VALUES (" + quote(name, "'") + ")"}
	_, err := RunFile(ctx, m.DB, f)
	if hasCode(err, codeSQL) {
		if pending, err := m.ListPending(ctx, []string{name}); err == nil && len(pending) == 0 {
			return nil
		}
	}
	return err
}
