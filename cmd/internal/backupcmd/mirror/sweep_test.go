package mirror

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/sweeptest"
	"github.com/ringfence/ringfence/store/shard"
)

// failingDriver has a failure point before and after each statement on the file, and at each row.
type failingDriver struct {
	pagefile.Driver
	fault *sweeptest.Fault
	open  map[pagefile.Conn]bool
}

func (d failingDriver) OpenFile(ctx context.Context, path string) (pagefile.Conn, error) {
	if err := d.fault.Check("open", path); err != nil {
		return nil, err
	}

	conn, err := d.Driver.OpenFile(ctx, path)
	if err != nil {
		return nil, err
	}
	d.open[conn] = true
	return failingConn{conn, d}, nil
}

type failingConn struct {
	pagefile.Conn
	d failingDriver
}

func (c failingConn) Query(query string, args []any,
	use func([]string, []any) error) ([]string, error) {
	if err := c.d.fault.Check("run", query); err != nil {
		return nil, err
	}

	columns, err := c.Conn.Query(query, args, func(columns []string, row []any) error {
		if use == nil {
			return nil
		}
		return cmp.Or(use(columns, row), c.d.fault.Check("step", query))
	})
	if err == nil && query == "COMMIT" { // a failed sync may leave the transaction in the log
		err = c.d.fault.Check("finish", query)
	}
	return columns, err
}

func (c failingConn) Close() error {
	delete(c.d.open, c.Conn)
	return c.Conn.Close()
}

// mirrored is what a mirror has stored: a file, and its state on a disk in memory.
type mirrored struct {
	file []byte // nil before the first round
	disk *vfs.MemFS
}

// load puts a copy of m in the place of the site's mirror.
func (s *site) load(m mirrored) *vfs.MemFS {
	s.must(removeFiles(s.cfg.Out, s.cfg.Out+"-wal", s.cfg.Out+"-shm"))
	if m.file != nil {
		s.must(os.WriteFile(s.cfg.Out, m.file, 0o600))
	}

	disk := sweeptest.Clone(m.disk)
	s.must(disk.MkdirAll(s.cfg.Out+StateSuffix, 0o700))
	return disk
}

// runCommand runs as the command does. After an error, it calls failed, and runs a second round.
func (s *site) runCommand(cfg Config, failed func()) error {
	m, err := Open(s.t.Context(), cfg)
	if err != nil {
		return err
	}

	r, err := m.Update(s.t.Context())
	if err != nil && failed != nil {
		failed()
		var again error
		if r, again = m.Update(s.t.Context()); again != nil {
			s.t.Errorf("the next round: %v", again)
		}
	}
	if r != nil && r.DamagedCount > 0 {
		s.t.Errorf("intact databases count as damaged: %+v", r.Damaged)
	}
	return errors.Join(err, m.Close())
}

// advance runs a round without failures.
func (s *site) advance(from mirrored) mirrored {
	cfg := s.cfg
	disk := s.load(from)
	cfg.disk = disk
	s.must(s.runCommand(cfg, nil))

	file, err := os.ReadFile(s.cfg.Out)
	s.must(err)
	return mirrored{file, disk}
}

// dump returns all that users see in the file, apart from the numbers of rounds.
func (s *site) dump() string {
	if _, err := os.Stat(s.cfg.Out); errors.Is(err, os.ErrNotExist) {
		return "no file"
	}
	conn := s.connect()
	defer conn.Close()

	names, err := read(conn, `SELECT name FROM _tables UNION SELECT name FROM _mirror_views`)
	s.must(err)
	queries := []string{`SELECT bookmark FROM _mirror`, `SELECT * FROM _messages`,
		`SELECT class, key, state_version, alarm, error FROM _objects WHERE NOT deleted`,
		`PRAGMA integrity_check`}
	for name := range strings.SplitSeq(names, "; ") {
		queries = append(queries, `SELECT * FROM `+quote(name))
	}

	var all []string
	for _, query := range queries {
		rows, err := read(conn, query)
		s.must(err)
		if rows != "" {
			all = append(all, query)
			all = append(all, slices.Sorted(strings.SplitSeq(rows, "; "))...)
		}
	}
	return strings.Join(all, "\n")
}

