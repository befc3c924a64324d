package nodetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// attic stores things, and clears them out in several ways.
type attic struct{ s *actor.State }

var atticClass = actor.Define("Attic",
	func(ctx context.Context, s *actor.State) (*attic, error) {
		if s.ID().Key == "furnished" {
			return &attic{s}, s.Storage().Put(ctx, "lamp", true)
		}
		return &attic{s}, nil
	})

func (a *attic) Store(ctx context.Context, key string) error {
	return errors.Join(a.count(ctx), a.s.Storage().Put(ctx, key, randomValue(1000)))
}

func (a *attic) StoreAndSync(ctx context.Context, key string) error {
	return errors.Join(a.Store(ctx, key), a.s.Storage().Sync(ctx))
}

func (a *attic) count(ctx context.Context) error {
	n, _, err := actor.Get[int](ctx, a.s.Storage(), "changes")
	return errors.Join(err, a.s.Storage().Put(ctx, "changes", n+100))
}

func (a *attic) Keys(ctx context.Context) (keys string, _ error) {
	entries, err := a.s.Storage().List(ctx, actor.ListOptions{})
	for _, e := range entries {
		keys += e.Key + " "
	}
	return keys, err
}

func (a *attic) Discard(ctx context.Context, key string) error {
	err := errors.Join(a.count(ctx), a.s.Storage().Put(ctx, "last", key))
	_, failure := a.s.Storage().Delete(ctx, key)
	return errors.Join(err, failure)
}

func (a *attic) Clear(ctx context.Context) error {
	return errors.Join(a.s.Storage().DeleteAll(ctx), a.count(ctx))
}

// Later stores a key by an alarm, which calls another object, and one by a message.
func (a *attic) Later(ctx context.Context) error {
	return errors.Join(a.s.Storage().SetAlarm(ctx, time.Now().Add(time.Second)),
		a.s.Send(ctx, actor.ID{Class: "Attic", Key: "mail"}, "Store", "sent"))
}

func (a *attic) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	if a.s.ID().Key == "relay" {
		return a.s.Object("Attic", "far").Call(ctx, "Store", "relayed", nil)
	}
	return a.Store(ctx, "rang")
}

func (a *attic) Exec(ctx context.Context, text string) error {
	db, err := sqlite.Open(ctx, a.s, "CREATE TABLE t (n INTEGER PRIMARY KEY, v)")
	if err == nil {
		_, err = db.Exec(ctx, text)
	}
	return err
}

func (a *attic) Ask(ctx context.Context, query string) (string, error) {
	db, err := sqlite.Open(ctx, a.s, "CREATE TABLE t (n INTEGER PRIMARY KEY, v)")
	if err != nil {
		return "", err
	}
	return sqlite.One[string](ctx, db, query)
}

// insertRows returns a statement that adds so many rows of a size to the table t.
func insertRows(rows, size int) string {
	return fmt.Sprintf("WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM c "+
		"WHERE i < %d) INSERT INTO t (v) SELECT randomblob(%d) FROM c", rows, size)
}

// crammed is a cluster whose disks can be made short of space.
type crammed struct{ *Cluster }

func runCrammed(t *testing.T, nodes int, test func(*testing.T, crammed)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{t: t, classes: []actor.Class{atticClass, d1.Class, kv.NewClass(nil),
			r2.NewClass(nil), r2.BlobClass}}
		c.form(nodes, 3)
		test(t, crammed{c})
	})
}

// leaveFree sets the free space of some nodes, and waits for their next measurement.
func (c crammed) leaveFree(bytes uint64, nodes ...int) {
	for _, i := range nodes {
		c.members[i].disk.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: bytes, TotalBytes: 1 << 40})
	}
	time.Sleep(2 * time.Second)
}

func (c crammed) call(key, method string, arg any, opts ...actor.CallOption) error {
	return c.Client().Object("Attic", key).Call(c.t.Context(), method, arg, nil, opts...)
}

func (c crammed) wantDone(errs ...error) {
	c.t.Helper()
	if err := errors.Join(errs...); err != nil {
		c.t.Fatal(err)
	}
}

