package host

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
)

// TestRecords checks that each kind of event has a record of what it did and logged while somebody
// looks. When nobody looks, only errors and slow events are kept.
func TestRecords(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		read := func(q tail.Question) []*tail.Record {
			t.Helper()
			w.wait()
			a, err := w.h.Tail().Read(context.Background(), &q)
			if err != nil {
				t.Fatal(err)
			}
			return a.Records
		}
		w.hooks.do["fail"] = func(context.Context, *probe) (string, error) {
			return "", errors.New("no")
		}
		w.hooks.do["slow"] = func(context.Context, *probe) (string, error) {
			time.Sleep(3 * time.Second)
			return "", nil
		}
		w.hooks.do["log"] = func(ctx context.Context, p *probe) (string, error) {
			log := p.s.Logger().With("a", 1).WithGroup("g")
			log.Debug("by turn", "b", "x")
			log.InfoContext(ctx, "by context", slog.Group("h", "c", true))
			return "", p.st.SetAlarm(ctx, time.Now().Add(time.Minute))
		}
		w.send("k", "Add", int64(1)).want(int64(1))
		w.send("k", "Do", "fail").fails(nil, 3)
		slow := w.send("k", "Do", "slow")
		time.Sleep(4 * time.Second)
		slow.want("")
		if got := read(tail.Question{Reader: "r", Since: time.Hour}); len(got) != 2 ||
			got[0].Outcome != tail.Failed ||
			got[1].Outcome != tail.OK || got[1].Run < 2_000_000 {
			t.Fatalf("kept: %+v", got)
		}

		w.send("k", "Add", int64(1)).want(int64(2))
		w.send("k", "Do", "log").want("")
		w.send("k", "No", nil).answered()
		got := read(tail.Question{Reader: "r", After: 2})
		if len(got) != 3 || got[0].Reads != 1 || got[0].Writes != 1 || got[0].Method != "Add" ||
			got[0].Kind != "call" ||
			got[2].Outcome != tail.Refused {
			t.Fatalf("%+v", got)
		}
		logs := got[1].Logs
		if len(logs) != 2 || logs[0].Msg != "by turn" || logs[0].Level != "debug" ||
			logs[0].Attrs["g.b"] != "x" ||
			logs[0].Attrs["a"] != int64(1) || logs[1].Attrs["g.h.c"] != true {
			t.Errorf("%+v", logs)
		}
		slow = w.send("k", "Do", "slow")
		time.Sleep(4 * time.Second)
		slow.want("")
		if got = read(tail.Question{Reader: "r", After: 5}); len(got) != 2 ||
			got[0].Outcome != tail.Running || got[1].Outcome != tail.OK {
			t.Errorf("a long event: %+v", got)
		}
		for range 12 { // so that the reader is not removed
			time.Sleep(5 * time.Second)
			got = read(tail.Question{Reader: "r", After: 7})
		}
		if len(got) != 1 || got[0].Kind != "alarm" || got[0].Outcome != tail.OK {
			t.Errorf("%+v", got)
		}
	})
}

// TestMeasured: some events are measured, and leave no record for that.
func TestMeasured(t *testing.T) {
	const events, nap = 2000, 2 * time.Millisecond
	measured := 0 // the test sends one event at a time
	o := Options{Measured: func(queue, run, gate time.Duration) {
		measured++
		if queue != 0 || run != nap || gate < 0 {
			t.Errorf("waited %v, ran %v, waited %v for the reply", queue, run, gate)
		}
	}}
	inAlarms(t, o, func(w *alarmTest) {
		w.hooks.do["nap"] = func(context.Context, *probe) (string, error) {
			time.Sleep(nap)
			return "", nil
		}
		for range events {
			c := w.send("k", "Do", "nap")
			time.Sleep(nap)
			c.want("")
		}
		if measured == 0 || measured > events/measuredShare*2 {
			t.Errorf("%d of %d events were measured", measured, events)
		}
		a, err := w.h.Tail().Read(t.Context(), &tail.Question{Reader: "r", Since: time.Hour})
		if err != nil || len(a.Records) != 0 {
			t.Errorf("%+v, %v", a, err)
		}
	})
}

// TestOnlyWantedEventsAreTraced checks that an event pays for no record if the tail watches another
// object or is stalled. A stalled tail still learns exactly how many records it has lost.
func TestOnlyWantedEventsAreTraced(t *testing.T) {
	inAlarms(t, Options{}, func(w *alarmTest) {
		q := tail.Question{Reader: "r", Filter: tail.Filter{Prefix: "watched"}}
		read := func() *tail.Answer {
			a, err := w.h.Tail().Read(t.Context(), &q)
			if err != nil {
				t.Fatal(err)
			}
			q.After = a.Last
			return a
		}
		w.hooks.do["traced"] = func(ctx context.Context, _ *probe) (string, error) {
			return strconv.FormatBool(ctx.Value(runKey{}).(*run).trace != nil), nil
		}
		read()
		w.send("other", "Do", "traced").want("false")
		w.send("watched", "Do", "traced").want("true")

		const flood, stalled = 10_000, 7
		for range flood {
			w.h.Tail().Add(&tail.Record{Key: "watched"}, false)
		}
		for range stalled {
			w.send("watched", "Do", "traced").want("false")
			w.send("other", "Do", "traced").want("false")
		}
		a := read()
		for len(a.Records) > 0 {
			a = read()
		}
		if a.Last+a.Lost != 1+flood+stalled {
			t.Errorf("%d records and %d lost, of %d", a.Last, a.Lost, 1+flood+stalled)
		}
		w.send("watched", "Do", "traced").want("true")
	})
}
