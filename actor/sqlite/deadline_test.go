package sqlite_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const pockets = `CREATE TABLE pocket (name TEXT PRIMARY KEY, cents INTEGER);
	INSERT INTO pocket VALUES ('left', 100), ('right', 0)`

const (
	debit   = `UPDATE pocket SET cents = cents - 30 WHERE name = 'left'`
	credit  = `UPDATE pocket SET cents = cents + 30 WHERE name = 'right'`
	balance = `SELECT group_concat(cents) AS c FROM pocket`
	endless = `WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT i FROM c`
)

// late runs fn as an event whose caller gives up after a millisecond. It returns the error of fn.
func late(t *testing.T, o *object, fn func(ctx context.Context, b *box) error) error {
	t.Helper()
	do(t, o, func(context.Context, *box) error { return nil }) // the constructor has run
	for {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		done, began := make(chan error, 1), new(atomic.Bool)
		_ = o.Inside(ctx, func(ctx context.Context, b *box) error {
			began.Store(true)
			err := fn(ctx, b)
			done <- err
			return err
		})
		cancel()
		do(t, o, func(context.Context, *box) error { return nil })
		if began.Load() { // on a busy machine the time may be up before that
			return <-done
		}
	}
}

// TestDeadlineSplitsNoMethod lets the caller's deadline pass between a debit and its credit.
func TestDeadlineSplitsNoMethod(t *testing.T) {
	type run func(ctx context.Context, b *box, query string) error
	std := func(ctx context.Context, b *box, query string) error {
		_, err := b.db.Std().ExecContext(ctx, query)
		return err
	}
	for name, c := range map[string]struct {
		run  run
		want string
	}{
		"Exec": {func(ctx context.Context, b *box, query string) error {
			_, err := b.db.Exec(ctx, query)
			return err
		}, "70,30"},
		"One, with a later deadline of the method": {func(ctx context.Context, b *box,
			query string) error {
			ctx, cancel := context.WithTimeout(ctx, time.Hour)
			defer cancel()
			_, err := sqlite.One[int](ctx, b.db, query+" RETURNING cents")
			return err
		}, "70,30"},
		"Std with Context": {func(ctx context.Context, b *box, query string) error {
			return std(sqlite.Context(ctx), b, query)
		}, "70,30"},
		"Std, which refuses the credit": {std, "100,0"},
	} {
		in(t, boxes(pockets), func(t *testing.T, o *object) {
			t.Log(name)
			_ = late(t, o, func(ctx context.Context, b *box) error {
				err := c.run(ctx, b, debit)
				time.Sleep(2 * time.Millisecond)
				return cmp.Or(err, c.run(ctx, b, credit))
			})
			want(t, o, balance, "map[c:"+c.want+"]")
		})
	}
}

// TestLongStatementAfterDeadline: the caller's deadline ends it, and the writes before it go too. A
// deadline of the method only ends the statement.
func TestLongStatementAfterDeadline(t *testing.T) {
	slowtest.Only(t)
	o := actortest.New[*box](t, boxes(pockets), "k")
	for _, loop := range []bool{false, true} {
		err := late(t, o, func(ctx context.Context, b *box) (err error) {
			if _, err := b.db.Exec(ctx, debit); err != nil {
				return err
			}
			if !loop {
				_, err = b.db.Exec(ctx, endless)
				return err
			}
			for _, err = range sqlite.Rows[int](ctx, b.db, endless) {
			}
			return err
		})
		if !errors.Is(err, actor.ErrAborted) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("in a loop %v: %v", loop, err)
		}
		want(t, o, balance, "map[c:100,0]")
	}
	do(t, o, func(ctx context.Context, b *box) error {
		_, err := b.db.Exec(ctx, debit)
		short, cancel := context.WithTimeout(ctx, time.Millisecond)
		defer cancel()
		if _, err := b.db.Exec(short, endless); !errors.Is(err, sqlite.Interrupted) {
			t.Errorf("with the method's deadline: %v", err)
		}
		return err
	})
	want(t, o, balance, "map[c:70,0]")
}

// ending is a context whose deadline passes after it has been asked a number of times.
type ending struct {
	context.Context
	left int
}

func (e *ending) Err() error {
	if e.left--; e.left < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

// TestInterruptedStatementChangesNothing, wherever the deadline falls. SQLite commits a statement
// with RETURNING when it is reset, and asks once more whether to go on after a commit.
func TestInterruptedStatementChangesNothing(t *testing.T) {
	in(t, boxes(`CREATE TABLE c (n); INSERT INTO c VALUES (0), (0), (0)`), func(t *testing.T,
		o *object) {
		succeeded, failed := 0, 0
		count := func(err error) {
			if err == nil {
				succeeded++
			} else {
				failed++
				if !errors.Is(err, sqlite.Interrupted) {
					t.Error(err)
				}
			}
		}
		do(t, o, func(ctx context.Context, b *box) error {
			for asked := range 8 {
				_, err := sqlite.All[int](&ending{ctx, asked}, b.db,
					`UPDATE c SET n = n + 1 RETURNING n`)
				count(err)
				add := `UPDATE c SET n = n + 1` + strings.Repeat(` + n * 0`, asked)
				_, err = b.db.Exec(ctx, add)
				count(err)
				for range 300 { // SQLite asks after every 1,000 instructions
					_, err := b.db.Exec(&ending{ctx, 1}, add)
					count(err)
				}
			}
			return nil
		})
		o.Evict()
		want(t, o, `SELECT sum(n) AS n FROM c`, fmt.Sprintf("map[n:%d]",
			3*succeeded))
		if failed == 0 {
			t.Error("nothing was interrupted")
		}
	})
}

// TestDeadlineSplitsNoSchema: after DeleteAll, the next statement finds all steps.
func TestDeadlineSplitsNoSchema(t *testing.T) {
	for _, first := range []string{`CREATE TABLE first (x)`, pockets} {
		in(t, boxes(first, `CREATE TABLE second (x)`), func(t *testing.T, o *object) {
			for asked := range 5 {
				do(t, o, func(ctx context.Context, b *box) error {
					err := b.s.Storage().DeleteAll(ctx)
					_, _ = b.db.Exec(&ending{ctx, asked}, `INSERT INTO second VALUES (1)`)
					return err
				})
				exec(t, o, `INSERT INTO second VALUES (2)`)
			}
		})
	}
}
