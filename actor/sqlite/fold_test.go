package sqlite_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

const (
	stageName = "\xffabc"
	rowsTable = `CREATE TABLE t (n, data)`
)

func stagedKey(n uint32) string {
	return string(binary.BigEndian.AppendUint32([]byte(stageName), n))
}

// storeStaged stores 30 rows, and moves all pages but the first to a stage. The fold takes two
// batches. It returns the number of pages.
func storeStaged(t *testing.T, o *object) (pages uint32) {
	exec(t, o, `INSERT INTO t SELECT 1, randomblob(1e5) FROM generate_series(1, 30)`)
	head := headOf(t, o)
	pages = uint32(pagefile.SizeOf(head) / pagefile.PageSize)

	const stageAt, formStaged = 25, 4
	stage := binary.BigEndian.AppendUint32([]byte(stagedKey(1)), pages)
	head = slices.Concat(head[:stageAt], stage, head[stageAt:])
	head[0] |= formStaged
	entries := []actor.Entry{{Key: pagefile.HeadKey, Value: hosting.NewValue(head)}}

	do(t, o, func(ctx context.Context, b *box) error {
		f := pagefile.New(ctx, hosting.Pages(b.s))
		err := f.Begin()
		for n := uint32(2); n <= pages && err == nil; n++ {
			page, own := make([]byte, pagefile.PageSize), stagedKey(n)[len(stageName):]
			_, err = f.ReadAt(page, int64(n-1)*pagefile.PageSize)
			entries = append(entries, actor.Entry{Key: stagedKey(n), Value: hosting.NewValue(page)},
				actor.Entry{Key: own + "\x00"}, actor.Entry{Key: own + "\x01"})
		}
		if err != nil {
			return err
		}
		return hosting.Pages(b.s).WritePages(ctx, entries)
	})
	o.Move()
	return pages
}

// wantFolded waits for the fold, and checks that no staged page is left.
func wantFolded(t *testing.T, o *object, pages uint32) {
	t.Helper()
	synctest.Wait()
	do(t, o, func(ctx context.Context, b *box) error {
		for n := range pages + 1 {
			if _, ok, err := hosting.Pages(b.s).Page(ctx, stagedKey(n)); ok || err != nil {
				return fmt.Errorf("the staged page %d is left; %v", n, err)
			}
		}
		return nil
	})
}

func TestStagedPagesAreReadAndFolded(t *testing.T) {
	for name, class := range map[string]actor.Class{
		"with steps": boxes(rowsTable), "without": largeBoxes} {
		t.Run(name, func(t *testing.T) {
			in(t, class, func(t *testing.T, o *object) {
				exec(t, o, `CREATE TABLE IF NOT EXISTS t (n, data)`)
				pages := storeStaged(t, o)

				exec(t, o, `UPDATE t SET n = n + 1`)
				wantFolded(t, o, pages)
				o.Evict()
				want(t, o, summary, "map[c:30 n:60 s:ok]")
			})
		})
	}
}

func TestFoldGoesOnAfterAScriptIsDiscarded(t *testing.T) {
	in(t, largeBoxes, func(t *testing.T, o *object) {
		exec(t, o, rowsTable)
		pages := storeStaged(t, o)
		var script *sqlite.Script
		o = actortest.Update[*box](o, actor.Define("Box",
			func(ctx context.Context, s *actor.State) (b *box, err error) {
				if b, err = newBox()(ctx, s); err == nil {
					script, err = b.db.BeginScript(ctx)
				}
				return b, err
			}))

		do(t, o, nothing)
		synctest.Wait()
		if headOf(t, o)[0]&4 == 0 {
			t.Fatal("the fold has not yielded to the script")
		}
		do(t, o, func(context.Context, *box) error { script.Discard(); return nil })
		wantFolded(t, o, pages)
	})
}

func TestDatabaseKeepsItsLongTimes(t *testing.T) {
	in(t, largeBoxes, func(t *testing.T, o *object) {
		wantTime := func(text string) {
			t.Helper()
			do(t, o, func(ctx context.Context, b *box) error {
				got, err := b.db.Table(ctx, 0, `SELECT ?`, time.Unix(0, 0))
				if fmt.Sprint(got.Rows) != "[["+text+"]]" {
					t.Errorf("got %v, want %s", got.Rows, text)
				}
				return err
			})
		}
		exec(t, o, rowsTable)
		wantTime("1970-01-01 00:00:00")

		head := append([]byte{1}, headOf(t, o)[1:]...)
		do(t, o, func(ctx context.Context, b *box) error {
			return hosting.Pages(b.s).WritePages(ctx,
				[]actor.Entry{{Key: pagefile.HeadKey, Value: hosting.NewValue(head)}})
		})
		o.Move()
		table(t, o, `INSERT INTO t VALUES (1, 2); VACUUM`)
		wantTime("1970-01-01 00:00:00.000000000Z")
	})
}
