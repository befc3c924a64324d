package nodetest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/sweeptest"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/client"
)

// almanac has each kind of data that the tools must carry. All of it depends on its edition.
type almanac struct {
	s     *actor.State
	db    *sqlite.DB
	fired *atomic.Int64 // sums the editions of the alarms and schedules that have run
}

// almanacDue is when the work of an almanac is due, an hour after virtual time begins.
var almanacDue = time.Date(2000, 1, 1, 1, 0, 0, 0, time.UTC)

func (a *almanac) Publish(ctx context.Context, edition int) (bool, error) {
	s, name := a.s.Storage(), fmt.Sprint("e", edition)
	due := almanacDue.Add(time.Duration(edition) * time.Second)
	_, err := a.db.Exec(ctx, `INSERT INTO edition VALUES (?, zeroblob(9000))`, edition)
	if edition == 1 { // its receiver refuses it, so it waits
		err = errors.Join(err, a.s.Send(ctx, courierID("r"), "Hear", edition))
	}
	return true, errors.Join(err,
		s.Put(ctx, "edition", edition),
		s.Put(ctx, name, strings.Repeat(name, 40<<10)),
		s.SetAlarm(ctx, due),
		s.SetExpiry(ctx, due.AddDate(1, 0, 0)),
		s.SetIndex(ctx, "edition", edition, name),
		a.s.Schedule(ctx, "next", actor.At(due), "Fire", edition))
}

func (a *almanac) Pad(ctx context.Context, n int) (bool, error) {
	return true, a.s.Storage().Put(ctx, fmt.Sprint("pad", n), strings.Repeat("x", 1<<20))
}

func (a *almanac) Fire(_ context.Context, edition int) error {
	a.fired.Add(int64(edition))
	return nil
}

func (a *almanac) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	edition, err := sqlite.One[int](ctx, a.db, `SELECT max(n) FROM edition`)
	return errors.Join(err, a.Fire(ctx, edition))
}

// library is a node with almanacs and a backup.
type library struct {
	*nodetest.Cluster
	t       *testing.T
	classes []actor.Class
	fired   atomic.Int64
}

func startLibrary(t *testing.T, b bucket.Bucket) *library {
	l := &library{t: t}
	receiver, _ := courierClass("Courier", 0)
	l.classes = []actor.Class{receiver,
		actor.Define("Almanac", func(ctx context.Context, s *actor.State) (*almanac, error) {
			db, err := sqlite.Open(ctx, s, `CREATE TABLE edition (n, pad)`)
			return &almanac{s, db, &l.fired}, err
		})}
	l.Cluster = nodetest.StartWithBucket(t, 1, b, l.classes...)
	return l
}

func (l *library) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *library) publish(key string, edition int) {
	mustCall[bool](l.t, l.Client().Object("Almanac", key), "Publish", edition,
		actor.Idempotent(fmt.Sprint(edition)))
}

// almanacs has the lines of an export, by object.
type almanacs map[string]string

// export returns the almanacs that can be exported, and the errors about the others.
func (l *library) export(class string) (got almanacs, missing error) {
	got = almanacs{}
	o := operator(l.Cluster)
	for line, err := range o.Export(l.t.Context(), ops.ExportOptions{Class: class}) {
		missing = errors.Join(missing, err)
		if strings.HasPrefix(line.Object, "Almanac/") {
			got[line.Object] += string(line.JSON) + "\n"
		}
	}
	return got, missing
}

func (l *library) mustExport() almanacs {
	l.t.Helper()
	got, err := l.export("Almanac")
	l.must(err)
	return got
}

func (l *library) want(want almanacs) {
	l.t.Helper()
	if got := l.mustExport(); !maps.Equal(got, want) {
		l.t.Fatalf("the almanacs are\n%.700q\nwant\n%.700q", got, want)
	}
}

// wantWork checks what no export shows: the index has the almanacs, and their work runs once.
func (l *library) wantWork(count, edition int) {
	l.t.Helper()
	l.Skip(time.Until(almanacDue) + time.Minute)
	want := int64(2 * count * edition)
	for end := time.Now().Add(time.Minute); l.fired.Load() < want && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond) // virtual
	}

	found, err := l.Client().Find(l.t.Context(), actor.Query{Class: "Almanac", Index: "edition"})
	if got := l.fired.Load(); got != want || len(found) != count || err != nil {
		l.t.Errorf("work has run for %d, want %d; the index has %+v, %v", got, want, found, err)
	}
}

