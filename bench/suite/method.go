package suite

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
)

// Method is a method of an application's class, for NewMethodWorkload.
type Method struct {
	Class, Name string
	Arg         []byte // in JSON; nil if the method takes none
	Idempotent  bool   // each call has an idempotency key of its own
	// Fault is Kill or Pause for the node with the most objects, or Stop for a rolling restart. If it
	// is empty, nothing happens to the nodes.
	Fault Fault
}

// jsonCaller is the part of a *client.Client that Cluster lacks.
type jsonCaller interface {
	CallJSON(ctx context.Context, class, key, method string, arg []byte,
		opts ...actor.CallOption) ([]byte, error)
}

// NewMethodWorkload returns a workload that calls one method of new objects. It counts errors, but
// cannot check what the method does. Env.Cluster must be a *client.Client.
func NewMethodWorkload(m Method) Workload {
	w := steady("call", "calls of a method of your own class", "",
		bench.Load{Callers: 64, Objects: 1000}, nil)
	w.Faults = m.Fault != ""
	w.Default.Pause, w.Short.Pause = 10*second, 4*second
	w.run = m.run
	return w
}

func (m Method) run(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
	caller, ok := e.Cluster.(jsonCaller)
	if !ok {
		return nil, errors.New("its cluster must be a *client.Client")
	}

	t := &methodCalls{m, caller, newKeys(ctx)}
	h := e.hooks()
	switch m.Fault {
	case "":
	case Kill, Pause:
		h.During = func(ctx context.Context, s *bench.Stage) error {
			_, err := e.outage(ctx, s, watched{m.Class, t.keys, o.Objects, nil}, m.Fault, o)
			return err
		}
	case Stop:
		h.During = func(ctx context.Context, s *bench.Stage) error {
			_, err := e.restartAll(ctx, s, o.Window/3)
			return err
		}
	default:
		return nil, fmt.Errorf("fault %q: want kill, pause or stop", m.Fault)
	}

	r, err := e.drive(ctx, t, o.Load, h)
	if err != nil {
		return r, err
	}
	r.Mode = m.Class + "." + m.Name
	if m.Idempotent {
		r.Mode += " with keys"
	}
	if m.Fault != "" {
		r.Figures = append(r.Figures, failedCalls(r),
			newFigure("longest wait of a call", ms(time.Duration(r.Max)*time.Microsecond), "ms"))
	}
	return r, nil
}

// methodCalls is the target of a Method.
type methodCalls struct {
	Method
	caller jsonCaller
	keys   keys
}

func (t *methodCalls) Do(ctx context.Context, op bench.Op) error {
	var opts []actor.CallOption
	if t.Idempotent {
		opts = append(opts, actor.Idempotent(rand.Text()))
	}
	_, err := t.caller.CallJSON(ctx, t.Class, t.keys.of(op.Object), t.Name, t.Arg, opts...)
	return err
}

func (*methodCalls) Close() error { return nil }
