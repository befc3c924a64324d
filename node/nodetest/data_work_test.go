package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

// courier uses schedules, messages, an expiry and an index, and logs what it hears.
type courier struct {
	s      *actor.State
	accept *atomic.Int64 // it fails for higher numbers, so that these wait
}

func courierClass(name string, accept int64, opts ...actor.ClassOption) (actor.Class,
	*atomic.Int64) {
	limit := new(atomic.Int64)
	limit.Store(accept)
	return actor.Define(name, func(ctx context.Context, s *actor.State) (c *courier, err error) {
		if s.ID().Key == "auto" {
			err = s.Schedule(ctx, "daily", actor.Cron("0 8 * * *", ""), "Hear", 0)
		}
		return &courier{s, limit}, err
	}, opts...), limit
}

func (c *courier) Hear(ctx context.Context, n int) error {
	if int64(n) > c.accept.Load() {
		return errors.New("not yet")
	}
	log, err := c.Log(ctx)
	return errors.Join(err, c.s.Storage().Put(ctx, "log", append(log, n)))
}

func (c *courier) Log(ctx context.Context) ([]int, error) {
	log, _, err := actor.Get[[]int](ctx, c.s.Storage(), "log")
	return log, err
}

type errand struct {
	To      actor.ID
	Numbers []int
	In, End time.Duration // until the schedules, and until the expiry
}

func (c *courier) Run(ctx context.Context, e errand) (ok bool, err error) {
	for _, n := range e.Numbers {
		if e.In == 0 {
			err = errors.Join(err, c.s.Send(ctx, e.To, "Hear", n))
		} else {
			at := actor.At(time.Now().Add(e.In))
			err = errors.Join(err, c.s.Schedule(ctx, fmt.Sprintf("s%03d", n), at, "Hear", n))
		}
	}
	if e.End != 0 {
		err = errors.Join(err, c.s.Storage().SetExpiry(ctx, time.Now().Add(e.End)),
			c.s.Storage().SetIndex(ctx, "open", time.Now(), "x"))
	}
	return true, err
}

func (c *courier) Plans(ctx context.Context) ([]actor.Scheduled, error) {
	return c.s.Schedules(ctx)
}

func (c *courier) Clear(ctx context.Context) (bool, error) {
	return true, c.s.Storage().DeleteAll(ctx)
}

func courierID(key string) actor.ID { return actor.ID{Class: "Courier", Key: key} }

func runErrand(t *testing.T, c *nodetest.Cluster, key string, e errand) {
	t.Helper()
	mustCall[bool](t, c.Client().Object("Courier", key), "Run", e)
}

// wantLog lets virtual time pass until an object has heard as much as want.
func wantLog(t *testing.T, c *nodetest.Cluster, key string, want ...int) {
	t.Helper()
	var got []int
	for range 600 {
		got = mustCall[[]int](t, c.Client().Object("Courier", key), "Log", nil)
		if len(got) >= len(want) {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%s has heard %v, want %v", key, got, want)
	}
}

func wantFound(t *testing.T, c *nodetest.Cluster, index string, keys ...string) {
	t.Helper()
	found, err := c.Client().Find(t.Context(), actor.Query{Class: "Courier", Index: index})
	same := func(f actor.Found, key string) bool { return f.Key == key }
	if err != nil || !slices.EqualFunc(found, keys, same) {
		t.Fatalf("found %+v, want %v: %v", found, keys, err)
	}
}

func exportText(t *testing.T, c *nodetest.Cluster) string {
	t.Helper()
	lines := exportAll(t, operator(c), ops.ExportOptions{})
	slices.SortStableFunc(lines,
		func(a, b ops.Line) int { return strings.Compare(a.Object, b.Object) })
	var b strings.Builder
	for _, l := range lines {
		fmt.Fprintf(&b, "%s\n", l.JSON)
	}
	return b.String()
}

// importText imports lines. If cut is set, the import is interrupted after them.
func importText(t *testing.T, c *nodetest.Cluster, text string, e ops.Existing,
	cut bool) ops.Imported {
	t.Helper()
	var lines []ops.Line
	for line := range strings.Lines(text) {
		l, err := ops.ParseLine(len(lines)+1, []byte(strings.TrimSpace(line)))
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, l)
	}
	var end error
	if cut {
		end = errors.New("interrupted")
	}
	n, err := operator(c).Import(t.Context(), thenError(lines, end), ops.ImportOptions{Existing: e,
		Failed: func(line int, _ string, err error) { t.Logf("line %d: %v", line, err) }})
	if err != end {
		t.Fatal(err)
	}
	return n
}

