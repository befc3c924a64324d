package sqlite_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
)

const (
	numberTable  = `CREATE TABLE number (n INTEGER PRIMARY KEY, v)`
	insertNumber = `INSERT INTO number (n) VALUES (?)`
	countNumbers = `SELECT count(*) AS n FROM number`
)

// insertNumbers inserts the numbers from first to last. From the second on, they are postponed.
func insertNumbers(ctx context.Context, db *sqlite.DB, first, last int) error {
	for n := first; n <= last; n++ {
		if _, err := db.Exec(ctx, insertNumber, n); err != nil {
			return err
		}
	}
	return nil
}

// wantNumbers checks how many rows are stored, as a new activation sees them.
func wantNumbers(t *testing.T, o *object, n int) {
	t.Helper()
	o.Move()
	want(t, o, countNumbers, fmt.Sprintf("map[n:%d]", n))
}

func TestWritesOfAnEventShareACommit(t *testing.T) {
	in(t, boxes(numberTable), func(t *testing.T, o *object) {
		var commits int
		do(t, o, func(ctx context.Context, b *box) error {
			b.db.CountCommits(&commits)
			for n := 1; n <= 200; n++ {
				err := insertNumbers(ctx, b.db, n, n)
				got, failed := sqlite.One[int](ctx, b.db, `SELECT max(n) FROM number`)
				if err := cmp.Or(err, failed); err != nil || got != n {
					return fmt.Errorf("read %d after inserting %d: %w", got, n, err)
				}
			}
			return nil
		})
		if commits > 3 {
			t.Errorf("200 inserts made %d commits; want at most 3", commits)
		}
		wantNumbers(t, o, 200)
	})
}

// Each case follows ten inserts, and says how many rows must be stored in the end.
func TestPostponedWritesMeetOtherOperations(t *testing.T) {
	for name, c := range map[string]struct {
		then   func(ctx context.Context, b *box) error
		stored int
		fails  bool
	}{
		"a failed statement": {stored: 11, then: func(ctx context.Context, b *box) error {
			if err := insertNumbers(ctx, b.db, 5, 5); !errors.Is(err, sqlite.Constraint) {
				return fmt.Errorf("got %w, want a violated constraint", err)
			}
			return insertNumbers(ctx, b.db, 11, 11)
		}},
		"an error": {stored: 10, fails: true, then: func(context.Context, *box) error {
			return errWanted
		}},
		"a panic": {fails: true, then: func(context.Context, *box) error { panic(errWanted) }},
		"Sync and a panic": {stored: 10, fails: true, then: func(ctx context.Context, b *box) error {
			if err := b.s.Storage().Sync(ctx); err != nil {
				return err
			}
			panic(cmp.Or(insertNumbers(ctx, b.db, 11, 20), errWanted))
		}},
		"a rollback": {stored: 15, then: func(ctx context.Context, b *box) error {
			_ = b.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
				return cmp.Or(insertNumbers(ctx, b.db, 11, 20), errWanted)
			})
			return insertNumbers(ctx, b.db, 11, 15)
		}},
		"a rollback by database/sql": {stored: 15, then: func(ctx context.Context, b *box) error {
			tx, err := b.db.Std().BeginTx(ctx, nil)
			for n := 11; err == nil && n <= 20; n++ {
				_, err = tx.ExecContext(ctx, insertNumber, n)
			}
			return cmp.Or(err, tx.Rollback(), insertNumbers(ctx, b.db, 11, 15))
		}},
		"DeleteAll": {stored: 3, then: func(ctx context.Context, b *box) error {
			return cmp.Or(b.s.Storage().DeleteAll(ctx), insertNumbers(ctx, b.db, 1, 3))
		}},
		"a batch": {stored: 11, then: func(ctx context.Context, b *box) error {
			_, _ = b.db.Batch(ctx, 0, sqlite.Statement{Query: insertNumber, Args: []any{12}},
				sqlite.Statement{Query: insertNumber, Args: []any{1}})
			_, err := b.db.Batch(ctx, 0, sqlite.Statement{Query: insertNumber, Args: []any{12}})
			return err
		}},
		"a second handle": {stored: 40, then: func(ctx context.Context, b *box) error {
			other, err := sqlite.Open(ctx, b.s, numberTable)
			if err != nil {
				return err
			}
			return cmp.Or(insertNumbers(ctx, b.db, 11, 20), insertNumbers(ctx, other, 21, 30),
				insertNumbers(ctx, b.db, 31, 40))
		}},
		"a full pool": {stored: 20, then: func(ctx context.Context, b *box) error {
			sqlite.SetMaxMemory(1)
			sqlite.SetMaxMemory(0)
			return insertNumbers(ctx, b.db, 11, 20)
		}},
		"rows that do not fit": {stored: 21, then: func(ctx context.Context, b *box) error {
			const returning = insertNumber + ` RETURNING n`
			_, first := sqlite.One[uint8](ctx, b.db, returning, 200)
			more := insertNumbers(ctx, b.db, 11, 20)
			if _, err := sqlite.One[uint8](ctx, b.db, returning, 300); err == nil {
				return errors.New("300 fits into a byte")
			}
			return cmp.Or(first, more)
		}},
		"goroutines": {stored: 410, then: func(ctx context.Context, b *box) error {
			var wg sync.WaitGroup
			errs := make([]error, 4)
			for i := range errs {
				wg.Go(func() {
					for n := 100 * (i + 1); errs[i] == nil && n < 100*(i+2); n += 5 {
						errs[i] = cmp.Or(insertNumbers(ctx, b.db, n, n+4),
							b.s.Storage().Put(ctx, "n", n))
					}
				})
			}
			wg.Wait()
			return errors.Join(errs...)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			in(t, boxes(numberTable), func(t *testing.T, o *object) {
				err := o.Inside(t.Context(), func(ctx context.Context, b *box) error {
					if err := insertNumbers(ctx, b.db, 1, 10); err != nil {
						return err
					}
					return c.then(ctx, b)
				})
				if (err != nil) != c.fails {
					t.Errorf("the event returned %v", err)
				}
				wantNumbers(t, o, c.stored)
			})
		})
	}
}

