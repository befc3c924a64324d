package flow

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/internal/journal"
)

// Call runs a method of an object, and decodes its result into reply unless that is nil. It is
// [actor.State.Send] with a reply: a method that writes in one batch takes effect exactly once.
// Call ends only with the method's result, or with an error that has a name. So its outcome is
// never in doubt. The argument has at most 64 KiB.
func (f *Flow) Call(name string, to actor.ID, method string, arg, reply any) error {
	return f.step(name, journal.Call, reply, func(s *journal.Step) {
		if s.Tag != "" {
			if f.save(s) { // the run may have been stuck
				f.suspend(s, 0)
			}
			return
		}
		s.To, s.Tag = fmt.Sprintf("%v %s", to, method), rand.Text()+"/"+name
		// A message without its record would be sent again by the next pass.
		err := f.r.s.Storage().Transaction(f.ctx, func(ctx context.Context, _ *actor.Tx) error {
			ctx = f.withCause(ctx, name)
			err := f.r.s.Send(ctx, to, method, arg, actor.ReplyTo(replyMethod, s.Tag))
			if err != nil {
				return err
			}
			return f.r.save(ctx, f.pass.At(f.r.head, s), s, nil)
		})
		if errors.Is(err, actor.ErrBadArgument) {
			f.stick(err)
		} else if f.ok(err) {
			f.suspend(s, 0)
		}
	})
}

// Sleep waits for d, counted from the pass that first reaches it. The run needs no memory
// meanwhile.
func (f *Flow) Sleep(name string, d time.Duration) error {
	return f.step(name, journal.Sleep, nil, func(s *journal.Step) {
		f.await(s, d, func() { s.Succeed(now(), false) })
	})
}

// Wait waits for the [Event] of this name, and decodes its value into into unless that is nil. An
// event that has come early is kept, and the first of a name wins. After limit, counted from the
// pass that first reaches it, Wait fails with actor.Fail("timeout").
//
// If the value does not fit into, the run is stuck until its code changes or it is canceled.
func (f *Flow) Wait(name string, limit time.Duration, into any) error {
	return f.step(name, journal.Wait, into, func(s *journal.Step) {
		_, came, err := actor.Get[actor.Raw](f.ctx, f.r.s.Storage(), s.ValueKey())
		switch {
		case !f.ok(err):
		case !came:
			f.await(s, limit, func() {
				s.Fail(now(), "timeout", fmt.Sprintf("the event %q has not come in time", name))
			})
		case into == nil || f.read(s.ValueKey(), into, "the value of the event"):
			s.Succeed(now(), true)
			f.save(s)
		}
	})
}

// await lets s wait for d. After that, finish gives it a result.
func (f *Flow) await(s *journal.Step, d time.Duration, finish func()) {
	if s.Due == 0 {
		s.Due = after(d)
	}
	if s.Due <= now() {
		finish()
	}
	if f.save(s) && !s.Finished() {
		f.suspend(s, s.Due)
	}
}

// Undo registers fn to run if the flow's function returns an error. Such functions run in reverse
// order. They are flow code, with steps of their own. If one fails, the run is stuck: it never
// skips an undo.
//
// Register one before a [Step], which may have had effect although it fails, and after a
// [Flow.Call], which is never in doubt.
func (f *Flow) Undo(fn func() error) {
	if f.enter() {
		defer f.turn.release()
		f.undo = append(f.undo, fn)
	}
}

// Key returns an idempotency key for other systems: 32 hexadecimal digits. It is the same in each
// pass, and differs between names and between runs, also those that had the same object.
func (f *Flow) Key(name string) string {
	sum := sha256.Sum256([]byte(f.keys + name))
	return hex.EncodeToString(sum[:16])
}

// Version returns the version of the code that started this run.
func (f *Flow) Version() int { return f.version }

// Renamed returns former if this run has stored a step of that name, and otherwise name. Use the
// result as the name of a step that releases have named differently. Each run then keeps its name,
// so the step does not run again.
func (f *Flow) Renamed(name, former string) string {
	if f.stored[former] != nil {
		return former
	}
	return name
}
