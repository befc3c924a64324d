package sqlite_test

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// loader inserts more rows than fit into a batch.
type loader struct {
	s  *actor.State
	db *sqlite.DB
}

func (l *loader) Start(ctx context.Context) error {
	return l.s.Schedule(ctx, "load", actor.At(time.Now()), "Load", nil)
}

func (l *loader) Load(ctx context.Context) (err error) {
	for i := 0; i < 20 && err == nil; i++ {
		_, err = l.db.Exec(ctx, `INSERT INTO t VALUES (randomblob(400000))`)
	}
	return err
}

func (l *loader) Count(ctx context.Context) (int, error) {
	return sqlite.One[int](ctx, l.db, `SELECT count(*) FROM t`)
}

func TestScheduledStatementsMayOutgrowABatch(t *testing.T) {
	slowtest.Only(t)
	const want = 20
	for _, opts := range [][]actor.ClassOption{nil, {actor.Atomic()}} {
		synctest.Test(t, func(t *testing.T) {
			class := actor.Define("L", func(ctx context.Context, s *actor.State) (*loader, error) {
				db, err := sqlite.Open(ctx, s, `CREATE TABLE t (b BLOB)`)
				return &loader{s, db}, err
			}, opts...)
			o := actortest.New[*loader](t, class, "a",
				actortest.Logger(slog.New(slog.DiscardHandler)))
			if err := o.Call(t.Context(), "Start", nil, nil); err != nil {
				t.Fatal(err)
			}
			o.Advance(2 * time.Second)
			if n, err := actor.Call[int](t.Context(), o, "Count", nil); n != want || err != nil {
				t.Errorf("the table has %d rows (%v), want %d", n, err, want)
			}
		})
	}
}
