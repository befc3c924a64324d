package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/client"
)

// granary counts its harvests in each of its keys and rows, and tells its neighbour in many
// messages.
type granary struct {
	s  *actor.State
	db *sqlite.DB
}

const granarySacks, granaryNotes = 4, 100

var (
	granaryID    = actor.ID{Class: "Granary", Key: "g"}
	granaryClass = actor.Define("Granary", func(ctx context.Context, s *actor.State) (*granary, error) {
		db, err := sqlite.Open(ctx, s, `CREATE TABLE sack (id INTEGER PRIMARY KEY, n, pad)`)
		return &granary{s, db}, err
	})
)

func (g *granary) Plan(ctx context.Context) error { return g.s.Storage().SetAlarm(ctx, time.Now()) }

func (g *granary) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	_, err := g.db.Exec(ctx, `INSERT INTO sack SELECT value, 1, 0 FROM generate_series(1, ?) WHERE 1
		ON CONFLICT DO UPDATE SET n = n + 1`, granarySacks)
	_, errPad := g.db.Exec(ctx, `UPDATE sack SET pad = randomblob(1e6)`)
	err = errors.Join(err, errPad)

	for i := range granarySacks {
		old, _, errGet := actor.Get[string](ctx, g.s.Storage(), fmt.Sprint(i))
		err = errors.Join(err, errGet, g.s.Storage().Put(ctx, fmt.Sprint(i),
			"+"+strings.TrimSpace(old)+strings.Repeat(" ", 1<<20)))
	}
	for i := range granaryNotes {
		err = errors.Join(err, g.s.Send(ctx, actor.ID{Class: "Granary", Key: "neighbour"}, "Note",
			fmt.Sprintf("%060000d", i)))
	}
	return err
}

// Note counts the notes that come in their order.
func (g *granary) Note(ctx context.Context, text string) error {
	n, _, err := actor.Get[int](ctx, g.s.Storage(), "notes")
	if text != fmt.Sprintf("%060000d", n%granaryNotes) {
		n = -1e6
	}
	return errors.Join(err, g.s.Storage().Put(ctx, "notes", n+1))
}

func (g *granary) Notes(ctx context.Context) (int, error) {
	n, _, err := actor.Get[int](ctx, g.s.Storage(), "notes")
	return n, err
}

// Count returns the harvests, or an error if its keys and rows disagree.
func (g *granary) Count(ctx context.Context) (int, error) {
	sum, err := sqlite.One[int](ctx, g.db,
		`SELECT total(n) FROM sack WHERE (SELECT * FROM pragma_integrity_check) = 'ok'`)
	for i := range granarySacks {
		text, _, errGet := actor.Get[string](ctx, g.s.Storage(), fmt.Sprint(i))
		if n := strings.Count(text, "+"); errGet != nil || n*granarySacks != sum {
			err = errors.Join(err, errGet, fmt.Errorf("key %d has %d, and the rows %d", i, n, sum))
		}
	}
	return sum / granarySacks, err
}

// Flood writes so many MiB in one event.
func (g *granary) Flood(ctx context.Context, mebibytes int) (err error) {
	for i := 0; i < 16*mebibytes && err == nil; i++ {
		err = g.s.Storage().Put(ctx, fmt.Sprint("flood", i), make([]byte, 64<<10))
	}
	return err
}

func callGranary(t *testing.T, c *nodetest.Cluster, key, method string) int {
	t.Helper()
	return mustCall[int](t, c.Client().Object("Granary", key), method, nil)
}

// findPhase returns how far the granary's large event is, by the disk.
func findPhase(c *nodetest.Cluster) (phase string) {
	stored := c.ReadShard(granaryID)
	_, committed := stored[string(shard.ImportKey(granaryID.Class, granaryID.Key))]
	left := 0
	for key := range stored {
		if _, ok := parts.StageOf([]byte(key)); ok {
			left++
		}
	}

	switch {
	case left == 0 && !committed:
		return "none"
	case !committed:
		return "staged"
	case left > 10:
		return "data is folded"
	case left > 1 && left < 5:
		return "messages are folded"
	}
	return "between"
}

// A slow disk stretches the second harvest, so that each tool meets it in each phase.
func TestToolsSeeAWholeEventInEachPhase(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		b := bucket.NewMemory()
		c := nodetest.StartSmall(t, b, granaryClass)
		mustCall[any](t, c.Client().Object("Granary", "g"), "Plan", nil)
		time.Sleep(10 * time.Second)
		c.SlowDisk(0, 40*time.Millisecond)
		mustCall[any](t, c.Client().Object("Granary", "g"), "Plan", nil)

		points := map[string]string{}
		for i := 0; i < 500 && (len(points) < 3 || findPhase(c) != "none"); i++ {
			phase := findPhase(c)
			if phase == "none" || phase == "between" || points[phase] != "" {
				time.Sleep(20 * time.Millisecond)
				continue
			}
			point := mustMoment(t, c)
			if findPhase(c) == phase {
				points[phase] = point
			}
		}
		if len(points) != 3 {
			t.Fatalf("the restore points are %v", points)
		}
		c.SlowDisk(0, 0)

		for phase, point := range points {
			want := 2
			if phase == "staged" {
				want = 1
			}
			checkRestored(t, b, point, want)

			_, err := c.Client().Rewind(t.Context(), "Granary", "g", point, &client.RewindOptions{As: phase})
			if got := callGranary(t, c, phase, "Count"); err != nil || got != want {
				t.Errorf("a rewind to %q has %d harvests; %v", phase, got, err)
			}
		}
	})
}

