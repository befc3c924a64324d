package nodetest_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// hangs makes a bucket hang while its value is the name of the operation, or of the file.
type hangs struct {
	atomic.Value
	newest atomic.Value // the name of the last log file that was stored
}

func (h *hangs) before(ctx context.Context, op, name string) error {
	if op == "put" && strings.Contains(name, "/log/") {
		h.newest.Store(name)
	}
	for (h.Load() == op || h.Load() == name) && ctx.Err() == nil {
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func startRewindable(t *testing.T, n int, classes ...actor.Class) (*nodetest.Cluster, *hangs) {
	h, b := new(hangs), bucket.NewMemory()
	b.Before = h.before
	return nodetest.StartWithBucket(t, n, b, classes...), h
}

func operatorAt(c *nodetest.Cluster, i int) *ops.Client {
	return ops.At(c.Client(), c.Node(i).Addr())
}

func mustMoment(t *testing.T, c *nodetest.Cluster) string {
	t.Helper()
	name, err := c.Client().Moment(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return name
}

func mustRewind(t *testing.T, c *nodetest.Cluster, class, key, at, as string) client.Rewound {
	t.Helper()
	r, err := c.Client().Rewind(t.Context(), class, key, at, &client.RewindOptions{As: as})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func wantFailure(t *testing.T, err error, outcome actor.Outcome, text string) {
	t.Helper()
	if e, ok := errors.AsType[*actor.Error](err); !ok || e.Outcome != outcome ||
		!strings.Contains(e.Error(), text) {
		t.Fatalf("got %v (%+v), want %q and the outcome %v", err, e, text, outcome)
	}
}

// memo is an object with all that a rewind must think of.
type memo struct {
	s     *actor.State
	fired *atomic.Int64
}

func memos(fired *atomic.Int64, opts ...actor.ClassOption) actor.Class {
	return actor.Define("Memo", func(_ context.Context, s *actor.State) (*memo, error) {
		return &memo{s, fired}, nil
	}, opts...)
}

func (m *memo) Get(ctx context.Context) (string, error) {
	text, _, err := actor.Get[string](ctx, m.s.Storage(), "text")
	return text, err
}

func (m *memo) Append(ctx context.Context, more string) (string, error) {
	text, err := m.Get(ctx)
	return text + more, errors.Join(err, m.s.Storage().Put(ctx, "text", text+more))
}

func (m *memo) Clear(ctx context.Context) (bool, error) {
	return true, m.s.Storage().DeleteAll(ctx)
}

func (m *memo) Remind(ctx context.Context, d time.Duration) (bool, error) {
	return true, m.s.Storage().SetAlarm(ctx, time.Now().Add(d))
}

// Linger appends after a while, whatever its context says.
func (m *memo) Linger(ctx context.Context, d time.Duration) (string, error) {
	time.Sleep(d)
	return m.Append(ctx, "late")
}

func (m *memo) Alarm(context.Context, actor.AlarmInfo) error {
	m.fired.Add(1)
	return nil
}

func (m *memo) Accept(context.Context, *actor.Socket, *actor.SocketRequest) error { return nil }
func (m *memo) Closed(context.Context, *actor.Socket, actor.CloseReason) error    { return nil }

func (m *memo) Message(ctx context.Context, _ *actor.Socket, _ actor.Message) error {
	text, err := m.Get(ctx)
	return errors.Join(err, m.s.Broadcast(ctx, "", actor.Message{Text: text}))
}

func wantMemo(t *testing.T, c *nodetest.Cluster, key, want string) {
	t.Helper()
	if got := mustCall[string](t, c.Client().Object("Memo", key), "Get", nil); got != want {
		t.Fatalf("Memo/%s has %.40q, want %.40q", key, got, want)
	}
}

func TestRewindPutsBack(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var fired atomic.Int64
		c, _ := startRewindable(t, 1, memos(&fired, actor.StorageLimit(100)))
		ctx, m := t.Context(), c.Client().Object("Memo", "m")
		unborn, full := mustMoment(t, c), strings.Repeat("b", 80)
		mustCall[string](t, m, "Append", "a", actor.Idempotent("early"))
		mustCall[bool](t, m, "Remind", 3*time.Second)
		good := mustMoment(t, c)
		mustCall[string](t, m, "Append", full, actor.Idempotent("late"))
		socket, err := c.Connect(ctx, "Memo", "m", nil)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * time.Second)

		mustRewind(t, c, "Memo", "m", good, "copy")
		wantMemo(t, c, "copy", "a")
		wantMemo(t, c, "m", "a"+full)
		_, err = c.Client().Rewind(ctx, "Memo", "m", good, &client.RewindOptions{As: "copy"})
		wantFailure(t, err, actor.DidNotRun, "not empty")

		r := mustRewind(t, c, "Memo", "m", good, "")
		time.Sleep(10 * time.Millisecond)
		if r.Moment != good || r.Empty || fired.Load() != 2 {
			t.Errorf("got %+v, and the alarm has fired %d times", r, fired.Load())
		}
		if why, _ := socket.Closed(); why.Code != 1012 {
			t.Errorf("the socket is closed with %+v", why)
		}
		mustCall[string](t, m, "Append", "a", actor.Idempotent("early"))
		wantMemo(t, c, "m", "a")
		mustCall[string](t, m, "Append", full, actor.Idempotent("late")) // runs, and has room
		wantMemo(t, c, "m", "a"+full)
		if err := m.Call(ctx, "Append", full, nil); !errors.Is(err, actor.ErrStorageFull) {
			t.Errorf("beyond the limit: %v", err)
		}

		mustCall[bool](t, m, "Clear", nil)
		mustRewind(t, c, "Memo", "m", r.Undo, "")
		wantMemo(t, c, "m", "a"+full)

		if r := mustRewind(t, c, "Memo", "m", unborn, ""); !r.Empty {
			t.Errorf("got %+v for an object that did not exist", r)
		}
		lines := exportAll(t, operator(c), ops.ExportOptions{Class: "Memo"})
		list, err := operator(c).Objects(ctx, ops.ObjectsRequest{Class: "Memo"})
		if err != nil || len(list.Objects) != 1 || len(lines) != 1 {
			t.Fatalf("the list has %+v, %v, and the export %d lines", list, err, len(lines))
		}
		line := strings.Replace(string(lines[0].JSON), "Memo/copy", "Memo/m", 1)
		if _, err := c.Client().Request(ctx, "", "import", []byte(line)); err != nil {
			t.Fatal(err)
		}
		if err := operator(c).Delete(ctx, ops.DeleteRequest{Object: "Memo/m"}); err != nil {
			t.Fatal(err)
		}
		if i, err := operator(c).Inspect(ctx, "Memo/m"); err != nil || i.Rewound.IsZero() {
			t.Errorf("a deletion has removed the time of the rewind: %+v, %v", i, err)
		}
		_, err = c.Client().Rewind(ctx, "Memmo", "m", good, nil)
		wantFailure(t, err, actor.DidNotRun, `no class "Memmo"`)
		for at, text := range map[string]string{"": "needs a restore point",
			"end": "needs a restore " +
				"point",
			"soon": "soon", "1h": "too old", "2100-01-01T00:00:00Z": "future"} {
			_, err := c.Client().Rewind(ctx, "Memo", "m", at, nil)
			wantFailure(t, err, actor.DidNotRun, text)
		}
	})
}

// TestRewindHappensOnce sends the requests of a rewind late, twice, and to later owners.
func TestRewindHappensOnce(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 3, memos(nil))
		m := c.Client().Object("Memo", "m")
		mustCall[string](t, m, "Append", "a")
		good := mustMoment(t, c)
		send := func(ticket string, cancel bool) (r transport.RewindResponse) {
			t.Helper()
			body, _ := json.Marshal(transport.RewindRequest{Object: "Memo/m", At: good,
				Ticket: ticket, Cancel: cancel})
			b, err := c.Client().Request(t.Context(), "", "rewind", body)
			if err = errors.Join(err, json.Unmarshal(b, &r)); err != nil {
				t.Fatal(err)
			}
			return r
		}
		want := func(ticket string, state transport.RewindState, undo, text string) {
			t.Helper()
			if r := send(ticket, false); r.State != state || r.Undo != undo {
				t.Fatalf("got %+v, want %s and the undo %q", r, state, undo)
			}
			wantMemo(t, c, "m", text)
		}
		mustCall[string](t, m, "Append", "b")
		late := send("", false).Ticket
		time.Sleep(16 * time.Second)
		want(late, transport.RewindVoid, "", "ab")
		cancelled := send("", false).Ticket
		send(cancelled, true)
		want(cancelled, transport.RewindVoid, "", "ab")
		overtaken, used := send("", false).Ticket, send("", false).Ticket
		r := send(used, false)
		for n := 0; r.State != transport.RewindDone && n < 30; n++ {
			r = send(used, false)
		}
		mustCall[string](t, m, "Append", "c")
		unused := send("", false).Ticket
		for range 2 {
			want(used, transport.RewindDone, r.Undo, "ac")
			want(overtaken, transport.RewindVoid, "", "ac")
			c.Move("Memo", "m")
			want(unused, transport.RewindVoid, "", "ac")
		}
	})
}