const exportWithWork = `{"object":"Courier/a","storage":[],"expiry":"2030-01-01T00:00:00Z",` +
	`"indexes":[{"index":"b","by":{"$bytes":"/w=="}},{"index":"i","by":-5,"value":null},` +
	`{"index":"t","by":{"$time":"2001-01-01T00:00:00Z"},"value":{"k":"é"}}],"schedules":[` +
	`{"name":"cron","method":"Hear","arg":9,"cron":"0 8 * * *","zone":"Europe/Berlin",` +
	`"next":"2020-01-01T07:05:00Z","for":"2020-01-01T07:00:00Z","tries":3,` +
	`"failing_since":"2020-01-01T07:00:01Z","error":"no"},` +
	`{"name":"once","method":"Hear","arg":7,"at":"1999-01-01T00:00:00Z",` +
	`"next":"1999-01-01T00:00:00Z"}],"messages":[{"to":"Courier/r","method":"Hear","arg":1},` +
	`{"to":"Courier/r","method":"Hear","arg":2}]}
{"object":"Courier/e","storage":[{"key":"log","value":[1]}],"expiry":"1999-01-01T00:00:00Z"}
`

func TestImportHoldsWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		class, _ := courierClass("Courier", 99)
		c := nodetest.Start(t, 1, class)
		for _, e := range []ops.Existing{ops.Refuse, ops.Refuse, ops.Replace} {
			if n := importText(t, c, exportWithWork, e, true); n.Objects != 2 || n.Held != 2 {
				t.Fatalf("%+v", n)
			}
			time.Sleep(time.Second)
			if got := exportText(t, c); got != exportWithWork {
				t.Fatalf("while the work is held:\n%s", got)
			}
		}
		for _, edit := range [][2]string{{`"arg":2`, `"arg":3`}, {`"arg":7`, `"arg":8`},
			{`"by":-5`, `"by":5`}, {"2030", "2031"}} {
			other := strings.Replace(exportWithWork, edit[0], edit[1], 1)
			if n := importText(t, c, other, ops.Refuse, false); n.Failed != 1 {
				t.Fatalf("with %s: %+v", edit[1], n)
			}
		}
		c.Kill(0)
		c.Restart(0)
		time.Sleep(2 * time.Second)
		wantLog(t, c, "r")
		if n := importText(t, c, exportWithWork, ops.Refuse, false); n.Objects != 2 || n.Held != 0 {
			t.Fatalf("%+v", n)
		}
		wantLog(t, c, "r", 1, 2)
		wantLog(t, c, "a", 7)
		wantLog(t, c, "e")
		wantFound(t, c, "i", "a")
		// Receipts alone are no object, and delete leaves nothing.
		mustCall[bool](t, c.Client().Object("Courier", "r"), "Clear", nil)
		runErrand(t, c, "a", errand{To: courierID("r"), Numbers: []int{100}})
		err := operator(c).Delete(t.Context(), ops.DeleteRequest{Object: "Courier/a"})
		if err != nil {
			t.Fatal(err)
		}
		wantFound(t, c, "i")
		list, err := operator(c).Objects(t.Context(), ops.ObjectsRequest{Class: "Courier"})
		if got := exportText(t, c); got != "" || err != nil || len(list.Objects) > 0 {
			t.Fatalf("left: %s%+v, %v", got, list, err)
		}
	})
}