func (c crammed) wantRefused(err error) {
	c.t.Helper()
	if err == nil || !errors.Is(err, actor.ErrStorageFull) ||
		!strings.Contains(err.Error(), "delete data, or enlarge the disks") {
		c.t.Fatalf("got %v, want a refusal with its remedy", err)
	}
}

func (c crammed) wantAnswer(key, method string, arg any, want string) {
	c.t.Helper()
	got, err := actor.Call[string](c.t.Context(), c.Client().Object("Attic", key), method, arg)
	if err != nil || got != want {
		c.t.Fatalf("%s of %s: %q, %v; want %q", method, key, got, err, want)
	}
}

// awaitDiskBelow waits until the first node's database is smaller than so many bytes.
func (c crammed) awaitDiskBelow(t *testing.T, bytes int) {
	t.Helper()
	for began := time.Now(); len(onDisk(t, c.members[0])) >= bytes; time.Sleep(5 * time.Second) {
		if time.Since(began) > 28*time.Second {
			t.Fatalf("the node still has %d bytes", len(onDisk(t, c.members[0])))
		}
	}
}

func TestOnlyAShortMajorityRefusesDataAndDeletingGoesOn(t *testing.T) {
	runCrammed(t, 3, func(t *testing.T, c crammed) {
		c.wantDone(c.call("a", "Store", "x"), c.call("a", "Store", "y"), c.call("b", "Store", "x"),
			c.call("c", "Store", "x"))
		owner := c.Owner("Attic", "a")
		c.leaveFree(1<<30, 0, 1, 2) // a thousandth of the disk
		c.leaveFree(1<<20, owner)
		c.wantDone(c.call("a", "Store", "z"))

		c.leaveFree(1<<30, owner)
		c.leaveFree(1<<20, (owner+1)%3, (owner+2)%3)
		c.wantRefused(c.call("furnished", "Store", "more"))
		c.wantRefused(c.call("a", "Store", "more", actor.Idempotent("k")))
		c.wantRefused(c.call("a", "StoreAndSync", "more"))
		c.wantAnswer("a", "Keys", nil, "changes x y z ")
		c.wantAnswer("furnished", "Keys", nil, "lamp ")
		c.wantDone(c.call("a", "Discard", "x"), c.call("a", "Discard", "y", actor.Idempotent("y")),
			c.call("b", "Clear", nil, actor.Idempotent("b")),
			ops.New(c.client, []string{c.members[0].listen()}, time.Minute).Delete(t.Context(),
				ops.DeleteRequest{Object: "Attic/c"}))
		c.wantAnswer("c", "Keys", nil, "")

		c.Kill((owner + 1) % 3) // it still counts
		time.Sleep(5 * time.Second)
		c.wantRefused(c.call("a", "Store", "more"))
		c.leaveFree(1<<30, (owner+2)%3)
		c.wantDone(c.call("a", "Store", "more", actor.Idempotent("k")))
		c.wantAnswer("a", "Keys", nil, "changes last more z ")
	})
}

func TestOneShortDiskSlowsLargeWritesOnlyForAWhile(t *testing.T) {
	slowtest.Only(t)
	runCrammed(t, 3, func(t *testing.T, c crammed) {
		measure := func() time.Duration {
			began := time.Now()
			for range 3 {
				c.wantDone(c.call("a", "Exec", insertRows(5, 100_000)))
			}
			return time.Since(began)
		}
		c.leaveFree(1<<20, (c.Owner("Attic", "a")+1)%3)
		slowed := measure()
		time.Sleep(30 * time.Second)
		if later := measure(); slowed < time.Second/2 || later >= time.Second/2 {
			t.Errorf("the writes took %v at first, and then %v", slowed, later)
		}
	})
}

func TestAlarmsAndMessagesOutlastFullDisks(t *testing.T) {
	slowtest.Only(t)
	runCrammed(t, 1, func(t *testing.T, c crammed) {
		c.leaveFree(1<<20, 0)
		c.wantDone(c.call("own", "Later", nil), c.call("relay", "Later", nil))
		time.Sleep(10 * time.Minute) // more than an alarm's six retries take
		c.wantAnswer("mail", "Keys", nil, "")
		c.leaveFree(1<<40, 0)
		time.Sleep(3 * time.Second) // the next retry would be minutes away
		c.wantAnswer("own", "Keys", nil, "changes rang ")
		c.wantAnswer("far", "Keys", nil, "changes relayed ")
		time.Sleep(7 * time.Minute)
		c.wantAnswer("mail", "Keys", nil, "changes sent ")
	})
}