// The statement has run before, so it could join the transaction of the inserts.
func TestViolationFailsOnlyItsOwnStatement(t *testing.T) {
	const plain = `INSERT INTO child VALUES (?)`
	for name, c := range map[string]struct{ column, insert string }{
		"immediate key": {`REFERENCES number`, plain},
		"deferred key":  {`REFERENCES number DEFERRABLE INITIALLY DEFERRED`, plain},
		"ON CONFLICT":   {`NOT NULL ON CONFLICT ROLLBACK`, plain},
		"OR ROLLBACK":   {`NOT NULL`, `INSERT OR ROLLBACK INTO child VALUES (?)`},
	} {
		t.Run(name, func(t *testing.T) {
			var bad any = 99
			if strings.Contains(c.column, "NULL") {
				bad = nil
			}
			class := boxes(numberTable, `CREATE TABLE child (n `+c.column+`)`)
			in(t, class, func(t *testing.T, o *object) {
				do(t, o, func(ctx context.Context, b *box) error {
					early := insertNumbers(ctx, b.db, 1, 1)
					_, good := b.db.Exec(ctx, c.insert, 1)
					late := insertNumbers(ctx, b.db, 2, 10)
					if _, err := b.db.Exec(ctx, c.insert, bad); !errors.Is(err, sqlite.Constraint) {
						t.Errorf("got %v, want a violated constraint", err)
					}
					return cmp.Or(early, good, late)
				})
				wantNumbers(t, o, 10)
			})
		})
	}
}

// SQLite keeps no journal for these statements, because it does not expect them to fail.
func TestFailedStatementLeavesNoRows(t *testing.T) {
	for name, c := range map[string]struct {
		query     string
		good, bad any
		kept      int
	}{
		"a strict type": {`INSERT INTO strict VALUES (1), (?)`, 1, "x", 0},
		"malformed JSON": {`INSERT INTO strict SELECT 1 UNION ALL SELECT value FROM json_each(?)`,
			"[1]", "[1", 0},
		"OR FAIL": {`INSERT OR FAIL INTO checked VALUES (1), (?)`, 1, -1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			class := boxes(`CREATE TABLE strict (n INT) STRICT; CREATE TABLE checked (n CHECK (n > 0))`)
			in(t, class, func(t *testing.T, o *object) {
				do(t, o, func(ctx context.Context, b *box) error {
					_, first := b.db.Exec(ctx, c.query, c.good)
					_, second := b.db.Exec(ctx, c.query, c.good)
					if _, err := b.db.Exec(ctx, c.query, c.bad); err == nil {
						t.Error("the statement has succeeded")
					}
					return cmp.Or(first, second)
				})
				want(t, o, `SELECT (SELECT count(*) FROM strict) + count(*) AS n FROM checked`,
					fmt.Sprintf("map[n:%d]", 4+c.kept))
			})
		})
	}
}

// Ending a savepoint makes the index write rows of its own.
func TestPostponedWriteCountsOnlyItsOwnRows(t *testing.T) {
	in(t, boxes(`CREATE VIRTUAL TABLE words USING fts5 (body)`), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			for n := range int64(5) {
				r, err := b.db.Exec(ctx, `INSERT INTO words VALUES ('a b'), (?), ('e')`, "c d")
				if want := (sqlite.Result{RowsAffected: 3, LastInsertID: 3*n + 3}); r != want {
					return fmt.Errorf("got %v, want %v: %w", r, want, err)
				}
			}
			return nil
		})
	})
}

// series has as many rows as its argument says, and never ends if that is negative.
const series = `WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s LIMIT ?)
	SELECT count(*) FROM s`