// sweep fails each operation of the round that leads from a mirror to the newest restore point.
// The model is a mirror that is built from nothing, without failures.
func (s *site) sweep(from mirrored, least int) {
	s.advance(mirrored{disk: vfs.NewCrashableMem()})
	want := s.dump()
	s.load(from)
	before := s.dump()
	driver, err := pagefile.FindDriver()
	s.must(err)

	sweep := sweeptest.Sweep{Sample: slowtest.Sample, Quick: 5, Least: least}
	sweep.Run(s.t, func(f *sweeptest.Fault) {
		check := func(when string, mayBeOld bool) {
			if got := s.dump(); got != want && !(mayBeOld && got == before) {
				s.t.Errorf("%s, the file has\n%s\nwant\n%s", when, got, want)
			}
		}
		disk := s.load(from)
		conns := map[pagefile.Conn]bool{}
		cfg := s.cfg
		cfg.Bucket = f.Bucket(cfg.Bucket)
		cfg.Fatal = func(err error) { f.Exit(err.Error()) }
		cfg.disk = f.Disk(disk)
		cfg.driver = failingDriver{driver, f, conns}
		cfg.beforeRead = f.CheckRead

		failed := f.During(func() error {
			return s.runCommand(cfg, func() { check("after the failed round", true) })
		})
		for conn := range conns { // of a process that has ended
			_ = conn.Close()
		}
		check("after the command", failed != nil)

		cfg = s.cfg
		cfg.disk = sweeptest.Clone(disk)
		s.must(s.runCommand(cfg, nil))
		check("after the next command", false)
	})
}

// ledgerScript fills a table of so many pages that it gets a fingerprint.
const ledgerScript = `CREATE TABLE large (n, pad); CREATE TABLE small (n);
	WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 10)
	INSERT INTO large SELECT n, format('%.3000c', 'x') FROM c;`

// newFilledSite has one object of each kind.
func newFilledSite(t *testing.T) *site {
	s := newSite(t)
	s.cfg.Out = filepath.Join(t.TempDir(), "all.db")
	s.putDatabase("Ledger/a", ledgerScript+`INSERT INTO small VALUES (1), (2)`)
	s.putDatabase("Ledger/gone", `CREATE TABLE small (n); INSERT INTO small VALUES (7)`)
	s.put("Cart/a", "items", map[string]any{"tea": []byte("hi")})
	s.put("Cart/a", "old", 1)
	s.commit("Cart/a", append(alarm.NewRecord(4102444800123).Set(parseID("Cart/a"), 0), shard.Write{
		Key: shard.MetaKey("Cart", "a", shard.MetaState), Value: shard.AppendVersion(nil, 3)})...)
	s.put("Session/a", "k", 1)
	s.expire("Session/a", time.Hour)
	s.commit("Cart/a", newMessage("Bank/a", 5).Writes(parseID("Cart/a"), 1)...)
	s.commit("Cart/a", newMessage("Bank/a", 6).Writes(parseID("Cart/a"), 2)...)
	s.put("RingfenceKV/n", "part/P/00", []byte("long"))
	s.put("RingfenceKV/n", "key/k", kvHead{Size: 4, Parts: "P"})
	s.StorePoint()
	return s
}

// changeAll changes each kind of object, and leaves a large event unfolded.
func (s *site) changeAll() {
	s.putDatabase("Ledger/a", ledgerScript+`INSERT INTO small VALUES (2), (3)`)
	s.remove("Ledger/gone")
	s.commit("Cart/a", s.makePut("Cart/a", "new", 2), removal(s.makePut("Cart/a", "old", 0).Key))
	s.put("RingfenceKV/n", "key/other", kvHead{Size: 4, Parts: "P"})
	s.commit("Bank/a", shard.Write{Key: post.ReceiptsKey(parseID("Bank/a"), post.Origin{}),
		Value: post.Receipts{}.With(&post.Envelope{Seq: post.Seq{Count: 1}}).Encode()})
	s.Ahead = 2 * time.Hour

	stage := parts.Stage{Object: parseID("Bank/a"), Name: 1}
	message := newMessage("Bank/b", 9).Writes(stage.Object, 0)[0]
	message.Key = parts.MessageKey(stage.Object, 0)
	s.put("Bank/a", "a", 0)
	for _, w := range []shard.Write{s.makePut("Bank/a", "a", 1), message} {
		s.commit("Bank/a", stage.Store([]shard.Write{w})...)
	}
	s.commit("Bank/a", stage.Commit()...)
}

func TestFirstRoundFailsOrIsExact(t *testing.T) {
	s := newFilledSite(t)
	s.sweep(mirrored{disk: vfs.NewCrashableMem()}, 300)
	s.want(`SELECT count(*), sum(n) FROM "Ledger.large"`, "10|55")
}

func TestLaterRoundFailsOrIsExact(t *testing.T) {
	for _, way := range []string{"log", "gap", "lost state"} {
		t.Run(way, func(t *testing.T) {
			if way != "log" {
				slowtest.Only(t)
			}
			s := newFilledSite(t)
			from := s.advance(mirrored{disk: vfs.NewCrashableMem()})

			s.changeAll()
			switch way {
			case "gap":
				s.Tear(ring.ShardOf("Ledger", "a", len(s.States)))
			case "lost state":
				from.disk = vfs.NewCrashableMem()
			}
			s.StorePoint()

			s.sweep(from, 300)
			s.want(`SELECT (SELECT sum(n) FROM "Ledger.small"),
				(SELECT sum(argument) FROM _messages), (SELECT value FROM "Bank._storage"),
				(SELECT count(*) FROM "Session._storage")`, "5|15|1|0")
		})
	}
}