// TestImportOfMuchWork has objects of many lines. With the long key, the removal of the messages
// does not fit into one batch.
func TestImportOfMuchWork(t *testing.T) {
	slowtest.Step(t, "large")
	for _, size := range []struct{ key, n, arg int }{{1, 10_000, 1}, {1000, 5000, 1},
		{1, 100, 64<<10 - 3}} {
		synctest.Test(t, func(t *testing.T) {
			class, _ := courierClass("Courier", 0)
			c := nodetest.Start(t, 1, class)
			object, arg := "Courier/"+strings.Repeat("k", size.key), strings.Repeat("x", size.arg)
			var text strings.Builder
			fmt.Fprintf(&text, `{"object":%q,"storage":[],"more_work":true}`+"\n", object)
			for i := 0; i < size.n; i += 50 {
				var schedules, messages []string
				for j := i; j < i+50; j++ {
					schedules = append(schedules, fmt.Sprintf(
						`{"name":"%d","method":"M","arg":%q,"at":"2030-01-01T00:00:00Z"}`, j, arg))
					messages = append(messages,
						fmt.Sprintf(`{"to":"Courier/r","method":"M%d","arg":%q}`, j, arg))
				}
				fmt.Fprintf(&text, `{"object":%q,"part":true,"storage":[],"schedules":[%s],`+
					`"messages":[%s],"more_work":%t}`+"\n", object, strings.Join(schedules, ","),
					strings.Join(messages, ","), i+50 < size.n)
			}
			stores := func(text string, e ops.Existing) {
				t.Helper()
				if n := importText(t, c, text, e, true); n.Objects != 1 {
					t.Fatalf("%v: %+v", size, n)
				}
			}
			all := text.String()
			importText(t, c, all[:strings.LastIndex(all, `{"object"`)], ops.Refuse, true)
			stores(all, ops.Refuse)
			first := exportText(t, c)
			if got := strings.Count(first, `"method"`); got != 2*size.n {
				t.Fatalf("%v: the export has %d", size, got)
			}
			stores(first, ops.Refuse)
			stores(first, ops.Replace)
			if exportText(t, c) != first {
				t.Fatalf("%v: the second export differs", size)
			}
			err := operator(c).Delete(t.Context(), ops.DeleteRequest{Object: object})
			if err != nil || exportText(t, c) != "" {
				t.Fatalf("%v: not deleted: %v", size, err)
			}
		})
	}
}

func TestRewindOfWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		class, accept := courierClass("Courier", 50)
		c, _ := startRewindable(t, 1, class)
		many := []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10} // DeleteAll removes these as a range
		runErrand(t, c, "a", errand{Numbers: append(many, 11), In: time.Hour})
		mustCall[bool](t, c.Client().Object("Courier", "a"), "Clear", nil)
		runErrand(t, c, "a", errand{Numbers: many, In: 15 * time.Second, End: time.Hour})
		runErrand(t, c, "e", errand{End: 10 * time.Second})
		before, moment := exportText(t, c), mustMoment(t, c)
		runErrand(t, c, "a", errand{Numbers: []int{20}, In: time.Hour, End: 2 * time.Hour})
		if r := mustRewind(t, c, "Courier", "a", moment, ""); r.Empty || len(r.Notes) > 0 {
			t.Errorf("%+v", r)
		}
		if r := mustRewind(t, c, "Courier", "a", moment, "copy"); len(r.Notes) != 2 ||
			!strings.HasSuffix(r.Notes[1], "ringfence resume Courier/copy") {
			t.Errorf("%+v", r)
		}
		if got := exportText(t, c); got != before {
			t.Fatalf("after the rewind:\n%swant\n%s", got, before)
		}
		wantLog(t, c, "a", many...)
		wantFound(t, c, "open", "a")
		runErrand(t, c, "a", errand{To: courierID("r"), Numbers: []int{1, 51}})
		wantLog(t, c, "r", 1)
		r := mustRewind(t, c, "Courier", "a", moment, "")
		if !strings.Contains(fmt.Sprint(r.Notes), "do not come again") {
			t.Errorf("%+v", r)
		}
		accept.Store(99)
		wantLog(t, c, "r", 1, 51)
		wantLog(t, c, "a", many...)
		r = mustRewind(t, c, "Courier", "e", moment, "")
		if got := exportText(t, c); !strings.Contains(fmt.Sprint(r.Notes), "has passed") ||
			!strings.Contains(got, `"Courier/e","storage":[],"indexes"`) {
			t.Errorf("%+v\n%s", r, got)
		}
	})
}

