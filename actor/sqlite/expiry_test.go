package sqlite_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type archive struct {
	s  *actor.State
	db *sqlite.DB
}

// Fill adds 4 MiB, and lets the object expire in a second.
func (a *archive) Fill(ctx context.Context) error {
	if _, err := a.db.Exec(ctx, `INSERT INTO file VALUES (randomblob(4 << 20))`); err != nil {
		return err
	}
	return a.s.Storage().SetExpiry(ctx, time.Now().Add(time.Second))
}

func (a *archive) Files(ctx context.Context) (int, error) {
	return sqlite.One[int](ctx, a.db, `SELECT count(*) FROM file`)
}

// TestAReadDoesNotBringAnExpiredDatabaseBack, which is larger than a batch.
func TestAReadDoesNotBringAnExpiredDatabaseBack(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, actor.Define("Archive",
			func(ctx context.Context, s *actor.State) (*archive, error) {
				db, err := sqlite.Open(ctx, s, `CREATE TABLE file (data BLOB)`)
				return &archive{s, db}, err
			}, actor.StateVersion(1, nil)))
		ref := c.Client().Object("Archive", "a")
		operator := ops.New(c.Client(), []string{""}, time.Minute)
		check := func(files, objects int) {
			t.Helper()
			if n, err := actor.Call[int](t.Context(), ref, "Files", nil); n != files || err != nil {
				t.Fatalf("%d files, %v; want %d", n, err, files)
			}
			list, err := operator.Objects(t.Context(), ops.ObjectsRequest{Class: "Archive"})
			if err != nil || len(list.Objects) != objects {
				t.Fatalf("the list is %v, %v; want %d objects", list, err, objects)
			}
		}
		for range 3 {
			if err := ref.Call(t.Context(), "Fill", nil, nil); err != nil {
				t.Fatal(err)
			}
		}
		check(3, 1)
		time.Sleep(2 * time.Second)
		check(0, 0)
	})
}
