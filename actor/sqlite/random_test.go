package sqlite_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node/slowtest"
)

var (
	programSeed  = flag.Uint64("sql.seed", 0, "run the random programs with this seed only")
	programSeeds = flag.Uint64("sql.seeds", slowtest.Pick[uint64](4, 60),
		"seeds of the random programs")
)

// program runs the same statements on an object's database and on an ordinary one in memory, which
// must be equal after each step.
type program struct {
	t   *testing.T
	rnd *rand.Rand
	o   *object
	ref *sqlite3.Conn
}

var errWanted = errors.New("the program wants to fail")

// TestRandomPrograms runs random statements, with evictions, rollbacks, batches that are refused or
// lost, and moves between and within statements.
func TestRandomPrograms(t *testing.T) {
	at := uint64(0)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("go test -run TestRandomPrograms -sql.seed %d", at)
		}
	})
	for seed := uint64(1); seed <= *programSeeds && !t.Failed(); seed++ {
		if at = seed; *programSeed != 0 {
			at = *programSeed
		}
		synctest.Test(t, func(t *testing.T) {
			ref, err := sqlite3.Open(":memory:")
			if err != nil {
				t.Fatal(err)
			}
			defer ref.Close()
			steps := `CREATE TABLE t (k INTEGER PRIMARY KEY, n INT, b BLOB);
				CREATE INDEX tn ON t (n)`
			p := &program{t: t, rnd: rand.New(rand.NewPCG(at, 1)), ref: ref,
				o: actortest.New[*box](t, boxes(steps), "k")}
			p.both(ref.Exec(steps), nil, steps)
			p.both(ref.Exec("PRAGMA user_version = 1"), nil, "")
			for range 4 + p.rnd.IntN(12) {
				p.event()
			}
			want(t, p.o, `PRAGMA integrity_check`, "map[integrity_check:ok]")
		})
		if *programSeed != 0 {
			return
		}
	}
}

// event runs one event. If it fails because of its storage, nothing of it may be left.
func (p *program) event() {
	switch p.rnd.IntN(8) {
	case 0:
		p.o.Evict()
	case 1:
		p.o.Move()
	case 2:
		p.o.MoveAt(1 + p.rnd.IntN(60))
	case 3:
		p.o.FailCommit()
	}
	p.plain("BEGIN")
	err := p.o.Inside(p.t.Context(), func(ctx context.Context, b *box) error {
		return p.statements(ctx, b, 0)
	})
	p.o.MoveAt(0)
	if err != nil {
		if !errors.Is(err, actor.ErrMoved) {
			p.t.Errorf("an event failed: %v", err)
		}
		p.plain("ROLLBACK")
	} else {
		p.plain("COMMIT")
	}
	_ = p.o.Inside(p.t.Context(), func(ctx context.Context, b *box) error {
		return p.compare(ctx, b)
	})
}

func (p *program) plain(query string) {
	if err := p.ref.Exec(query); err != nil {
		p.t.Fatalf("%s: %v", query, err)
	}
}