func TestAlarmRunsWhenItsNodeComesBackWithALargerDisk(t *testing.T) {
	slowtest.Only(t)
	runCrammed(t, 1, func(t *testing.T, c crammed) {
		c.leaveFree(1<<20, 0)
		c.wantDone(c.call("own", "Later", nil))
		time.Sleep(3 * time.Minute)
		c.Stop(0)
		c.leaveFree(1<<40, 0)
		c.Restart(0)
		time.Sleep(3 * time.Second)
		c.wantAnswer("own", "Keys", nil, "changes rang ")
	})
}

func TestRoomOfANodeThatIsDownDoesNotCount(t *testing.T) {
	runCrammed(t, 3, func(t *testing.T, c crammed) {
		c.wantDone(c.call("a", "Store", "x"))
		c.leaveFree(1<<30, 0, 1, 2)
		c.Stop(2)
		time.Sleep(5 * time.Second)
		c.wantDone(c.call("a", "Store", "y"))

		c.leaveFree(1<<20, 1)
		c.wantRefused(c.call("a", "Store", "more"))
		c.wantDone(c.call("a", "Discard", "x"))
		c.Restart(2)
		time.Sleep(2 * time.Second)
		c.wantDone(c.call("a", "Store", "more"))
	})
}

func TestSQLGivesSpaceBackOnFullDisks(t *testing.T) {
	slowtest.Only(t)
	runCrammed(t, 1, func(t *testing.T, c crammed) {
		c.wantDone(c.call("small", "Exec", insertRows(5000, 100)))
		for range 14 { // more pages than a batch has keys
			c.wantDone(c.call("large", "Exec", insertRows(40, 100_000)))
		}
		c.leaveFree(1<<20, 0)
		c.wantRefused(c.call("small", "Exec", insertRows(100, 100)))
		c.wantRefused(c.call("large", "Exec", "UPDATE t SET v = randomblob(100000) WHERE n < 9"))
		c.wantAnswer("new", "Ask", "SELECT count(*) || '' FROM t", "0")
		c.wantDone(c.call("small", "Exec", "DELETE FROM t WHERE n % 10 = 0"),
			c.call("large", "Exec", "DELETE FROM t WHERE n > 10", actor.Idempotent("k")))
		c.awaitDiskBelow(t, 3<<20)
		c.wantDone(c.call("small", "Exec", "DROP TABLE t"))
		c.wantRefused(c.call("large", "Exec", insertRows(1, 100_000)))

		c.leaveFree(1<<40, 0)
		c.wantDone(c.call("large", "Exec", insertRows(40, 100_000)))
		c.Kill(0)
		c.Restart(0)
		c.wantAnswer("large", "Ask", "SELECT sum(length(v)) || '' FROM t", "5000000")
		c.wantAnswer("large", "Ask", "PRAGMA integrity_check", "ok")
	})
}

// A large change is the likeliest one to fill the disks, and its fold comes after that.
func TestLargeChangeIsFoldedOnFullDisks(t *testing.T) {
	slowtest.Only(t)
	runCrammed(t, 1, func(t *testing.T, c crammed) {
		run := func(text string) error {
			_, err := d1.Run(t.Context(), c.Client().Object(binding.ClassD1, "d"),
				d1.Statement{SQL: text})
			return err
		}
		c.wantDone(run("CREATE TABLE t (v)"))
		c.SlowDisk(0, time.Second) // for each of five folds
		c.wantDone(run(insertRows(100, 100_000)))
		c.leaveFree(1<<20, 0)
		c.SlowDisk(0, 0)
		for range 10 {
			time.Sleep(time.Second)
			c.wantDone(run("SELECT count(*) FROM t"))
		}
		c.wantDone(run("DROP TABLE t"))
		c.awaitDiskBelow(t, 1<<20)
	})
}

