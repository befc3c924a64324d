package host

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// resultRig has a room in which one caller may reserve two large results.
type resultRig struct {
	*world
	runs atomic.Int32
}

const rigRoom = 8 << 20

var largeResult = strings.Repeat("x", 1<<20)

func withResults(t *testing.T, test func(*resultRig)) {
	inWorld(t, Options{ResultBytes: rigRoom}, func(t *testing.T, w *world) {
		w.open(2, true)
		r := &resultRig{world: w}
		w.hooks.do["large"] = func(context.Context, *probe) (string, error) {
			r.runs.Add(1)
			return largeResult, nil
		}
		test(r)
		w.wait()
		if used := w.h.results.Used(); used != 0 {
			t.Errorf("%d bytes of the room were not given back", used)
		}
	})
}

// overConnection is the Order of a call that came over a connection.
type overConnection struct{ context.Context }

func (overConnection) NoteRefusal()                  {}
func (overConnection) WouldOvertake() bool           { return false }
func (o overConnection) Connection() context.Context { return o.Context }

func over(connection context.Context) func(*Call) {
	return func(c *Call) { c.Order = overConnection{connection} }
}

func TestLargeResultsWaitForTheirConnection(t *testing.T) {
	withResults(t, func(r *resultRig) {
		slow, other := r.t.Context(), context.Background()
		r.send("first", "Do", "large", over(slow)).want(largeResult)
		r.h.NoteUnsent(slow, rigRoom/2)

		var burst []*pendingCall
		for i := range 100 {
			burst = append(burst, r.send(fmt.Sprint(i), "Do", "large", over(slow)))
		}
		time.Sleep(resultWait / 2)
		if runs := r.runs.Load(); runs != 1 {
			r.t.Errorf("%d calls have run for a connection that is behind", runs-1)
		}
		r.send("small", "Add", 1, over(slow)).want(1)
		r.send("other", "Do", "large", over(other)).want(largeResult)

		r.h.NoteUnsent(slow, -rigRoom/2)
		for _, c := range burst {
			c.want(largeResult)
		}
	})
}

func TestCallWithoutRoomForItsResultDidNotRun(t *testing.T) {
	withResults(t, func(r *resultRig) {
		r.send("first", "Do", "large").want(largeResult)
		r.h.NoteUnsent(context.Background(), rigRoom)
		defer r.h.NoteUnsent(context.Background(), -rigRoom)

		patient := r.send("a", "Do", "large")
		hasty := r.send("b", "Do", "large", func(c *Call) { c.Deadline = time.Now().Add(time.Second) })
		time.Sleep(time.Second - time.Millisecond)
		hasty.fails(actor.ErrOverloaded, actor.DidNotRun)
		patient.held()

		time.Sleep(resultWait)
		e := patient.fails(actor.ErrOverloaded, actor.DidNotRun)
		if e.RetryAfter <= 0 || r.runs.Load() != 1 {
			r.t.Errorf("retry after %v; %d runs", e.RetryAfter, r.runs.Load())
		}
	})
}

func TestUnexpectedResultWithoutRoomFailsOnlyItsCall(t *testing.T) {
	withResults(t, func(r *resultRig) {
		const unsent = 3 * rigRoom / 2
		r.h.NoteUnsent(r.t.Context(), unsent)
		defer r.h.NoteUnsent(r.t.Context(), -unsent)
		r.hooks.do["write"] = func(ctx context.Context, p *probe) (string, error) {
			_, err := p.Add(ctx, 1)
			return largeResult, err
		}

		r.send("a", "Do", "write").fails(actor.ErrOverloaded, actor.Ran)
		r.send("a", "Read", nil).want(1)
	})
}

func TestLargeReadWaitsForRoomBeforeItsMethodHasAResult(t *testing.T) {
	keys := []string{"a", "b", "c"}
	for name, read := range map[string]func(context.Context, *actor.Storage) error{
		"GetMany": func(ctx context.Context, s *actor.Storage) error {
			_, err := s.GetMany(ctx, keys...)
			return err
		},
		"List": func(ctx context.Context, s *actor.Storage) error {
			_, err := s.List(ctx, actor.ListOptions{})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withResults(t, func(r *resultRig) {
				r.hooks.do["fill"] = func(ctx context.Context, p *probe) (_ string, err error) {
					for _, key := range keys {
						err = errors.Join(err, p.s.Storage().Put(ctx, key, largeResult[:500<<10]))
					}
					return "", err
				}
				r.hooks.do["read"] = func(ctx context.Context, p *probe) (string, error) {
					return "read", read(ctx, p.s.Storage())
				}
				r.send("full", "Do", "fill").want("")

				r.h.NoteUnsent(context.Background(), rigRoom)
				r.send("empty", "Do", "read").want("read")
				large := r.send("full", "Do", "read")
				large.held()
				r.h.NoteUnsent(context.Background(), -rigRoom)
				large.want("read")
			})
		})
	}
}

// Calls that wait may be waiting for a later one, so they must hold no room meanwhile.
func TestWaitingCallsHoldNoRoomForResults(t *testing.T) {
	const calls = 20
	for name, c := range map[string]struct {
		within time.Duration
		wait   func(context.Context, *probe, func()) error
	}{
		"outside": {0, func(ctx context.Context, p *probe, block func()) error {
			return p.s.Await(ctx, func(context.Context) error { block(); return nil })
		}},
		"blocked": {calls * time.Second,
			func(_ context.Context, _ *probe, block func()) error { block(); return nil }},
	} {
		t.Run(name, func(t *testing.T) {
			withResults(t, func(r *resultRig) {
				var arrived atomic.Int32
				all := make(chan struct{})
				r.hooks.do["meet"] = func(ctx context.Context, p *probe) (string, error) {
					return "met", c.wait(ctx, p, func() {
						if arrived.Add(1) == calls {
							close(all)
						}
						<-all
					})
				}
				r.send("first", "Do", "large").want(largeResult)

				var waiting []*pendingCall
				for i := range calls {
					waiting = append(waiting, r.send(fmt.Sprint(i), "Do", "meet"))
				}
				time.Sleep(c.within)
				for _, c := range waiting {
					c.want("met")
				}
			})
		})
	}
}

func TestCallThatComesBackWaitsForRoomForItsResult(t *testing.T) {
	withResults(t, func(r *resultRig) {
		r.hooks.do["later"] = func(ctx context.Context, p *probe) (string, error) {
			err := p.s.Await(ctx, func(context.Context) error { time.Sleep(time.Second); return nil })
			return largeResult, err
		}
		later := r.send("a", "Do", "later")
		r.send("first", "Do", "large").want(largeResult)
		r.h.NoteUnsent(context.Background(), rigRoom)

		time.Sleep(resultWait / 2)
		later.held()
		r.h.NoteUnsent(context.Background(), -rigRoom)
		later.want(largeResult)
	})
}
