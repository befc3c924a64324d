package nodetest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

// minefield is a cluster whose objects can end the process of their node.
type minefield struct {
	*Cluster
	began time.Time
	calls sync.WaitGroup

	mu      sync.Mutex
	deaths  []time.Duration
	results map[string]int // of the bystanders' calls, by the code of their error
}

// mine is an object of a minefield. The constructor of the key "unborn" crashes.
type mine struct {
	s *actor.State
	f *minefield
	m *member
}

// mineOrder says what a call does. N only makes arguments differ.
type mineOrder struct {
	Takes  time.Duration
	Deadly bool
	ForAll bool // a deadly call ends all nodes at once
	N      int
}

func (o *mine) work(order mineOrder) error {
	select {
	case <-time.After(order.Takes):
	case <-o.m.off:
	}
	o.f.mu.Lock()
	defer o.f.mu.Unlock()
	if order.Deadly && !o.m.killed.Load() {
		o.f.deaths = append(o.f.deaths, time.Since(o.f.began).Round(time.Second))
		o.m.losePower(vfs.CrashCloneCfg{})
		for _, m := range o.f.members {
			if order.ForAll && !m.killed.Load() {
				m.losePower(vfs.CrashCloneCfg{})
			}
		}
	}
	return nil
}

// Arm lets the alarm carry out the order.
func (o *mine) Arm(ctx context.Context, order mineOrder) error {
	return errors.Join(o.s.Storage().Put(ctx, "order", order),
		o.s.Storage().SetAlarm(ctx, time.Now().Add(time.Second)))
}

func (o *mine) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	order, _, err := actor.Get[mineOrder](ctx, o.s.Storage(), "order")
	return errors.Join(err, o.work(order))
}

func (o *mine) Add(ctx context.Context, order mineOrder) error {
	return errors.Join(o.work(order), o.s.Storage().Put(ctx, "n", order.N))
}

func (o *mine) Report(_ context.Context, order mineOrder) error { return o.work(order) }
func (o *mine) Parse(_ context.Context, order mineOrder) error  { return o.work(order) }

func (o *mine) Fetch(ctx context.Context, order mineOrder) error { return o.Poll(ctx, order) }

func (o *mine) Poll(ctx context.Context, order mineOrder) error {
	return o.s.Await(ctx, func(context.Context) error { return o.work(order) })
}

// Download crashes after its wait.
func (o *mine) Download(ctx context.Context, order mineOrder) error {
	return errors.Join(o.Poll(ctx, mineOrder{Takes: order.Takes}), o.work(mineOrder{Deadly: true}))
}

func (o *mine) Spawn(_ context.Context, order mineOrder) error {
	o.f.calls.Go(func() { _ = o.work(order) })
	return nil
}

func (o *mine) Defer(_ context.Context, order mineOrder) error {
	o.s.WaitUntil(func(context.Context) error { return o.work(order) })
	return nil
}

func (o *mine) Relay(ctx context.Context, order mineOrder) error {
	if order.Deadly {
		return o.s.Object("Mine", "bad").Call(ctx, "Parse", order, nil)
	}
	return o.s.Object("Mine", "to "+o.s.ID().Key).Call(ctx, "Add", order, nil)
}

func (o *mine) Accept(context.Context, *actor.Socket, *actor.SocketRequest) error { return nil }
func (o *mine) Closed(context.Context, *actor.Socket, actor.CloseReason) error    { return nil }

func (o *mine) Message(_ context.Context, _ *actor.Socket, m actor.Message) error {
	return o.work(mineOrder{Deadly: m.Text == "deadly"})
}

func startMinefield(t *testing.T, nodes int) *minefield {
	f := &minefield{Cluster: &Cluster{t: t}, results: map[string]int{}}
	f.prepare = func(m *member) []actor.Class {
		create := func(_ context.Context, s *actor.State) (*mine, error) {
			o := &mine{s, f, m}
			return o, o.work(mineOrder{Deadly: s.ID().Key == "unborn"})
		}
		return []actor.Class{actor.Define("Mine", create),
			actor.Define("Feed", create, actor.Interleaved())}
	}
	f.form(nodes, 6)
	f.Settle()
	f.began = time.Now()
	return f
}

// mineWeb is a web port that admits everybody.
type mineWeb struct{ App }

func (mineWeb) ServeWeb(ctx context.Context, ln net.Listener, c *client.Client,
	log *slog.Logger) error {
	h, err := web.NewHandler(web.Config{Client: c, Open: true})
	if err != nil {
		return err
	}
	return web.Serve(ctx, ln, nil, h, time.Second, log)
}

// repeat begins a call after each gap until the end, whether or not earlier ones have ended.
func (f *minefield) repeat(gap, end, limit time.Duration, call func(ctx context.Context, i int)) {
	f.calls.Go(func() {
		for i := 0; time.Since(f.began) < end; i++ {
			f.calls.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), limit)
				defer cancel()
				call(ctx, i)
			})
			time.Sleep(gap)
		}
	})
}

// addBystanders makes harmless calls until the end: quick and slow ones, long polls, and calls
// between objects. size multiplies their number and that of their objects.
func (f *minefield) addBystanders(size int, end time.Duration) {
	for _, kind := range []struct {
		class, method     string
		gap, takes, limit time.Duration
	}{
		{"Mine", "Add", 100 * time.Millisecond, 0, 2 * time.Second},
		{"Mine", "Relay", 500 * time.Millisecond, 0, 2 * time.Second},
		{"Mine", "Report", time.Second, 700 * time.Millisecond, 5 * time.Second},
		{"Feed", "Poll", time.Second, 20 * time.Second, time.Minute},
	} {
		f.repeat(kind.gap/time.Duration(size), end, kind.limit, func(ctx context.Context, i int) {
			o := f.client.Object(kind.class, fmt.Sprint(kind.method, i%(6*size)))
			f.noteResult(o.Call(ctx, kind.method, mineOrder{Takes: kind.takes}, nil))
		})
	}
}

func (f *minefield) noteResult(err error) {
	code := "ok"
	if e, ok := errors.AsType[*actor.Error](err); ok {
		code = e.Code.String()
	} else if err != nil {
		code = err.Error()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.results[code]++
}

// supervise restarts each node 5 s after its death, until the end. Then it waits for all calls.
func (f *minefield) supervise(end time.Duration) {
	died := map[*member]time.Time{}
	for ; time.Since(f.began) < end || len(died) > 0; time.Sleep(100 * time.Millisecond) {
		for i, m := range f.members {
			if at, dead := died[m]; !dead && m.killed.Load() {
				died[m] = time.Now()
			} else if dead && time.Since(at) >= 5*time.Second {
				delete(died, m)
				f.waitEnded(i, m)
				m.restore()
				m.host.Plug()
				f.run(m)
			}
		}
	}
	f.calls.Wait()
}
