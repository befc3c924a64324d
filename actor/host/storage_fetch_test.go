package host

import (
	"context"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/hosting"
)

// source is another cluster, from which objects are fetched.
type source struct {
	t      *testing.T
	n      int64 // what each object has stored
	extra  string
	state  int // its version
	alarm  *alarm.Record
	failed error // after the first part
	slow   time.Duration
	asked  int
}

func (s *source) fetch(_ context.Context, _ actor.ID, store func(*Content) error) error {
	s.asked++
	time.Sleep(s.slow) // of the bubble
	b, err := actor.Marshal(s.n)
	if err != nil {
		s.t.Error(err)
	}
	for _, key := range []string{s.extra, "n"} {
		c := &Content{Items: []actor.Entry{{Key: key, Value: hosting.NewValue(b)}}, Alarm: s.alarm,
			Version: s.state}
		if err := store(c); err != nil {
			return err
		}
		if s.failed != nil {
			return s.failed
		}
	}
	return nil
}

// TestFetch: an object comes from elsewhere once. After that, whatever happens there or here, it is
// this host's own.
func TestFetch(t *testing.T) {
	s := &source{t: t, n: 5, extra: "first", state: 1}
	upgraded := 0
	upgrade := func(_ context.Context, _ *actor.State, from int) error {
		upgraded = from
		return nil
	}
	inAlarms(t, Options{Fetch: s.fetch}, func(w *alarmTest) {
		id := actor.ID{Class: "Probe", Key: "k"}
		w.hooks.do["forget"] = func(ctx context.Context, p *probe) (string, error) {
			return "", p.st.DeleteAll(ctx)
		}
		w.hooks.do["count"] = func(ctx context.Context, p *probe) (string, error) {
			entries, err := p.st.List(ctx, actor.ListOptions{})
			return string(rune('0' + len(entries))), err
		}
		s.failed = &actor.Error{Code: actor.CodeUnreachable, Message: "the line was cut"}
		w.send("k", "Read", nil).fails(actor.ErrUnreachable, actor.DidNotRun)
		s.failed, s.extra = nil, "second"
		w.send("k", "Do", "count").want("2") // nothing is left of the first attempt
		w.send("k", "Add", int64(1)).want(int64(6))
		if upgraded != 1 {
			t.Errorf("upgraded from version %d, want 1", upgraded)
		}
		s.n = 100
		if !w.h.Evict(fakeShard, id) {
			t.Fatal("not evicted")
		}
		w.send("k", "Read", nil).want(int64(6))
		w.send("k", "Do", "forget").want("")
		w.h.Evict(fakeShard, id)
		w.send("k", "Read", nil).want(int64(0))

		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		other := actor.ID{Class: "Probe", Key: "deleted"}
		if err := w.h.Delete(ctx, fakeShard, other); err != nil {
			t.Fatal(err)
		}
		w.send("deleted", "Read", nil).want(int64(0))
		if s.asked != 3 {
			t.Errorf("fetched %d times, want 3", s.asked)
		}
	}, actor.StateVersion(2, upgrade))
}

// TestFetchOutlivesItsCall: a caller that does not wait long enough finds the object the next time.
func TestFetchOutlivesItsCall(t *testing.T) {
	s := &source{t: t, n: 5, extra: "first", slow: 5 * time.Second}
	inAlarms(t, Options{Fetch: s.fetch}, func(w *alarmTest) {
		first := w.send("k", "Read", nil,
			func(c *Call) { c.Deadline = time.Now().Add(time.Second) })
		time.Sleep(s.slow)
		first.fails(actor.ErrDeadline, actor.DidNotRun)
		w.send("k", "Read", nil).want(int64(5))
		if s.asked != 1 {
			t.Errorf("fetched %d times, want once", s.asked)
		}
	})
}

// TestFetchedAlarm: an alarm that is due in the far future stands for one that must not fire. The
// object sees the time for which it was set, and can set it to that time itself.
func TestFetchedAlarm(t *testing.T) {
	s := &source{t: t, extra: "first"}
	inAlarms(t, Options{Fetch: s.fetch}, func(w *alarmTest) {
		at := time.Now().Add(time.Minute).Truncate(time.Millisecond)
		s.alarm = &alarm.Record{Scheduled: at.UnixMilli(), Due: time.Date(9999, 1, 1, 0, 0, 0, 0,
			time.UTC).UnixMilli()}
		w.handle(nil)
		seen := ""
		w.hooks.do["see"] = func(ctx context.Context, p *probe) (string, error) {
			got, ok, err := p.st.Alarm(ctx)
			if ok && got.Equal(at) {
				seen = "set"
			}
			return seen, err
		}
		w.hooks.do["set"] = func(ctx context.Context, p *probe) (string, error) {
			return "", p.st.SetAlarm(ctx, at)
		}
		w.send("quiet", "Do", "see").want("set")
		w.send("own", "Do", "set").want("")
		time.Sleep(time.Hour) // of the bubble
		w.wait()
		w.mu.Lock()
		defer w.mu.Unlock()
		if len(w.runs) != 1 || w.runs[0].key != "own" {
			t.Errorf("fired: %+v, want only the alarm that was set here", w.runs)
		}
	})
}