// TestInterruptedRewindIsWithdrawn: the rewind waits for another one, and its sender gives up.
func TestInterruptedRewindIsWithdrawn(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 1, memos(nil))
		unborn := mustMoment(t, c)
		mustCall[string](t, c.Client().Object("Memo", "m"), "Append", "a")
		c.Client().Object("Memo", "slow").Start(t.Context(), "Linger", 5*time.Second)
		time.Sleep(10 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		first := startRewind(ctx, c, "Memo", "slow", unborn)
		awaitClosed(t, c, "Memo", "slow", false, first.done)
		wantFailure(t, startRewind(ctx, c, "Memo", "m", unborn).wait(), actor.DidNotRun, "deadline")
		wantFailure(t, first.wait(), actor.MayHaveRun, "its owner continues")
		time.Sleep(5 * time.Second)
		wantMemo(t, c, "slow", "")
		wantMemo(t, c, "m", "a")
	})
}

// TestRewindsAtOnce: each takes effect after another, so the undos form a chain.
func TestRewindsAtOnce(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 1, memos(nil))
		m := c.Client().Object("Memo", "m")
		var moments []string
		for range 3 {
			mustCall[string](t, m, "Append", "a")
			moments = append(moments, mustMoment(t, c))
		}
		mustCall[string](t, m, "Append", "a")
		all := []*pendingRewind{startRewind(t.Context(), c, "Memo", "other", moments[0])}
		for _, at := range moments {
			all = append(all, startRewind(t.Context(), c, "Memo", "m", at))
		}
		for _, p := range all {
			if err := p.wait(); err != nil {
				t.Fatal(err)
			}
		}
		seen := []string{mustCall[string](t, m, "Get", nil)}
		for i, p := range all[1:] {
			mustRewind(t, c, "Memo", "m", p.Undo, fmt.Sprint(i))
			seen = append(seen, mustCall[string](t, c.Client().Object("Memo", fmt.Sprint(i)), "Get",
				nil))
		}
		slices.Sort(seen)
		if strings.Join(seen, " ") != "a aa aaa aaaa" {
			t.Errorf("the object and the undos have %q", seen)
		}
	})
}

