package suite

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/bench/internal/parallel"
)

func roomWorkload() Workload {
	w := steady("room", "messages to a room of 1,000 readers over WebSockets",
		"--objects readers open a WebSocket each to one object, at the nodes' web ports. "+
			"Callers have the object send --rate messages a second to all of them. "+
			"A message has arrived when the last reader has it: this gives the latency.",
		bench.Load{Callers: 32, Objects: 1000, Rate: 20}, nil)
	w.Web = true
	w.run = func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
		t, err := newListeners(ctx, e, o.Load)
		if err != nil {
			return nil, err
		}
		err = parallel.Do(ctx, 64, o.Objects, func(ctx context.Context, _ int) error {
			return t.open(ctx, 0)
		})
		if err != nil {
			return nil, errors.Join(err, t.Close())
		}
		return e.drive(ctx, t, o.Load, e.hooks())
	}
	return w
}

func socketsWorkload() Workload {
	l := bench.Load{Callers: 64, Objects: 10_000, Window: normally, Timeout: 30 * second}
	long, short := Options{Load: l}, Options{Load: l}
	short.Objects, short.Window = 2000, briefly
	return Workload{Name: "sockets",
		Summary: "idle WebSockets: memory of each, CPU time of the nodes",
		Nodes:   3, Alone: true, Metrics: true, Web: true, NodeEnv: []string{"GOGC=" + idleGC},
		Default: long, Short: short,
		Text: "--objects WebSockets are opened to " + strconv.Itoa(rooms) +
			" objects, at the nodes' web ports: this gives the rate and the latency. " +
			"The memory of a socket is the growth of the nodes' resident memory, " +
			"divided by the number of sockets. " +
			"Then nothing is sent for --duration, which gives the CPU time. " +
			"Afterwards the objects must have all sockets.",
		run: runSockets}
}

// rooms is how many objects share the idle sockets.
const rooms = 100

func runSockets(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
	t, err := newListeners(ctx, e, o.Load)
	if err != nil {
		return nil, err
	}
	defer t.shut()
	q := &quiets{cluster: e.Cluster, keys: newKeys(ctx), load: o.Load}
	before, err := e.footprint(ctx, q)
	if err != nil {
		return nil, err
	}
	l := o.Load
	l.Fresh = true
	l.Limit = o.Objects
	l.Window = time.Hour
	l.Warmup = 0
	r, err := bench.Drive(ctx, idlers{t}, l, e.hooks())
	if err != nil {
		return r, err
	}
	r.Objects = o.Objects
	after, err := e.footprint(ctx, q)
	if err != nil {
		return r, err
	}
	r.Figures = []bench.Figure{newFigure("resident memory of a socket",
		(after.resident-before.resident)/float64(t.count.Load()), "B")}
	if e.CPU != nil {
		percent, err := e.idleCPU(ctx, o.Window)
		if err != nil {
			return r, err
		}
		r.Figures = append(r.Figures, newFigure(idleCPUFigure, percent, "% of one"))
	}
	r.Check = &bench.Check{OK: true, What: "the objects have every socket", Acknowledged: r.Ops}
	for i := range rooms {
		n, err := call[int64](ctx, t.room(i), o.Load, "Present", nil)
		if err != nil {
			return r, err
		}
		r.Check.Counted += n
	}
	if r.Check.Counted < r.Ops {
		r.Check.Fail("%d sockets are missing", r.Ops-r.Check.Counted)
	}
	return r, nil
}

// listeners are WebSockets that read their rooms' messages. As a Target, each operation broadcasts
// a message in the first room.
type listeners struct {
	env   *Env
	load  bench.Load
	keys  keys
	count atomic.Int64 // number of opened sockets
	ctx   context.Context
	shut  context.CancelFunc // closes them
	wg    sync.WaitGroup

	mu      sync.Mutex
	said    int64
	missing map[string]*arrival
}

// arrival tracks a message until all readers have received it.
type arrival struct {
	left int64
	done chan struct{}
}

func newListeners(ctx context.Context, e *Env, l bench.Load) (*listeners, error) {
	if len(e.Web) == 0 {
		return nil, errors.New(
			"the nodes' web ports are unknown: run this workload on a cluster that bench starts")
	}
	t := &listeners{env: e, load: l, keys: newKeys(ctx), missing: map[string]*arrival{}}
	t.ctx, t.shut = context.WithCancel(context.Background())
	return t, nil
}

func (t *listeners) room(i int) actor.Ref {
	return t.env.Cluster.Object(classes.Room, t.keys.of(i))
}

// open opens a socket to a room.
func (t *listeners) open(ctx context.Context, room int) error {
	ctx, cancel := context.WithTimeout(ctx, t.load.Timeout)
	defer cancel()
	at := t.env.Web[int(t.count.Load())%len(t.env.Web)]
	c, _, err := websocket.Dial(ctx, "ws://"+at+"/v1/objects/"+classes.Room+"/"+
		url.PathEscape(t.keys.of(room))+"/", nil)
	if err != nil {
		return err
	}
	t.count.Add(1)
	t.wg.Go(func() {
		defer c.CloseNow()
		for {
			_, text, err := c.Read(t.ctx)
			if err != nil {
				return
			}
			t.heard(string(text))
		}
	})
	return nil
}

func (t *listeners) heard(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.missing[text]
	if a == nil {
		return
	}
	if a.left--; a.left == 0 {
		close(a.done)
		delete(t.missing, text)
	}
}

// Do implements Target.
func (t *listeners) Do(ctx context.Context, _ bench.Op) error {
	ctx, cancel := context.WithTimeout(ctx, t.load.Timeout)
	defer cancel()
	a := &arrival{t.count.Load(), make(chan struct{})}
	t.mu.Lock()
	t.said++
	text := fmt.Sprint("message ", t.said)
	t.missing[text] = a
	t.mu.Unlock()
	if err := t.room(0).Call(ctx, "Say", text, nil); err != nil {
		return err
	}
	select {
	case <-a.done:
		return nil
	case <-ctx.Done():
		return errors.New("not all readers got a message in time")
	}
}

// Close implements Target.
func (t *listeners) Close() error {
	t.shut()
	t.wg.Wait()
	return nil
}

// idlers is the target whose operations open sockets.
type idlers struct{ *listeners }

func (t idlers) Do(ctx context.Context, op bench.Op) error { return t.open(ctx, op.Object%rooms) }