// toolTrial starts a library on a bucket, and has during run a tool there.
type toolTrial func(t *testing.T, b bucket.Bucket, during func(*library, func() error) error)

// sweepReads fails each read of the shards' state, and each request to the bucket.
func sweepReads(t *testing.T, least int, trial toolTrial) {
	t.Parallel()
	sweep := sweeptest.Sweep{Sample: slowtest.Sample, Quick: 2, Least: least}
	sweep.Run(t, func(f *sweeptest.Fault) {
		synctest.Test(t, func(t *testing.T) {
			trial(t, f.Bucket(bucket.NewMemory()), func(l *library, tool func() error) error {
				l.BeforeRead(f.CheckRead)
				return f.During(tool)
			})
		})
	})
}

// sweepWrites fails each change of the node's disk. That ends the node, which then restarts.
func sweepWrites(t *testing.T, least int, trial toolTrial) {
	t.Parallel()
	var changes, reached int
	synctest.Test(t, func(t *testing.T) {
		trial(t, bucket.NewMemory(), func(l *library, tool func() error) error {
			changes = l.CountChanges(0, func() { l.must(tool()) })
			return nil
		})
	})

	points := slowtest.Sample(changes, 2)
	for _, at := range points {
		synctest.Test(t, func(t *testing.T) {
			defer func() {
				if t.Failed() {
					t.Logf("change %d has failed", at)
				}
			}()
			trial(t, bucket.NewMemory(), func(l *library, tool func() error) error {
				ended, err := l.runUntilChange(at, tool)
				if ended {
					reached++
				} else if at <= least { // batching makes the number vary
					t.Error("the tool has ended before its failure point")
				}
				return err
			})
		})
	}

	t.Logf("%d failure points, %d tried, %d reached", changes, len(points), reached)
	if changes < least {
		t.Errorf("want at least %d failure points", least)
	}
}

// runUntilChange runs a tool, and restarts the node if it ends at a change of its disk.
func (l *library) runUntilChange(at int, tool func() error) (ended bool, _ error) {
	l.KillAt(0, at)
	done := make(chan error, 1)
	go func() { done <- tool() }()
	for len(done) == 0 && l.Node(0) != nil {
		time.Sleep(10 * time.Millisecond) // virtual
	}

	l.CancelKill(0)
	if ended = l.Node(0) == nil; !ended {
		l.Kill(0)
	}
	l.Restart(0)
	return ended, <-done
}

// An export changes nothing, so all trials share a node. With the pads, an almanac takes several
// requests.
func TestExportNamesWhatItCannotRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := startLibrary(t, nil)
		l.publish("a", 1)
		l.publish("a", 2)
		l.publish("b", 1)
		for i := range slowtest.Pick(0, 5) {
			mustCall[bool](t, l.Client().Object("Almanac", "a"), "Pad", i)
		}
		want := l.mustExport()

		sweep := sweeptest.Sweep{Sample: slowtest.Sample, Quick: 20, Least: 80}
		sweep.Run(t, func(f *sweeptest.Fault) {
			l.BeforeRead(f.CheckRead)
			var got almanacs
			missing := f.During(func() (err error) {
				got, err = l.export("")
				return err
			})

			for object := range want {
				if lines, ok := got[object]; lines != want[object] && (ok || missing == nil) {
					t.Errorf("%s is\n%.700q\nwant\n%.700q", object, lines, want[object])
				}
			}
		})
		l.want(want)
	})
}

// importTrial replaces one almanac, and adds another.
func importTrial(t *testing.T, _ bucket.Bucket, during func(*library, func() error) error) {
	l := startLibrary(t, nil)
	l.publish("a", 1)
	want := l.mustExport()
	want["Almanac/b"] = strings.ReplaceAll(want["Almanac/a"], "Almanac/a", "Almanac/b")
	l.publish("a", 2)
	old := l.mustExport()

	var lines []ops.Line
	for text := range strings.Lines(want["Almanac/a"] + want["Almanac/b"]) {
		line, err := ops.ParseLine(len(lines)+1, []byte(strings.TrimSpace(text)))
		l.must(err)
		lines = append(lines, line)
	}
	o := operator(l.Cluster)
	replace := func() (refused error) {
		if err := o.Pause(t.Context(), thenError(lines, nil), nil); err != nil {
			return err
		}
		_, err := o.Import(t.Context(), thenError(lines, nil), ops.ImportOptions{
			Existing: ops.Replace,
			Failed:   func(_ int, _ string, err error) { refused = err }})
		return errors.Join(err, refused)
	}

	if failed := during(l, replace); failed != nil {
		got, _ := l.export("Almanac") // a half-imported object is missing
		for object, lines := range got {
			if lines != old[object] && lines != want[object] {
				t.Errorf("%s is neither old nor new: %.700q", object, lines)
			}
		}
		l.must(replace())
	}
	l.want(want)
	l.wantWork(2, 1)
}