// TestMessagesAcrossRestores restores twice while messages of each cluster wait.
func TestMessagesAcrossRestores(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		class, accept := courierClass("Courier", 1)
		b := bucket.NewMemory()
		c := nodetest.StartWithBucket(t, 1, b, class)
		runErrand(t, c, "a", errand{Numbers: []int{-1}, In: time.Hour, End: 2 * time.Hour})
		for round, shards := range []int{3, 2} {
			for _, key := range []string{"a", "b", "c"} {
				runErrand(t, c, key, errand{To: courierID("to-" + key),
					Numbers: []int{3*round + 1, 3*round + 2, 3*round + 3}})
			}
			wantLog(t, c, "to-a", []int{1, 2}[:round+1]...)
			mustMoment(t, c)
			c.Kill(0)
			cfg := restore.Config{Bucket: b, Settings: restore.Settings{Shards: shards}}
			if cfg.NoAlarms = round == 1; cfg.NoAlarms {
				drill := nodetest.StartRestored(t, cfg, nil, class)
				got := exportText(t, drill)
				if !strings.Contains(got, `"Courier/a","storage":[],"indexes"`) ||
					strings.Contains(got, `"method"`) {
					t.Errorf("a drill has\n%s", got)
				}
				drill.Kill(0)
			}
			accept.Add(1)
			cfg.NoAlarms, b = false, bucket.NewMemory()
			c = nodetest.StartRestored(t, cfg, b, class)
		}
		accept.Store(99)
		for _, key := range []string{"a", "b", "c"} {
			runErrand(t, c, key, errand{To: courierID("to-" + key), Numbers: []int{7}})
			wantLog(t, c, "to-"+key, 1, 2, 3, 4, 5, 6, 7)
		}
		wantFound(t, c, "open", "a")
		plans := mustCall[[]actor.Scheduled](t, c.Client().Object("Courier", "a"), "Plans", nil)
		if got := exportText(t, c); len(plans) != 1 || !strings.Contains(got, `"expiry"`) {
			t.Errorf("%v\n%s", plans, got)
		}
	})
}

func TestSessionFiresOnlyItsOwnWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		class, _ := courierClass("Courier", 99)
		live, _ := courierClass("Live", 99)
		local, _ := courierClass("Courier", 99, actor.Autostart("auto"))
		c := nodetest.Start(t, 1, class, live)
		importText(t, c, exportWithWork, ops.Refuse, true)

		s := c.StartSession(overlay.Config{Live: []string{"Live"}}, local)
		plans := mustCall[[]actor.Scheduled](t, s.Client().Object("Courier", "a"), "Plans", nil)
		if len(plans) != 2 || plans[0].Next.Year()+plans[1].Next.Year() != 1999+2020 {
			t.Errorf("the copy sees %+v", plans)
		}
		wantLog(t, s, "e", 1)
		runErrand(t, s, "a", errand{To: actor.ID{Class: "Live", Key: "l"}, Numbers: []int{3}})
		runErrand(t, s, "a", errand{To: courierID("r"), Numbers: []int{4}})
		runErrand(t, s, "a", errand{Numbers: []int{5}, In: time.Second})
		wantLog(t, s, "a", 5)
		wantLog(t, s, "r", 4)
		wantLog(t, s, "e", 1)
		if got := exportText(t, s); strings.Contains(got, "Courier/auto") {
			t.Errorf("Autostart has run:\n%s", got)
		}
		s.Kill(0)
		if got := exportText(t, c); got != exportWithWork {
			t.Errorf("the cluster has changed:\n%s", got)
		}
	})
}

func TestSessionWithAlarmsFiresCopiedWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		class, _ := courierClass("Courier", 99)
		c := nodetest.Start(t, 1, class)
		importText(t, c, exportWithWork, ops.Refuse, true)
		s := c.StartSession(overlay.Config{Alarms: true}, class)
		wantLog(t, s, "a", 7)
		wantLog(t, s, "r", 1, 2)
		if got := exportText(t, c); got != exportWithWork {
			t.Errorf("the cluster has changed:\n%s", got)
		}
	})
}

// TestExpiryWaitsForRewind lets an expiry pass while its object is closed. The undo must have the
// object, although that has expired by then.
func TestExpiryWaitsForRewind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		class, _ := courierClass("Courier", 99)
		c, h := startRewindable(t, 1, class)
		moment := mustMoment(t, c)
		runErrand(t, c, "a", errand{To: courierID("a"), Numbers: []int{1}, End: 10 * time.Second})
		wantLog(t, c, "a", 1)
		h.Store("put") // so the rewind waits for its undo
		time.AfterFunc(15*time.Second, func() { h.Store("") })
		undo := mustRewind(t, c, "Courier", "a", moment, "").Undo
		wantLog(t, c, "a")
		r := mustRewind(t, c, "Courier", "a", undo, "")
		wantLog(t, c, "a", 1)
		if !strings.Contains(fmt.Sprint(r.Notes), "has passed") {
			t.Errorf("%+v", r)
		}
	})
}