// TestRewindWaitsForEvents: an event that ends in time is in the undo, and another one is reset.
func TestRewindWaitsForEvents(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var fired atomic.Int64
		c, _ := startRewindable(t, 1, memos(&fired))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		m := c.Client().Object("Memo", "m")
		mustCall[string](t, m, "Append", "a")
		good := mustMoment(t, c)
		for d, undo := range map[time.Duration]string{5 * time.Second: "alate",
			35 * time.Second: "a"} {
			mustCall[bool](t, m, "Remind", 2*time.Second)
			lingers := m.Start(ctx, "Linger", d)
			time.Sleep(10 * time.Millisecond)
			p := startRewind(ctx, c, "Memo", "m", good)
			awaitClosed(t, c, "Memo", "m", false, p.done)
			wantFailure(t, c.Client().Object("Memo", "m").Call(ctx, "Get", nil, nil),
				actor.DidNotRun, "closed for a rewind")
			if err := lingers.Wait(ctx, nil); (err == nil) != (undo == "alate") {
				t.Errorf("an event of %v: %v", d, err)
			}
			if err := p.wait(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(6 * time.Second) // the code of an event that was reset writes now
			mustRewind(t, c, "Memo", "m", p.Undo, undo)
			wantMemo(t, c, undo, undo)
			wantMemo(t, c, "m", "a")
		}
		if fired.Load() != 0 {
			t.Error("the alarm of a closed object has fired")
		}
	})
}

