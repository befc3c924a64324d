package mirror

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// liveDatabase stores its changes as an object does, as differences of pages.
type liveDatabase struct {
	*site
	id   actor.ID
	path string
}

func (s *site) newDatabase(object string) *liveDatabase {
	return &liveDatabase{s, parseID(object), filepath.Join(s.t.TempDir(), "db")}
}

func (d *liveDatabase) Page(_ context.Context, name string) ([]byte, bool, error) {
	state := d.States[ring.ShardOf(d.id.Class, d.id.Key, len(d.States))]
	b, ok := state[string(shard.AppendPageKey(nil, d.id.Class, d.id.Key, name))]
	return b, ok, nil
}

func (d *liveDatabase) WritePages(_ context.Context, entries []actor.Entry) error {
	for _, e := range entries {
		d.commit(d.id.String(), shard.Write{Value: e.Raw(), Delete: e.Raw() == nil,
			Key: shard.AppendPageKey(nil, d.id.Class, d.id.Key, e.Key)})
	}
	return nil
}

// run returns the script's error, and stores what it has done until then.
func (d *liveDatabase) run(script string) error {
	conn, err := sqlite3.Open(d.path)
	d.must(err)
	failure := conn.Exec(`PRAGMA synchronous = OFF;` + script)
	d.must(conn.Close())
	b, err := os.ReadFile(d.path)
	d.must(err)

	f := pagefile.New(d.t.Context(), d)
	d.must(f.Begin())
	old := make([]byte, pagefile.PageSize)
	for at := 0; at < len(b); at += len(old) {
		page := b[at:][:len(old)]
		if _, err := f.ReadAt(old, int64(at)); err != nil || !bytes.Equal(old, page) {
			_, err := f.WriteAt(page, int64(at))
			d.must(err)
		}
	}
	d.must(f.Truncate(int64(len(b))))
	_, err = f.Flush()
	d.must(err)
	return failure
}

