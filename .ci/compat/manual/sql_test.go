package manual

import (
	"context"
	"errors"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/sqlite"
)

type Shelf struct{ db *sqlite.DB }

func NewShelf(ctx context.Context, s *actor.State) (*Shelf, error) {
	db, err := sqlite.Open(ctx, s, `CREATE TABLE book (id INTEGER PRIMARY KEY, title TEXT UNIQUE)`)
	return &Shelf{db}, err
}

// Add returns the book's ID, the added rows, and the number of books as database/sql sees it.
func (s *Shelf) Add(ctx context.Context, title string) ([]int64, error) {
	r, err := s.db.Exec(ctx, `INSERT INTO book (title) VALUES (?)`, title)
	if errors.Is(err, sqlite.ConstraintUnique) {
		return nil, actor.Fail("taken", "the shelf has %s", title)
	}
	if err != nil {
		return nil, err
	}

	var n int64
	err = s.db.Std().QueryRowContext(sqlite.Context(ctx), `SELECT count(*) FROM book`).Scan(&n)
	return []int64{r.LastInsertID, r.RowsAffected, n}, err
}

func TestResultsAndConstraints(t *testing.T) {
	o := actortest.New[*Shelf](t, actor.Define("Shelf", NewShelf), "a")
	is(t, "[1 1 1]", must(actor.Call[[]int64](t.Context(), o, "Add", "Emma")))
	is(t, "true", errors.Is(o.Call(t.Context(), "Add", "Emma", nil), actor.Fail("taken", "")))
}