// A statement that was short before may be endless now, and be interrupted.
func TestInterruptionAmongPostponedWrites(t *testing.T) {
	const write = `UPDATE number SET v = (` + series + `) WHERE n = 1`
	for name, c := range map[string]struct {
		query    string
		deadline time.Duration
		isReset  bool
	}{
		"a write with a deadline": {write, time.Minute, false},
		"a canceled query":        {`SELECT (` + series + `)`, time.Hour, false},
		"a canceled write":        {write, time.Hour, true},
	} {
		t.Run(name, func(t *testing.T) {
			in(t, boxes(numberTable), func(t *testing.T, o *object) {
				err := o.Inside(t.Context(), func(ctx context.Context, b *box) error {
					early := insertNumbers(ctx, b.db, 1, 1)
					_, short := b.db.Table(ctx, 0, c.query, 1)
					late := insertNumbers(ctx, b.db, 2, 10)

					own := &endingLater{ending{Context: ctx, left: 5}, time.Now().Add(c.deadline)}
					if _, err := b.db.Table(own, 0, c.query, -1); err == nil {
						t.Error("the endless statement has succeeded")
					}
					return cmp.Or(early, short, late)
				})

				if c.isReset != errors.Is(err, actor.ErrAborted) || !c.isReset && err != nil {
					t.Errorf("the event returned %v", err)
				}
				wantNumbers(t, o, map[bool]int{false: 10}[c.isReset])
			})
		})
	}
}

// endingLater is an ending with another deadline.
type endingLater struct {
	ending
	at time.Time
}

func (c *endingLater) Deadline() (time.Time, bool) { return c.at, true }

func TestStorageLimitStillRefusesOneStatement(t *testing.T) {
	class := actor.Define("Box", newBox(numberTable), actor.StorageLimit(64<<10))
	in(t, class, func(t *testing.T, o *object) {
		var stored int
		do(t, o, func(ctx context.Context, b *box) error {
			for ; stored < 1000; stored++ {
				_, err := b.db.Exec(ctx, `INSERT INTO number (v) VALUES (randomblob(500))`)
				if errors.Is(err, actor.ErrStorageFull) {
					return nil
				}
			}
			return errors.New("no statement was refused")
		})
		wantNumbers(t, o, stored)
	})
}

func TestConstructorStoresItsPostponedWrites(t *testing.T) {
	class := actor.Define("Box", func(ctx context.Context, s *actor.State) (*box, error) {
		b, err := newBox(numberTable)(ctx, s)
		if err != nil {
			return nil, err
		}
		if n, err := sqlite.One[int](ctx, b.db, countNumbers); n > 0 || err != nil {
			return b, err
		}
		return b, insertNumbers(ctx, b.db, 1, 10)
	})
	in(t, class, func(t *testing.T, o *object) {
		exec(t, o, `DELETE FROM number WHERE n = 1`)
		wantNumbers(t, o, 9)
	})
}

func TestAtomicMethodDropsItsPostponedWrites(t *testing.T) {
	in(t, actor.Define("Box", newBox(numberTable), actor.Atomic()), func(t *testing.T, o *object) {
		once := actor.Idempotent("k") // whose record is stored although the writes are not
		err := o.Call(t.Context(), "InsertAndFail", nil, nil, once)
		if !strings.Contains(fmt.Sprint(err), errWanted.Error()) {
			t.Errorf("got %v, want the method's own error", err)
		}
		wantNumbers(t, o, 0)
	})
}

func (b *box) InsertAndFail(ctx context.Context) error {
	return cmp.Or(insertNumbers(ctx, b.db, 1, 10), errWanted)
}

// The second event runs while the first one waits, and must build on all of its writes.
func TestInterleavedEventSeesPostponedWrites(t *testing.T) {
	for name, wait := range map[string]func(context.Context, *box, *actor.Pending) error{
		"Await": func(ctx context.Context, b *box, _ *actor.Pending) error {
			return b.s.Await(ctx, func(context.Context) error {
				synctest.Wait()
				return nil
			})
		},
		"a call": func(ctx context.Context, _ *box, p *actor.Pending) error {
			return p.Wait(ctx, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			class := actor.Define("Box", newBox(numberTable), actor.Interleaved())
			in(t, class, func(t *testing.T, o *object) {
				do(t, o, func(ctx context.Context, b *box) error {
					other := b.s.Object("Box", "k").Start(ctx, "InsertNext", nil)
					return cmp.Or(insertNumbers(ctx, b.db, 1, 10), wait(ctx, b, other))
				})
				want(t, o, `SELECT max(n) AS n FROM number`, "map[n:11]")
			})
		})
	}
}

func (b *box) InsertNext(ctx context.Context) error {
	_, err := b.db.Exec(ctx, `INSERT INTO number DEFAULT VALUES`)
	return err
}