const (
	numbers = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 200) `
	large   = `CREATE TABLE t (id, a);` + numbers +
		`INSERT INTO t SELECT i, printf('%300d', i) FROM n;`
)

func TestOnlyRowsThatDifferAreWritten(t *testing.T) {
	s := newSite(t)
	d := s.newDatabase("Board/a")
	s.must(d.run(large))
	s.put("Board/a", "k", 1)
	s.update()

	for script, want := range map[string]int64{
		`UPDATE t SET a = 1 WHERE id = 100`:                1,
		`DELETE FROM t WHERE id = 1; VACUUM`:               0,
		`INSERT INTO t SELECT * FROM t WHERE id IN (7, 8)`: 2,
		`ALTER TABLE t ADD COLUMN later`:                   0,
	} {
		s.must(d.run(script))
		if r := s.update(); r.Rows != want {
			t.Errorf("%s: wrote %d rows, want %d", script, r.Rows, want)
		}
	}
	s.Tear(ring.ShardOf("Board", "a", len(s.States)))
	if r := s.update(); r.Rows != 0 {
		t.Errorf("a gap in the backup wrote %d rows", r.Rows)
	}
	s.want(`SELECT count(*) FROM "Board.t"`, "201")
}

// edit changes the file behind the mirror's back.
func (s *site) edit(script string) {
	s.t.Helper()
	conn := s.connect()
	s.must(conn.Exec(script))
	s.must(conn.Close())
}

// TestUnchangedTableIsSkipped removes a row from the file. A comparison would bring it back.
func TestUnchangedTableIsSkipped(t *testing.T) {
	s := newSite(t)
	d := s.newDatabase("Board/a")
	s.must(d.run(large))
	s.update()
	s.edit(`DELETE FROM "Board.t" WHERE id = 1`)

	s.must(d.run(`CREATE TABLE other AS SELECT 1`))
	s.update()
	s.want(`SELECT count(*) FROM "Board.t"`, "199")

	s.must(d.run(`UPDATE t SET id = 99 WHERE id = 100`))
	s.update()
	s.want(`SELECT count(*), sum(id = 99) FROM "Board.t"`, "200|2")
}

func TestSamePagesBringRemovedRowsBack(t *testing.T) {
	s := newSite(t)
	for _, remove := range []func(){
		func() { s.remove("Board/a") },
		func() { s.putDatabase("Board/a", `CREATE TABLE t (id)`) },
		func() { s.putDatabase("Board/a", `CREATE TABLE other (id)`) },
		func() { // as in a round of 0.5.0
			s.close()
			s.edit(`DELETE FROM "Board.t"; UPDATE _mirror SET round = round + 1`)
		},
		func() {},
	} {
		s.putDatabase("Board/a", large)
		s.update()
		s.want(`SELECT count(*) FROM "Board.t"`, "200")
		remove()
		s.update()
	}
}

func drawSQL(r *rand.Rand) string {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	return strings.NewReplacer(
		"$T", pick("t", "T", "u"),
		"$C", pick("a", "b", "c", "rowid"),
		"$N", fmt.Sprint(r.IntN(200)),
		"$V", pick("NULL", "0", "0.0", "'0'", "x'30'", "''", "x''", "1e999", "zeroblob(5000)"),
		"$S", pick("(id, a, b)", "(id INTEGER PRIMARY KEY, b TEXT, a)", "(id, a, b AS (id * 2))",
			"(id PRIMARY KEY, a, b) WITHOUT ROWID", "(id, a, rowid, oid, _rowid_)"),
	).Replace(`CREATE TABLE IF NOT EXISTS $T $S;` + pick(
		numbers+`REPLACE INTO $T (id, a) SELECT i + $N, printf('%300d', i) FROM n`,
		numbers+`REPLACE INTO $T (id, a) SELECT i % 9, printf('%300d', 0) FROM n`,
		`REPLACE INTO $T (id, a) VALUES ($N, $V)`,
		`UPDATE $T SET a = $V WHERE id % 50 = 1`,
		`UPDATE $T SET $C = $V WHERE id = $N`,
		`UPDATE $T SET a = b, b = a WHERE id < $N`,
		`DELETE FROM $T WHERE id = $N`,
		`ALTER TABLE $T ADD COLUMN $C DEFAULT $V`,
		pick(`ALTER TABLE $T DROP COLUMN $C`, `ALTER TABLE $T RENAME COLUMN b TO $C`),
		`SELECT 1 FROM t, u LIMIT 0; ALTER TABLE t RENAME TO x; ALTER TABLE u RENAME TO t;
			ALTER TABLE x RENAME TO u`,
		pick(`CREATE INDEX i ON $T (a, b, id)`, `DROP INDEX i`),
		pick(`VACUUM`, `DROP TABLE $T`, `DELETE FROM $T`),
	))
}

// contents returns all rows, sorted. It names columns as objects do, and leaves out NULLs, because
// a file keeps the tables and columns that objects have dropped.
func contents(s *site, f *file) (all []string) {
	query := func(text string, args ...any) [][]any {
		rows, err := f.queryRows(text, args...)
		s.must(err)
		return rows
	}
	for _, t := range query(`SELECT name FROM _tables`) {
		text := `SELECT _object`
		for _, c := range query(`SELECT lower(source), name FROM _columns WHERE table_name = ?
			ORDER BY 1`, t[0]) {
			text += fmt.Sprintf(` || iif(%s IS NULL, '', ' %s=' || quote(%[1]s))`,
				quote(asText(c[1])), c[0])
		}
		for _, row := range query(text + ` FROM ` + quote(asText(t[0]))) {
			all = append(all, fold(asText(t[0]))+asText(row[0]))
		}
	}
	all = append(all, fmt.Sprint(query(`SELECT key, error, lower(tables) FROM _objects
		WHERE NOT deleted ORDER BY key`)))
	slices.Sort(all)
	return all
}

var seeds = flag.Int("mirror.seeds", slowtest.Pick(4, 100), "how many histories of SQL to draw")

func TestUpdatedMirrorEqualsNewOne(t *testing.T) {
	slowtest.Only(t)
	for seed := range *seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			s := newSite(t)
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			databases := []*liveDatabase{s.newDatabase("Board/a"), s.newDatabase("Board/b")}
			s.update()
			if seed%2 == 1 {
				s.m.limits = limits{rows: 100, bytes: 1000}
			}

			for range 25 {
				for range 1 + r.IntN(5) {
					d := databases[r.IntN(len(databases))]
					if r.IntN(30) == 0 {
						s.remove(d.id.String())
						continue
					}
					script := drawSQL(r)
					t.Log(d.id, script, d.run(script)) // not each script suits the schema
				}
				if r := s.update(); r.DamagedCount > 0 {
					t.Fatal(r.Damaged)
				}

				cfg := s.cfg
				cfg.Out = filepath.Join(t.TempDir(), "new.db")
				fresh, err := Open(t.Context(), cfg)
				s.must(err)
				_, err = fresh.Update(t.Context())
				s.must(err)
				got, want := contents(s, s.m.file), contents(s, fresh.file)
				s.must(fresh.Close())
				if !slices.Equal(got, want) {
					t.Fatalf("the %d rows differ from the %d of a new mirror", len(got), len(want))
				}
			}
		})
	}
}