// statements runs some statements, and compares the databases after each. It returns the errors of
// storage.
func (p *program) statements(ctx context.Context, b *box, depth int) error {
	for range 1 + p.rnd.IntN(5) {
		var err error
		switch p.rnd.IntN(20) {
		case 0, 1:
			if depth < 3 {
				err = p.transaction(ctx, b, depth)
			}
		case 2:
			if p.rnd.IntN(8) > 0 {
				continue
			}
			_, err = b.db.Exec(ctx, `INSERT INTO t (b) VALUES (randomblob(9000000))`)
			if errors.Is(err, actor.ErrBatchTooLarge) {
				err = nil
			} else if err == nil {
				p.t.Error("a batch of 9 MB was accepted")
			}
		case 3:
			err = b.s.Storage().Put(ctx, "key", p.rnd.IntN(100))
		case 4, 5, 6, 7:
			err = p.repeat(ctx, b)
		default:
			query := p.statement()
			_, err = b.db.Exec(ctx, query)
			err = p.both(p.ref.Exec(query), err, query)
		}
		// A comparison makes SQLite look at the schema. Some statements must do without.
		if err == nil && p.rnd.IntN(3) > 0 {
			err = p.compare(ctx, b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// both compares the results of a statement. It returns the error if it comes from storage.
func (p *program) both(want, got error, query string) error {
	var e *sqlite.Error
	if got != nil && !errors.As(got, &e) {
		return got
	}
	if (want == nil) != (got == nil) {
		p.t.Errorf("%.200s: got %v, want %v", query, got, want)
	}
	return nil
}

func (p *program) transaction(ctx context.Context, b *box, depth int) error {
	name := fmt.Sprint("s", depth)
	p.plain("SAVEPOINT " + name)
	err := b.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
		if err := p.statements(ctx, b, depth+1); err != nil {
			return err
		}
		if p.rnd.IntN(2) == 0 {
			return cmp.Or(p.repeat(ctx, b), errWanted)
		}
		return nil
	})
	if errors.Is(err, errWanted) {
		p.plain("ROLLBACK TO " + name)
		err = p.repeat(ctx, b)
	}
	p.plain("RELEASE " + name)
	return err
}

// statement returns a random statement. Some of them fail, in the middle of what they change.
func (p *program) statement() string {
	r, n := p.rnd, func(n int) int { return p.rnd.IntN(n) }
	rows := func(size int) string {
		var values []string
		for range 1 + n(30) {
			values = append(values,
				fmt.Sprintf("(%d, zeroblob(%d) || '%x')", n(50), n(size), r.Uint64()))
		}
		return strings.Join(values, ", ")
	}
	switch n(18) {
	case 0, 1, 2:
		return `INSERT INTO t (n, b) VALUES ` + rows(40)
	case 3:
		return `INSERT INTO t (n, b) VALUES ` + rows(9000)
	case 4:
		return fmt.Sprintf(`INSERT INTO t (k, n) VALUES (%d, 1), (%d, 2), (%d, 3)`, n(200), n(200),
			n(200))
	case 5, 6:
		return fmt.Sprintf(`UPDATE t SET n = n + %d WHERE k %% %d = 0`, n(9), 1+n(9))
	case 7:
		return fmt.Sprintf(`UPDATE t SET k = k + %d WHERE n < %d`, n(3), n(50))
	case 8:
		return fmt.Sprintf(`UPDATE t SET b = b || hex(zeroblob(%d)) WHERE n = %d`, n(5000), n(50))
	case 9:
		return fmt.Sprintf(`DELETE FROM t WHERE n BETWEEN %d AND %d`, n(50), n(50))
	// These have few texts, so that they meet statements which are still prepared for a schema that
	// was rolled back.
	case 10:
		return fmt.Sprintf(`CREATE TABLE u%d (n, b)`, n(4))
	case 11:
		return fmt.Sprintf(`DROP TABLE u%d`, n(4))
	case 12:
		return fmt.Sprintf(`CREATE INDEX i%d ON t (b, n)`, n(2))
	case 13:
		return fmt.Sprintf(`DROP INDEX i%d`, n(2))
	}
	return fmt.Sprintf(`INSERT INTO u%d SELECT n, b FROM t`, n(4))
}

// compare compares the content of both databases, and every now and then the tree's structure.
func (p *program) compare(ctx context.Context, b *box) error {
	for i := range 4 {
		sum := fmt.Sprintf(`SELECT count(*) || ' ' || ifnull(sum(n), '') FROM u%d`, i)
		if err := p.same(ctx, b, sum); err != nil {
			return err
		}
	}
	err := p.same(ctx, b, `SELECT (SELECT group_concat(name) FROM sqlite_schema) || ' ' ||
		count(*) || ' ' || ifnull(sum(n * k), '') || ' ' || ifnull(sum(length(b)), '') || ' ' ||
		ifnull(group_concat(k || substr(b, -16)), '') FROM t`)
	if err != nil {
		return err
	}
	if p.rnd.IntN(8) == 0 {
		ok, err := sqlite.One[string](ctx, b.db, `PRAGMA integrity_check`)
		if ok != "ok" && err == nil {
			p.t.Fatalf("the database is damaged: %s", ok)
		}
		return err
	}
	return nil
}

// same compares the result of a query, or that it fails on both.
func (p *program) same(ctx context.Context, b *box, query string) error {
	got, err := sqlite.One[string](ctx, b.db, query)
	st, _, wrong := p.ref.Prepare(query)
	if err = p.both(wrong, err, query); err != nil || wrong != nil {
		return err
	}
	defer st.Close()
	st.Step()
	if want := st.ColumnText(0); got != want {
		p.t.Fatalf("%.60s\ngot  %.600s\nwant %.600s", query, got, want)
	}
	return nil
}

// repeat runs one query several times, so that some of them share a read transaction.
func (p *program) repeat(ctx context.Context, b *box) error {
	for range p.rnd.IntN(10) {
		if err := p.same(ctx, b, `SELECT count(*) || ' ' || total(n * k) FROM t`); err != nil {
			return err
		}
	}
	return nil
}
