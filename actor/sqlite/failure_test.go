package sqlite_test

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const accountTable = `CREATE TABLE account (id INTEGER PRIMARY KEY, n INTEGER CHECK (n >= 0), pad);
	CREATE INDEX by_n ON account (n)`

// fillAccounts makes accounts with a balance of 100.
func fillAccounts(t *testing.T, o *object, count, pad int) {
	t.Helper()
	do(t, o, func(ctx context.Context, b *box) error {
		_, err := b.db.Exec(ctx, `WITH RECURSIVE i(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM i
			WHERE id < ?) INSERT INTO account SELECT id, 100, zeroblob(?) FROM i`, count, pad)
		return err
	})
}

// failRead runs a statement on a cold cache, and fails its nth read with cause. The object is not
// reset, so later statements meet whatever SQLite has kept.
func failRead(t *testing.T, o *object, query string, n int, cause error) (reads int, err error) {
	t.Helper()
	o.Evict()
	do(t, o, func(ctx context.Context, b *box) error {
		defer b.db.BeforePageRead(func() error {
			if reads++; reads == n {
				return cause
			}
			return nil
		})()
		_, err = text(ctx, b.db, query)
		return nil
	})
	return reads, err
}

func TestFailedReadFailsItsStatementAndNoOther(t *testing.T) {
	for _, c := range []struct {
		name, query string
		pad         int
		fails       bool // also without a failed read
	}{
		{"row", `SELECT n FROM account WHERE id = 150`, 100, false},
		{"scan", `SELECT sum(length(pad)) FROM account`, 100, false},
		{"check", `PRAGMA integrity_check`, 100, false},
		{"upsert", `INSERT INTO account VALUES (150, 5, '') ON CONFLICT DO UPDATE SET n = n`, 100,
			false},
		// The journal outgrows its memory, so the rollback reads the stored pages.
		{"rollback", `UPDATE account SET pad = 'x' || pad, n = 199 - id`, 12000, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			in(t, boxes(accountTable), func(t *testing.T, o *object) {
				fillAccounts(t, o, 200, c.pad)
				reads, err := failRead(t, o, c.query, 0, nil)
				if (err != nil) != c.fails || reads < 5 {
					t.Fatalf("without a failure: %d reads, %v", reads, err)
				}

				for _, n := range slowtest.Sample(reads, 10) {
					cause := []error{syscall.EIO, io.EOF}[n%2]
					if _, err := failRead(t, o, c.query, n, cause); err == nil {
						t.Errorf("read %d of %d failed, and the statement succeeded", n, reads)
					}
					want(t, o, `SELECT count(*) = 200 AND sum(n) = 20000 AND max(id) = 200
						AND count(DISTINCT pad) = 1 AS ok FROM account NOT INDEXED`, "map[ok:1]")
					want(t, o, `PRAGMA integrity_check`, "map[integrity_check:ok]")
				}
			})
		})
	}
}

// wantCut runs a query after a debit, and ignores its error. The debit must not stay.
func wantCut(t *testing.T, o *object, query, message string) {
	t.Helper()
	err := o.Inside(t.Context(), func(ctx context.Context, b *box) error {
		if err := b.s.Storage().Put(ctx, "debit", 10); err != nil {
			return err
		}
		_, _ = text(ctx, b.db, query)
		return nil
	})
	if e, _ := errors.AsType[*actor.Error](err); !errors.Is(err, actor.ErrInternal) || !e.Reset ||
		!strings.Contains(e.Message, message) {
		t.Errorf("got %v, want a reset that says %q", err, message)
	}
	if stored := o.Stored(); len(stored) > 0 {
		t.Errorf("half of the event is stored: %v", stored)
	}
}

const largeSort = `SELECT count(*) FROM (SELECT DISTINCT id, randomblob(20000) FROM account)`

func TestFailedTemporaryFileDropsTheEventsWrites(t *testing.T) {
	for name, flag := range map[string]int{"write": os.O_RDONLY, "read": os.O_WRONLY} {
		t.Run(name, func(t *testing.T) {
			in(t, boxes(accountTable), func(t *testing.T, o *object) {
				fillAccounts(t, o, 300, 0)
				want(t, o, largeSort, "map[count(*):300]")

				sqlite.OpenTempFilesWith(t, flag)
				wantCut(t, o, `SELECT id FROM account ORDER BY randomblob(20000)`, "storage failed")
			})
		})
	}
}

func TestDamagedDatabaseDropsTheEventsWrites(t *testing.T) {
	in(t, boxes(accountTable), func(t *testing.T, o *object) {
		fillAccounts(t, o, 200, 100)
		do(t, o, func(ctx context.Context, b *box) error {
			f := pagefile.New(ctx, hosting.Pages(b.s))
			errBegin := f.Begin()
			_, errWrite := f.WriteAt(make([]byte, pagefile.PageSize), pagefile.PageSize)
			_, err := f.Flush()
			return errors.Join(errBegin, errWrite, err)
		})

		o.Evict()
		wantCut(t, o, `SELECT pad FROM account`, "ringfence verify --sql")
	})
}

func TestErrorOfAStatementKeepsTheEventsWrites(t *testing.T) {
	in(t, boxes(accountTable), func(t *testing.T, o *object) {
		fillAccounts(t, o, 2, 0)
		err := o.Inside(t.Context(), func(ctx context.Context, b *box) error {
			_, err := b.db.Exec(ctx, `UPDATE account SET n = 90 WHERE id = 1;
				UPDATE account SET n = -1 WHERE id = 2`)
			return err
		})
		if e, ok := errors.AsType[*actor.Error](err); !ok || e.Code != actor.CodeApp || e.Reset {
			t.Errorf("got %v", err)
		}
		want(t, o, `SELECT sum(n) AS n FROM account`, "map[n:190]")
	})
}
