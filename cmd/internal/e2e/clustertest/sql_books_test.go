package clustertest

import (
	"context"
	"os"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
)

// booksStep names a variable with a further schema step for Books. It stands for the next release.
const booksStep = "BOOKS_STEP"

// Books has two accounts, and rows to fill its database.
type Books struct{ db *sqlite.DB }

func newBooks(ctx context.Context, s *actor.State) (*Books, error) {
	steps := []string{`CREATE TABLE account (name TEXT PRIMARY KEY, n INTEGER);
		CREATE TABLE entry (id INTEGER PRIMARY KEY, text TEXT)`}
	if step := os.Getenv(booksStep); step != "" {
		steps = append(steps, step)
	}
	db, err := sqlite.Open(ctx, s, steps...)
	return &Books{db}, err
}

// Transfer counts a debit and then a credit, without a transaction.
func (b *Books) Transfer(ctx context.Context) error {
	for _, name := range []string{"debits", "credits"} {
		if _, err := b.db.Exec(ctx, `INSERT INTO account VALUES (?, 1)
			ON CONFLICT DO UPDATE SET n = n + 1`, name); err != nil {
			return err
		}
	}
	return nil
}

// Fill adds a MB of rows, each with a text as long as a UUID.
func (b *Books) Fill(ctx context.Context) error {
	_, err := b.db.Exec(ctx,
		`INSERT INTO entry (text) SELECT hex(randomblob(18)) FROM generate_series(1, 22000)`)
	return err
}

// Query returns the one value of a query.
func (b *Books) Query(ctx context.Context, query string) (string, error) {
	return sqlite.One[string](ctx, b.db, `SELECT '' || (`+query+`)`)
}