func TestRewindWithBucketThatHangs(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var fired atomic.Int64
		c, hang := startRewindable(t, 1, memos(&fired))
		m := c.Client().Object("Memo", "m")
		good := mustMoment(t, c)
		mustCall[string](t, m, "Append", "a")

		hang.Store("get")
		wantFailure(t, startRewind(t.Context(), c, "Memo", "m", good).wait(), actor.DidNotRun,
			"the bucket does not answer")

		hang.Store("") // it begins to hang while the owner reads, and the sender vanishes
		var r transport.RewindResponse
		for range 2 {
			b, err := c.Client().Request(t.Context(), "", "rewind",
				fmt.Appendf(nil, `{"object":"Memo/m","at":%q,"ticket":%q}`, good, r.Ticket))
			if err = errors.Join(err, json.Unmarshal(b, &r)); err != nil {
				t.Fatal(err)
			}
			hang.Store("get")
		}
		if r.State != transport.RewindReading {
			t.Fatalf("got %+v", r)
		}
		wantMemo(t, c, "m", "a")
		time.Sleep(16 * time.Second)
		hang.Store("put")
		time.Sleep(time.Second)
		wantMemo(t, c, "m", "a")

		mustCall[bool](t, m, "Remind", 5*time.Second)
		wantFailure(t, startRewind(t.Context(), c, "Memo", "m", good).wait(), actor.DidNotRun,
			"no restore point for the undo")
		wantMemo(t, c, "m", "a")
		time.Sleep(2 * time.Second)
		if fired.Load() != 1 {
			t.Errorf("the alarm that has waited fired %d times", fired.Load())
		}
		hang.Store("")
	})
}

// TestStuckRewind kills the owner of a half-written object, and the next cannot read the bucket.
func TestStuckRewind(t *testing.T) {
	slowtest.Only(t)
	for _, remedy := range []string{"repair", "rewind", "delete"} {
		t.Run(remedy, func(t *testing.T) {
			t.Parallel()
			virtual(t, func(t *testing.T) { stuckRewind(t, remedy) })
		})
	}
}