func TestStoresGiveSpaceBackOnFullDisks(t *testing.T) {
	slowtest.Only(t)
	runCrammed(t, 1, func(t *testing.T, c crammed) {
		ctx, value := t.Context(), randomValue(3<<20)
		names := c.Client().Object(binding.ClassKV, "n")
		db := c.Client().Object(binding.ClassD1, "d")
		files := r2.Client{Objects: c.Client(), Bucket: "b"}
		run := func(text string) error {
			_, err := d1.Run(ctx, db, d1.Statement{SQL: text})
			return err
		}
		putAll := func(key string) []error {
			_, err := files.Put(ctx, r2.File{Key: key}, bytes.NewReader(value))
			return []error{err, run(insertRows(30, 100_000)),
				stores.Change(ctx, names, "Put", []kv.Entry{{Key: key, Value: value}}, nil)}
		}
		c.wantDone(run("CREATE TABLE t (v)"))
		for _, key := range []string{"a", "b", "c"} {
			c.wantDone(putAll(key)...)
		}
		c.leaveFree(1<<20, 0)
		for _, err := range putAll("d") {
			c.wantRefused(err)
		}
		c.wantDone(run("SELECT v FROM t LIMIT 1"), run("DELETE FROM t WHERE rowid > 30"),
			run("DROP TABLE t"), files.Delete(ctx, "a", "b", "c", "none"),
			stores.Change(ctx, names, "Delete", []string{"none"}, nil),
			stores.Change(ctx, names, "Delete", []string{"a", "b", "c"}, nil))
		c.awaitDiskBelow(t, 1<<20)
	})
}

func TestLogsForAnAbsentNodeYieldToFullDisks(t *testing.T) {
	slowtest.Only(t)
	runCrammed(t, 3, func(t *testing.T, c crammed) {
		c.Kill(2)
		c.wantDone(c.call("a", "Exec", insertRows(20, 100_000)))
		c.leaveFree(1<<20, 0, 1)
		c.wantDone(c.call("a", "Clear", nil))
		c.awaitDiskBelow(t, 1<<20)
		c.Restart(2)
		awaitReady(t, c.Cluster, 2)
	})
}

func TestNodeWithoutRoomGetsNoSnapshotUntilItsDiskGrows(t *testing.T) {
	slowtest.Only(t)
	runCrammed(t, 1, func(t *testing.T, c crammed) {
		c.wantDone(c.call("a", "Exec", insertRows(60, 100_000)))
		time.Sleep(3 * time.Minute) // the data is flushed, and the log has expired

		m := c.newMember()
		m.cfg.Join = c.seeds
		c.leaveFree(10<<20, 1) // room for each chunk, so only the announced size can refuse
		c.run(m)
		time.Sleep(time.Minute)
		if !strings.Contains(m.log.String(), "no room for a snapshot") ||
			len(onDisk(t, m)) > 1<<20 {
			t.Fatalf("the node logs no refusal, or has taken %d bytes", len(onDisk(t, m)))
		}
		if strings.Contains(c.members[0].log.String(), "cannot store a snapshot") {
			t.Error("the sender gives the snapshot up, and does not wait")
		}
		c.wantDone(c.call("a", "Store", "x"))

		c.leaveFree(1<<39, 1)
		time.Sleep(5 * time.Second)
		if size := len(onDisk(t, m)); size < 6e6 {
			t.Errorf("the larger disk has only %d bytes", size)
		}
	})
}

func TestNodeJoinsAndBackupGoesOnWithFullDisks(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := crammed{StartWithBackup(t, 3, atticClass)}
		c.wantDone(c.call("a", "Store", "x"), c.call("a", "Store", "y"))
		c.leaveFree(1<<20, 0, 1, 2)
		time.Sleep(20 * time.Second)
		c.wantDone(c.call("a", "Discard", "x"))
		if _, err := c.Client().Moment(t.Context()); err != nil {
			t.Fatal(err)
		}
		for range 3 { // larger disks take the place of the full ones
			c.Add()
		}
		c.Leave(0)
		c.Leave(1)
		c.wantDone(c.call("a", "Store", "z"))
		c.wantAnswer("a", "Keys", nil, "changes last y z ")
	})
}
