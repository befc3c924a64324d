package sqlite_test

import (
	"context"
	"errors"
	"testing"

	"github.com/ringfence/ringfence/actor/sqlite"
)

func TestScriptTakesEffectOnlyAtItsCommit(t *testing.T) {
	in(t, boxes(), func(t *testing.T, o *object) {
		exec(t, o, "CREATE TABLE a (n)")
		var script *sqlite.Script
		begin := func(ctx context.Context, b *box) (err error) {
			if script, err = b.db.BeginScript(ctx); err == nil {
				_, err = script.Table(ctx, 0, "INSERT INTO a VALUES (1)")
			}
			return err
		}
		do(t, o, begin)
		want(t, o, "SELECT n FROM a", "")
		exec(t, o, "INSERT INTO a VALUES (2)")
		do(t, o, func(ctx context.Context, _ *box) error {
			if err := script.Commit(ctx); !errors.Is(err, sqlite.ErrScriptConflict) {
				t.Errorf("a commit after another write: %v", err)
			}
			return nil
		})
		do(t, o, begin)
		do(t, o, func(ctx context.Context, _ *box) error {
			_, err := script.Table(ctx, 0, "COMMIT")
			if !errors.Is(err, sqlite.NotAuthorized) || script.Commit(ctx) == nil {
				t.Errorf("the script goes on after %v", err)
			}
			return nil
		})
		do(t, o, begin)
		do(t, o, func(ctx context.Context, _ *box) error { return script.Commit(ctx) })
		o.Evict() // Open would refuse the database if the script counted as a step
		want(t, o, "SELECT n FROM a", "map[n:2]; map[n:1]")
	})
}