func checkRestored(t *testing.T, b bucket.Bucket, point string, committed int) {
	at, err := backup.ParseWhen(point, time.Now())
	if err != nil {
		t.Fatal(err)
	}

	for _, noAlarms := range []bool{false, true} {
		c := nodetest.StartRestored(t, restore.Config{Bucket: b, At: at, NoAlarms: noAlarms,
			Settings: restore.Settings{Shards: 3}}, nil, granaryClass)
		time.Sleep(time.Minute)

		harvests, notes := callGranary(t, c, "g", "Count"), callGranary(t, c, "neighbour", "Notes")
		if noAlarms && (harvests != committed || notes >= 2*granaryNotes) ||
			!noAlarms && (harvests != 2 || notes != 2*granaryNotes) || findPhase(c) != "none" {
			t.Errorf("restored after %d commits, with no alarms %v: %d harvests, %d notes, phase %s",
				committed, noAlarms, harvests, notes, findPhase(c))
		}
	}
}

// duringHarvest runs test when the granary's first event has come to a phase.
func duringHarvest(t *testing.T, phase string, test func(*testing.T, *nodetest.Cluster)) {
	slowtest.Only(t)
	runInBubble(t, phase, func(t *testing.T) {
		c := nodetest.StartSmall(t, bucket.NewMemory(), granaryClass)
		c.SlowDisk(0, 200*time.Millisecond)
		mustCall[any](t, c.Client().Object("Granary", "g"), "Plan", nil)
		for i := 0; findPhase(c) != phase; i++ {
			if i == 200 {
				t.Fatal("the event does not come to the phase")
			}
			time.Sleep(200 * time.Millisecond)
		}
		test(t, c)
	})
}

func TestReadersSeeAWholeEvent(t *testing.T) {
	for phase, want := range map[string]int{"staged": 0, "data is folded": 1} {
		duringHarvest(t, phase, func(t *testing.T, c *nodetest.Cluster) {
			i, err := operator(c).Inspect(t.Context(), granaryID.String())
			if err != nil || i.Keys != want*granarySacks || i.Unfinished {
				t.Errorf("inspect has %+v, %v", i, err)
			}

			session := c.StartSession(overlay.Config{}, granaryClass)
			if got := callGranary(t, session, "g", "Count"); got != want {
				t.Errorf("dev --from has %d harvests", got)
			}
		})
	}
}

// Messages in parts have no numbers yet, so the export waits for them.
func TestExportOfAnObjectThatFoldsHasItsMessages(t *testing.T) {
	duringHarvest(t, "data is folded", func(t *testing.T, c *nodetest.Cluster) {
		to := nodetest.StartSmall(t, nil, granaryClass)
		var lines strings.Builder
		for _, l := range exportAll(t, operator(c), ops.ExportOptions{Class: "Granary", Key: "g"}) {
			fmt.Fprintf(&lines, "%s\n", l.JSON)
		}
		importText(t, to, lines.String(), ops.Refuse, false)

		if n := callGranary(t, to, "g", "Count"); n != 1 || !strings.Contains(lines.String(), `"Note"`) {
			t.Errorf("the export has %d harvests, or lacks the messages", n)
		}
	})
}

func TestDeletionOfAnObjectThatFoldsLeavesNothing(t *testing.T) {
	duringHarvest(t, "data is folded", func(t *testing.T, c *nodetest.Cluster) {
		if err := operator(c).Delete(t.Context(), ops.DeleteRequest{Object: "Granary/g"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if n := callGranary(t, c, "g", "Count"); n != 0 || findPhase(c) != "none" {
			t.Errorf("%d harvests are left, in the phase %s", n, findPhase(c))
		}
	})
}

func TestLargeEventWaitsForASlowBucketAndOnceForADeadOne(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, delay := startWithSlowBucket(t, granaryClass)
		flood := func(mebibytes int) time.Duration {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			began := time.Now()
			if err := c.Client().Object("Granary", "g").Call(ctx, "Flood", mebibytes, nil); err != nil {
				t.Fatal(err)
			}
			return time.Since(began)
		}

		mustMoment(t, c)
		c.SlowDisk(0, 20*time.Millisecond) // or no time would pass, and no log be truncated
		delay(10 * time.Second)
		flood(80)
		delay(0)
		mustMoment(t, c)
		if s, err := operator(c).Status(t.Context()); err != nil || s.Backup.Gaps > 0 {
			t.Errorf("the backup is %+v, %v", s.Backup, err)
		}

		delay(time.Hour)
		if d := flood(40); d < 2*time.Minute || d > 3*time.Minute {
			t.Errorf("beside a dead bucket, the event took %v", d)
		}
	})
}
