package sqlite_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor/sqlite"
)

func TestBatchIsOneTransaction(t *testing.T) {
	const defers = "PRAGMA defer_foreign_keys = ON; "
	class := boxes(`CREATE TABLE a (id INTEGER PRIMARY KEY);
		CREATE TABLE b (a REFERENCES a ON DELETE CASCADE)`)
	in(t, class, func(t *testing.T, o *object) {
		for _, c := range []struct {
			first, second string
			err           error
			result        string // the rows and changes of the second
		}{
			{defers + "INSERT INTO b VALUES (1)", "INSERT INTO a VALUES (1) RETURNING id", nil, "[[1]] 1"},
			{"INSERT INTO b VALUES (2)", "INSERT INTO a VALUES (2)", sqlite.Constraint, ""},
			{defers + "INSERT INTO b VALUES (3)", "INSERT INTO a VALUES (2)", sqlite.Constraint, ""},
			{"DROP TABLE b", "INSERT OR FAIL INTO a VALUES (2), (1)", sqlite.Constraint, ""},
			{"DELETE FROM a", "COMMIT", sqlite.NotAuthorized, ""},
			{"SELECT zeroblob(600)", "DELETE FROM a RETURNING zeroblob(600)", sqlite.ErrTooManyRows, ""},
			// More than SQLite's cache holds.
			{"CREATE TABLE big AS SELECT zeroblob(1500000) AS v", "SELECT v FROM big",
				sqlite.ErrTooManyRows, ""},
			{"INSERT INTO a VALUES (2); INSERT INTO b VALUES (2)", "DELETE FROM a WHERE id = 2", nil,
				"[] 2"},
			{"PRAGMA foreign_keys = OFF; DELETE FROM a", "INSERT INTO a VALUES (1)", nil, "[] 1"},
			{"SELECT 1", "SELECT * FROM b", nil, "[[1]] 0"},
			{"ALTER TABLE b ADD n DEFAULT 5", "SELECT * FROM b", nil, "[[1 5]] 0"},
		} {
			do(t, o, func(ctx context.Context, b *box) error {
				all, err := b.db.Batch(ctx, 1000, sqlite.Statement{Query: c.first},
					sqlite.Statement{Query: c.second})
				if !errors.Is(err, c.err) ||
					err == nil && fmt.Sprint(all[1].Rows, all[1].TotalChanges) != c.result {
					t.Errorf("%+v: got %v, %v", c, all, err)
				}
				return nil
			})
			want(t, o, "SELECT id, a FROM a, b", "map[a:1 id:1]")
		}
		o.Evict()
		want(t, o, "SELECT * FROM b, pragma_integrity_check", "map[a:1 integrity_check:ok n:5]")
	})
}
