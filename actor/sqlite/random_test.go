package sqlite_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var (
	programSeed  = flag.Uint64("sql.seed", 0, "run the random programs with this seed only")
	programSeeds = flag.Uint64("sql.seeds", slowtest.Pick[uint64](6, 100),
		"seeds of the random programs")
)

// program runs the same statements on an object's database and on an ordinary one in memory, which
// must be equal after each step.
type program struct {
	t   *testing.T
	rnd *rand.Rand
	o   *object
	ref *sqlite3.Conn // kv.key has the value of the key

	deadline bool // the caller of the event gives up after a second
}

var errWanted = errors.New("the program wants to fail")

// TestRandomPrograms runs random methods with statements, keys and transactions. Deadlines of
// callers and of methods pass, batches are refused or lost, the pool closes the database, and the
// object moves between and within statements. The ordinary database gets only what has reported
// success, so each error must tell the truth about its effect.
func TestRandomPrograms(t *testing.T) {
	at := uint64(0)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("go test -run TestRandomPrograms -sql.seed %d", at)
		}
	})
	for seed := uint64(1); seed <= *programSeeds && !t.Failed(); seed++ {
		at = seed
		if *programSeed != 0 {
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
			p.both(ref.Exec("PRAGMA user_version = 1; ATTACH ':memory:' AS kv; "+
				"CREATE TABLE kv.key AS SELECT 0 AS v"), nil, "")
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
	p.deadline = p.rnd.IntN(2) == 0
	ctx, cancel := context.WithTimeout(p.t.Context(), map[bool]time.Duration{true: time.Second,
		false: 24 * time.Hour}[p.deadline])
	defer cancel()
	ended, marker := make(chan error, 1), 1+p.rnd.IntN(1e9)
	err := p.o.Inside(ctx, func(ctx context.Context, b *box) error {
		err := cmp.Or(b.s.Storage().Put(ctx, "marker", marker), p.statements(ctx, b, 0))
		ended <- err
		return err
	})
	// The caller has heard nothing, and the event goes on: all of it or nothing.
	if ctx.Err() != nil {
		time.Sleep(time.Hour)
		if err = <-ended; err == nil && !bytes.Equal(hosting.SharedBytes(p.o.Stored()["marker"]),
			encoded(p.t, marker)) {
			err = actor.ErrMoved
		}
	}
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
		switch p.rnd.IntN(36) {
		case 28, 29, 30, 31, 32, 33, 34, 35:
			err = p.burst(ctx, b)
		case 20, 21:
			if p.deadline && depth == 0 { // a transaction has a time limit
				time.Sleep(time.Second)
			}
		case 22:
			sqlite.SetMaxMemory(1) // closes the database
			sqlite.SetMaxMemory(0)
		case 23, 24, 25, 26, 27:
			err = p.doubtful(ctx, b)
		case 0, 1:
			if depth < 3 {
				err = p.transaction(ctx, b, depth)
			}
		case 2:
			if p.rnd.IntN(8) > 0 {
				continue
			}
			// From here on, the event's pages overflow.
			for _, query := range []string{`CREATE TABLE large AS SELECT randomblob(9000000)`,
				`DROP TABLE large`} {
				p.plain(query)
				_, failed := b.db.Exec(ctx, query)
				err = errors.Join(err, failed)
			}
		case 3:
			v := p.rnd.IntN(100)
			p.plain(fmt.Sprint("UPDATE kv.key SET v = ", v))
			err = b.s.Storage().Put(ctx, "key", v)
		case 4, 5, 6, 7:
			err = p.repeat(ctx, b)
		default:
			query := p.statement()
			var r sqlite.Result
			r, err = b.db.Exec(ctx, query)
			wanted := p.ref.Exec(query)
			if err == nil && wanted == nil && !strings.Contains(query, " INDEX ") &&
				!strings.Contains(query, " TABLE ") && r.RowsAffected != p.ref.Changes() {
				p.t.Errorf("%.200s: %d rows, want %d", query, r.RowsAffected, p.ref.Changes())
			}
			err = p.both(wanted, err, query)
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

// burst repeats short statements, which come to share a transaction. Some of them fail.
func (p *program) burst(ctx context.Context, b *box) error {
	queries := []string{
		`INSERT INTO t (k, n) VALUES (?, 1), (?, 2)`,
		`INSERT OR FAIL INTO t (k, n) VALUES (?, 3), (?, 4)`,
		`UPDATE t SET n = ? WHERE k = ?`,
		`DELETE FROM t WHERE k IN (?, ?)`,
		`SELECT n FROM t WHERE k IN (?, ?)`,
	}
	for range p.rnd.IntN(20) {
		query, x, y := queries[p.rnd.IntN(len(queries))], p.rnd.IntN(200), p.rnd.IntN(200)
		_, err := b.db.Exec(ctx, query, x, y)
		wanted := p.ref.Exec(fmt.Sprintf(strings.ReplaceAll(query, "?", "%d"), x, y))
		if err := p.both(wanted, err, query); err != nil {
			return err
		}
	}
	return nil
}

func encoded(t *testing.T, v any) []byte {
	b, err := actor.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// doubtful runs a statement that the method's deadline may interrupt, or whose rows may not fit. If
// it fails, it must have changed nothing.
func (p *program) doubtful(ctx context.Context, b *box) (err error) {
	query := fmt.Sprintf(`UPDATE t SET n = n + 1 WHERE k %% %d = 0`, 1+p.rnd.IntN(30))
	// The method's own deadline is before the caller's.
	own, cancel := context.WithDeadline(ctx, time.Time{}.Add(1))
	defer cancel()
	during := &ending{Context: own, left: p.rnd.IntN(12)}
	switch p.rnd.IntN(4) {
	case 0:
		_, err = b.db.Exec(during, query)
	case 1:
		_, err = sqlite.All[int](during, b.db, query+` RETURNING n`)
	case 2:
		_, err = sqlite.All[uint8](ctx, b.db, query+` RETURNING n * 6`)
	case 3:
		if _, err = sqlite.One[int](ctx, b.db, query+` RETURNING n`); errors.Is(err,
			sqlite.ErrNoRows) {
			return nil
		}
	}
	if err == nil {
		p.plain(query)
	} else if _, ofStorage := errors.AsType[*actor.Error](err); !ofStorage {
		return nil
	}
	return err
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
	v, _, err := actor.Get[int](ctx, b.s.Storage(), "key")
	if err != nil {
		return err
	}
	st, _, _ := p.ref.Prepare(`SELECT v FROM kv.key`)
	st.Step()
	if st.ColumnInt(0) != v {
		p.t.Errorf("the key has %d, want %d", v, st.ColumnInt(0))
	}
	st.Close()
	for i := range 4 {
		sum := fmt.Sprintf(`SELECT count(*) || ' ' || ifnull(sum(n), '') FROM u%d`, i)
		if err := p.same(ctx, b, sum); err != nil {
			return err
		}
	}
	err = p.same(ctx, b, `SELECT (SELECT group_concat(name) FROM sqlite_schema) || ' ' ||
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