func TestImportFailsOrIsExactAfterARead(t *testing.T)  { sweepReads(t, 50, importTrial) }
func TestImportFailsOrIsExactAfterAWrite(t *testing.T) { sweepWrites(t, 8, importTrial) }

// rewindTrial puts an almanac back to its first edition.
func rewindTrial(t *testing.T, b bucket.Bucket, during func(*library, func() error) error) {
	l := startLibrary(t, b)
	l.publish("a", 1)
	want, moment := l.mustExport(), mustMoment(t, l.Cluster)
	l.publish("a", 2)
	old := l.mustExport()

	var r client.Rewound
	rewind := func() (err error) {
		r, err = l.Client().Rewind(t.Context(), "Almanac", "a", moment, nil)
		return err
	}
	if failed := during(l, rewind); failed != nil {
		if e, ok := errors.AsType[*actor.Error](failed); ok && e.Outcome == actor.DidNotRun {
			l.want(old)
		} else { // the undo of a second rewind has whatever the first has left
			old = l.awaitOpen(old, want)
		}
		l.must(rewind())
	}

	l.want(want)
	mustRewind(t, l.Cluster, "Almanac", "a", r.Undo, "")
	l.want(old)
	l.must(rewind())
	l.wantWork(1, 1)
}

func TestRewindFailsOrIsExactAfterARead(t *testing.T)  { sweepReads(t, 80, rewindTrial) }
func TestRewindFailsOrIsExactAfterAWrite(t *testing.T) { sweepWrites(t, 8, rewindTrial) }

// awaitOpen waits until no rewind keeps an almanac closed, and wants one of two states then.
func (l *library) awaitOpen(one, other almanacs) almanacs {
	l.t.Helper()
	got, err := l.export("Almanac")
	for end := time.Now().Add(2 * time.Minute); err != nil && time.Now().Before(end); {
		time.Sleep(time.Second) // virtual
		got, err = l.export("Almanac")
	}
	l.must(err)

	if !maps.Equal(got, one) {
		l.want(other)
	}
	return got
}

// The sender has given up, so nobody else would open the object.
func TestNextOwnerFinishesARewindAfterAFailedRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h, b := new(hangs), bucket.NewMemory()
		b.Before = h.before
		l := startLibrary(t, b)
		l.publish("a", 1)
		want, moment := l.mustExport(), mustMoment(t, l.Cluster)
		l.publish("a", 2)

		h.Store("put")
		ctx, giveUp := context.WithCancel(t.Context())
		p := startRewind(ctx, l.Cluster, "Almanac", "a", moment)
		awaitClosed(t, l.Cluster, "Almanac", "a", false, p.done)
		l.Kill(0)
		giveUp()
		_ = p.wait() // its outcome is unknown
		h.Store("")

		var failures atomic.Int64
		l.BeforeRead(func(key []byte) error {
			if bytes.HasPrefix(key, shard.ReceiptKey(0)[:1]) && failures.Add(1) <= 3 {
				return errors.New("the disk has failed")
			}
			return nil
		})
		l.Restart(0)
		l.awaitOpen(want, want)
		if failures.Load() == 0 {
			t.Error("no read has failed")
		}
	})
}

// backupTrial stores the log and new base snapshots, and restores what the node has announced.
func backupTrial(t *testing.T, b bucket.Bucket, during func(*library, func() error) error) {
	l := startLibrary(t, b)
	l.publish("a", 1)
	mustMoment(t, l.Cluster)
	l.publish("a", 2)
	l.publish("b", 1)
	want := l.mustExport()

	var moment string
	o := operator(l.Cluster)
	take := func() (err error) {
		moment, err = o.FullMoment(t.Context())
		return err
	}
	if failed := during(l, take); failed != nil {
		l.must(take())
	}
	l.Kill(0)

	at, err := backup.ParseWhen(moment, time.Now())
	l.must(err)
	l.Cluster = nodetest.StartRestored(t, restore.Config{Bucket: b, At: at}, nil, l.classes...)
	l.want(want)
}

func TestAnnouncedRestorePointIsExactAfterARead(t *testing.T) { sweepReads(t, 80, backupTrial) }
