//go:build slow

package bench_test

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
)

// sized does the work of BenchmarkSizes. Each object gets one method with one size.
type sized struct {
	s        *actor.State
	received chan struct{}
	keys     []string
	db       *sqlite.DB
	writes   int
}

func (*sized) Touch(context.Context) error { return nil }

func (*sized) Echo(_ context.Context, b []byte) ([]byte, error) { return b, nil }

func (*sized) Pause(context.Context) error {
	time.Sleep(20 * time.Millisecond) // all calls hold a goroutine at once
	return nil
}

func (o *sized) fillValues(ctx context.Context, n int) error {
	for i := len(o.keys); i < n; i++ {
		o.keys = append(o.keys, fmt.Sprint(i))
		if err := o.s.Storage().Put(ctx, o.keys[i], make([]byte, 1<<10)); err != nil {
			return err
		}
	}
	return nil
}

// ReadValues reads values of 1 KiB in turn, which is the worst order for a cache.
func (o *sized) ReadValues(ctx context.Context, n int) error {
	err := o.fillValues(ctx, n)
	for i := 0; i < n && err == nil; i++ {
		_, _, err = actor.Get[[]byte](ctx, o.s.Storage(), o.keys[i])
	}
	return err
}

func (o *sized) ListValues(ctx context.Context, n int) error {
	if err := o.fillValues(ctx, n); err != nil {
		return err
	}
	for _, err := range o.s.Storage().All(ctx, actor.ListOptions{}) {
		if err != nil {
			return err
		}
	}
	return nil
}

func (o *sized) WriteKeys(ctx context.Context, n int) (err error) {
	o.writes++
	for i := 0; i < n && err == nil; i++ {
		err = o.s.Storage().Put(ctx, fmt.Sprint(i), o.writes)
	}
	return err
}

func (o *sized) WriteBytes(ctx context.Context, n int) (err error) {
	for ; n > 0 && err == nil; n -= 1 << 20 {
		err = o.s.Storage().Put(ctx, fmt.Sprint(n), make([]byte, min(n, 1<<20)))
	}
	return err
}

func (o *sized) SendMessages(ctx context.Context, n int) (err error) {
	to := actor.ID{Class: "Sized", Key: "receiver"}
	for i := 1; i <= n && err == nil; i++ {
		err = o.s.Send(ctx, to, "Receive", i == n)
	}
	return err
}

func (o *sized) Receive(_ context.Context, last bool) error {
	if last {
		o.received <- struct{}{}
	}
	return nil
}

func (o *sized) CreateTable(ctx context.Context, schema int) error {
	_, err := sqlite.Open(ctx, o.s, fmt.Sprintf(`CREATE TABLE t%d (id INTEGER PRIMARY KEY)`, schema))
	return err
}

// openRows opens a table with so many rows of 200 bytes.
func (o *sized) openRows(ctx context.Context, rows int) (err error) {
	if o.db != nil {
		return nil
	}
	if o.db, err = sqlite.Open(ctx, o.s); err != nil {
		return err
	}
	o.db.AllowLargeChanges()
	_, err = o.db.Table(ctx, 1<<10, `CREATE TABLE t (id INTEGER PRIMARY KEY, text);
		WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < ?)
		INSERT INTO t SELECT id, hex(randomblob(100)) FROM ids`, rows)
	return err
}

func (o *sized) RunStatements(ctx context.Context, n int) error {
	err := o.openRows(ctx, 1)
	for i := 0; i < n && err == nil; i++ {
		query := fmt.Sprintf(`SELECT text AS c%d FROM t WHERE id = ?`, i)
		_, err = sqlite.One[string](ctx, o.db, query, 1)
	}
	return err
}

func (o *sized) ReadRows(ctx context.Context, n int) error {
	if err := o.openRows(ctx, n); err != nil {
		return err
	}
	for _, err := range sqlite.Rows[string](ctx, o.db, `SELECT text FROM t`) {
		if err != nil {
			return err
		}
	}
	return nil
}

// SortRows reads no table, so that the cache of pages plays no part.
func (o *sized) SortRows(ctx context.Context, n int) error {
	err := o.openRows(ctx, 1)
	if err == nil {
		_, err = sqlite.All[int](ctx, o.db, `WITH RECURSIVE ids (id) AS
			(SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < ?)
			SELECT id FROM ids ORDER BY hex(randomblob(100))`, n)
	}
	return err
}

func (o *sized) WriteRows(ctx context.Context, bytes int) error {
	err := o.openRows(ctx, bytes/200)
	if err == nil {
		_, err = o.db.Table(ctx, 1<<10, `UPDATE t SET text = hex(randomblob(100))`)
	}
	return err
}
