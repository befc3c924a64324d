package sqlite_test

import (
	"context"
	"errors"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

func TestSpatialIndexFollowsRollbacksAndEvictions(t *testing.T) {
	const near = `SELECT count(*) n, rtreecheck('place') state FROM place WHERE west < 10.5`
	c := boxes(`CREATE VIRTUAL TABLE place USING rtree(id, west, east, +name)`)
	in(t, c, func(t *testing.T, o *object) {
		exec(t, o, `INSERT INTO place SELECT value, value, value + 1, 'p' FROM generate_series(1, 500)`)
		for range 6 { // long enough for the queries to share a transaction
			want(t, o, near, "map[n:10 state:ok]")
		}
		do(t, o, func(ctx context.Context, b *box) error {
			undo := errors.New("undo")
			err := b.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
				if _, err := b.db.Exec(ctx, `DELETE FROM place WHERE id < 400`); err != nil {
					return err
				}
				return undo
			})
			if err != undo {
				t.Errorf("the transaction has ended with %v", err)
			}
			return nil
		})
		want(t, o, near, "map[n:10 state:ok]")
		exec(t, o, `DELETE FROM place WHERE id < 4`)
		o.Evict()
		want(t, o, near, "map[n:7 state:ok]")
	})
}