func stuckRewind(t *testing.T, remedy string) {
	var torn atomic.Int64
	c, hang := startRewindable(t, 3, chronicles(&torn), stock.Counter())
	slowLinks(c)
	ctx, ref := t.Context(), c.Client().Object("Chronicle", "c")
	mustCall[int](t, c.Client().Object("Counter", "other"), "Increment", 1)
	if err := ref.Call(ctx, "Begin", nil, nil); err != nil {
		t.Fatal(err)
	}
	good := mustMoment(t, c)
	source := hang.newest.Load()
	if err := ref.Call(ctx, "Add", 7, nil); err != nil {
		t.Fatal(err)
	}
	p, owner := startRewind(ctx, c, "Chronicle", "c", good), c.Owner("Chronicle", "c")
	if !awaitClosed(t, c, "Chronicle", "c", true, p.done) {
		t.Fatal("the rewind was over too soon", p.err)
	}
	c.Kill(owner)
	hang.Store(source)
	c.Restart(owner)
	wantFailure(t, p.wait(), actor.MayHaveRun, "its owner keeps trying")

	o := operator(c)
	wantFailure(t, ref.Call(ctx, "Read", nil, nil), actor.DidNotRun, "closed for a rewind")
	i, err := o.Inspect(ctx, "Chronicle/c")
	if err != nil || i.Closed == nil || i.Closed.Moment != good || i.Closed.Error == "" ||
		i.LastError == nil || i.LastError.Outcome != "refused" {
		t.Fatalf("inspect: %+v, %v", i, err)
	}
	h, err := o.Health(ctx)
	if text := fmt.Sprint(h, err); !strings.Contains(text, "Chronicle/c is closed for a rewind") {
		t.Errorf("doctor: %s", text)
	}
	for name, body := range map[string]string{"storage": "", "pages": "", "tables": "",
		"sql": `,"query":"SELECT 1"`, "import": `,"storage":[]`} {
		_, err := c.Client().Request(ctx, c.Node(0).Addr(), name,
			[]byte(`{"object":"Chronicle/c"`+body+"}"))
		if !strings.Contains(fmt.Sprint(err), "closed for a rewind") {
			t.Errorf("%s: %v", name, err)
		}
	}
	var exported []string
	for line, err := range o.Export(ctx, ops.ExportOptions{}) {
		exported = append(exported, fmt.Sprintf("%.30s %v", line.JSON, err))
	}
	if text := fmt.Sprint(exported); len(exported) != 2 ||
		!strings.Contains(text, "Counter/other") || !strings.Contains(text, "closed for a rewind") {
		t.Errorf("export: %s", text)
	}

	want, half := []int{0}, ""
	switch remedy {
	case "repair":
		half = mustMoment(t, c)
		hang.Store("")
		time.Sleep(31 * time.Second)
	case "rewind":
		hang.Store("")
		mustRewind(t, c, "Chronicle", "c", i.Closed.Undo, "")
		want = []int{0, 7}
	case "delete":
		if err := o.Delete(ctx, ops.DeleteRequest{Object: "Chronicle/c"}); err != nil {
			t.Fatal(err)
		}
		hang.Store("")
		time.Sleep(31 * time.Second)
		want = nil
	}
	if got := mustCall[[]int](t, ref, "Read", nil); !slices.Equal(got, want) ||
		want != nil && torn.Load() > 0 {
		t.Errorf("the object has %v, want %v; %d torn reads", got, want, torn.Load())
	}
	if remedy == "repair" {
		_, err = c.Client().Rewind(ctx, "Chronicle", "c", half, nil)
		wantFailure(t, err, actor.DidNotRun, "half written")
	}
}

func TestRewoundLockKeepsItsTokens(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 1, stock.Lock())
		lock, unborn, last := c.Client().Object("Lock", "l"), mustMoment(t, c), uint64(0)
		for i := range 3 {
			g := mustCall[stock.LockGrant](t, lock, "Acquire",
				stock.LockRequest{Holder: fmt.Sprint("holder", i)})
			if !g.Granted || g.Token <= last {
				t.Fatalf("after the token %d comes %+v", last, g)
			}
			last = g.Token
			mustRewind(t, c, "Lock", "l", unborn, "")
		}
	})
}

// TestRewindAndStateVersions: an old state is upgraded again, and a new one is not, even in a shard
// that has never had its version.
func TestRewindAndStateVersions(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 1, memos(nil))
		mustCall[string](t, c.Client().Object("Memo", "m"), "Append", "a")
		old := mustMoment(t, c)
		c.Update(0, memos(nil, actor.StateVersion(1,
			func(ctx context.Context, s *actor.State, _ int) error {
				_, err := (&memo{s: s}).Append(ctx, "+")
				return err
			})))
		wantMemo(t, c, "m", "a+")
		r := mustRewind(t, c, "Memo", "m", old, "")
		wantMemo(t, c, "m", "a+")
		for _, key := range []string{"x", "y", "z"} {
			mustRewind(t, c, "Memo", "m", r.Undo, key)
			wantMemo(t, c, key, "a+")
		}
	})
}

func TestRewindWorksWhileAMemberIsUnheard(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c, _ := startRewindable(t, 3, memos(nil))
		good := mustMoment(t, c)
		for i := range 3 {
			c.Kill(i)
		}
		c.Restart(0, 1)
		if err := startRewind(t.Context(), c, "Memo", "m", good).wait(); err != nil {
			t.Error(err)
		}
	})
}
