package host

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// failReads makes the shard's reads fail with err, or work again if it is nil.
func (l *fake) failReads(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.diskError = err
}

// storageReads are the operations of storage that read the shard.
var storageReads = map[string]func(context.Context, *probe) error{
	"get": func(ctx context.Context, p *probe) error {
		_, _, err := actor.Get[int](ctx, p.st, "cold")
		return err
	},
	"delete": func(ctx context.Context, p *probe) error {
		_, err := p.st.Delete(ctx, "cold")
		return err
	},
	"delete all": func(ctx context.Context, p *probe) error { return p.st.DeleteAll(ctx) },
	"alarm": func(ctx context.Context, p *probe) error {
		return p.st.SetAlarm(ctx, time.Now().Add(time.Hour))
	},
}

// reactions are what code may do about an error.
var reactions = map[string]func(context.Context, *probe, error) error{
	"returns it": func(_ context.Context, _ *probe, err error) error { return err },
	"ignores it": func(context.Context, *probe, error) error { return nil },
	"syncs":      func(ctx context.Context, p *probe, _ error) error { return p.st.Sync(ctx) },
	"goes outside": func(ctx context.Context, p *probe, _ error) error {
		return p.s.Await(ctx, func(context.Context) error { panic("the event has gone outside") })
	},
}

// checkFailedRead fails a read in the middle of a method, and returns what is wrong afterwards.
func checkFailedRead(t *testing.T, read, reaction string) (wrong error) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.auto()
		w.send("k", "Add", int64(100)).want(int64(100))

		call := w.do(func(ctx context.Context, p *probe) (string, error) {
			if _, err := p.Add(ctx, -10); err != nil {
				t.Error(err)
			}
			w.l.failReads(syscall.EIO)
			err := storageReads[read](ctx, p)
			w.l.failReads(nil)
			return "done", reactions[reaction](ctx, p, err)
		})
		if !call.answered() {
			t.Fatal("no answer")
		}
		if e := call.result.Err; e == nil || e.Code != actor.CodeInternal || !e.Reset ||
			e.Outcome != actor.Ran {
			wrong = fmt.Errorf("the caller got %+v", e)
			return
		}

		w.send("k", "Read", nil).want(int64(100))
		w.send("k", "Memory", nil).want(int64(0))
	})
	return wrong
}

func TestFailedReadDropsTheEventsWritesWhateverTheCodeDoes(t *testing.T) {
	for read := range storageReads {
		for reaction := range reactions {
			if err := checkFailedRead(t, read, reaction); err != nil {
				t.Errorf("%s fails, and the code %s: %v", read, reaction, err)
			}
		}
	}
}

func TestMethodsOwnErrorCommitsItsWrites(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.auto()
		w.do(func(ctx context.Context, p *probe) (string, error) {
			_, err := p.Add(ctx, 5)
			return "", errors.Join(err, errors.New("no"))
		}).fails(nil, actor.Ran)

		w.send("k", "Read", nil).want(int64(5))
		w.send("k", "Memory", nil).want(int64(5))
	})
}

func TestKeyedCallRunsAgainAfterAFailedRead(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.auto()
		failure := error(syscall.EIO)
		transfer := func(ctx context.Context, p *probe) (string, error) {
			_, err := p.Add(ctx, 10)
			w.l.failReads(failure)
			defer w.l.failReads(nil)
			return "done", errors.Join(err, storageReads["get"](ctx, p))
		}
		w.do(transfer, withKey("once")).fails(actor.ErrInternal, actor.Ran)

		failure = nil
		w.do(transfer, withKey("once")).want("done")
		w.do(transfer, withKey("once")).want("done")
		w.send("k", "Read", nil).want(int64(10))
	})
}

func TestFailedReadOfTheHostLeavesTheActivation(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.auto()
		w.send("k", "Add", int64(5)).want(int64(5))

		w.l.failReads(syscall.EIO)
		w.send("k", "Add", int64(1), withKey("once")).fails(actor.ErrInternal, actor.DidNotRun)
		w.l.failReads(nil)
		w.send("k", "Memory", nil).want(int64(5))
	})
}

func TestFailedReadOfAConstructorRunsNoMethod(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.auto()
		w.send("k", "Add", int64(5)).want(int64(5))
		w.takeOver(true)
		w.wait()

		// It takes the failure for a new object.
		w.hooks.construct = func(ctx context.Context, s *actor.State) error {
			w.l.failReads(syscall.EIO)
			defer w.l.failReads(nil)
			if _, ok, _ := actor.Get[int64](ctx, s.Storage(), "n"); !ok {
				_ = s.Storage().Put(ctx, "n", 0)
			}
			return nil
		}
		w.hooks.publish()
		w.send("k", "Add", int64(1)).fails(actor.ErrInternal, actor.DidNotRun)

		w.hooks.construct = nil
		w.hooks.publish()
		w.send("k", "Read", nil).want(int64(5))
	})
}

func TestTimeoutWhileTheLeaseIsLateDropsTheEventsWrites(t *testing.T) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.auto()
		late, ended := make(chan struct{}), make(chan struct{})
		call := w.do(func(ctx context.Context, p *probe) (string, error) {
			defer close(ended)
			_, err := p.Add(ctx, 5)
			w.l.mu.Lock()
			w.l.unsure = late
			w.l.mu.Unlock()

			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			return "", errors.Join(err, p.st.Put(ctx, "other", 5))
		})

		<-ended
		w.l.mu.Lock()
		close(late)
		w.l.unsure = nil
		w.l.mu.Unlock()
		call.fails(context.DeadlineExceeded, actor.Ran)
		w.send("k", "Read", nil).want(int64(0))
	})
}
