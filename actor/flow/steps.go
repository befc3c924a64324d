package flow

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// Call runs a method of an object, and decodes its result into reply unless that is nil. It is
// [actor.State.Send] with a reply: a method that writes in one batch takes effect exactly once.
// Call ends only with the method's result, or with an error that has a name. So its outcome is
// in doubt only after [ErrDropped]. The argument has at most 64 KiB. If the result has more than
// 256 KiB, Call succeeds if reply is nil, and otherwise the run is stuck.
func (f *Flow) Call(name string, to actor.ID, method string, arg, reply any) error {
	return f.step(name, journal.Call, reply, func(s *journal.Step) {
		if s.Tag != "" {
			if f.save(s) { // the run may have been stuck
				f.suspend(s, 0)
			}
			return
		}
		s.To, s.Tag = fmt.Sprintf("%v %s", to, method), rand.Text()+"/"+name
		s.Strict = reply != nil
		// A message without its record would be sent again by the next pass.
		err := f.r.s.Storage().Transaction(f.ctx, func(ctx context.Context, _ *actor.Tx) error {
			ctx = f.withCause(ctx, name)
			err := f.r.s.Send(ctx, to, method, arg, actor.ReplyTo(replyMethod, s.Tag))
			if err != nil {
				return err
			}
			return f.r.saveStep(ctx, f.pass.At(f.r.head, s), s)
		})
		if errors.Is(err, actor.ErrBadArgument) {
			f.stick(err)
		} else if f.ok(err) && f.linger(f.patience()) {
			*s = *f.steps[name]
			if !s.Finished() {
				f.suspend(s, 0)
			}
		}
	})
}

// Sleep waits for d, counted from the pass that first reaches it. The run needs no memory
// meanwhile, unless d is a few seconds or less.
func (f *Flow) Sleep(name string, d time.Duration) error {
	return f.step(name, journal.Sleep, nil, func(s *journal.Step) { f.sleep(s, after(d)) })
}

// SleepUntil waits until t, and not at all if that is past. The t of the pass that first reaches it
// counts.
func (f *Flow) SleepUntil(name string, t time.Time) error {
	return f.Sleep(name, time.Until(t))
}

func (f *Flow) sleep(s *journal.Step, due int64) {
	s.Due = cmp.Or(s.Due, due)
	if d := time.Until(time.UnixMilli(s.Due)); d > 0 && d <= f.patience() {
		if !f.save(s) || !f.linger(d) || f.canceled(s) {
			return
		}
	}
	f.await(s, func() { s.Succeed(now(), false) })
}

// Wait waits for the [Event] of this name, and decodes its value into into unless that is nil. An
// event that has come early is kept, and the first of a name that fits wins. After limit, counted
// from the pass that first reaches it, Wait fails with [ErrTimeout].
//
// An event that does not fit into is set aside. [Status] says so, and the run goes on waiting.
func (f *Flow) Wait(name string, limit time.Duration, into any) error {
	return f.step(name, journal.Wait, into, func(s *journal.Step) {
		switch came, err := f.receive(s, wantedBy(into)); {
		case !f.ok(err):
		case came:
			s.Strict = into != nil
			s.Succeed(now(), true)
			f.save(s)
		default:
			s.Due = cmp.Or(s.Due, after(limit))
			f.await(s, func() {
				s.Fail(now(), "timeout", fmt.Sprintf("timed out waiting for the event %q", name))
			})
		}
	})
}

// await lets s wait until it is due. Then finish gives it a result.
func (f *Flow) await(s *journal.Step, finish func()) {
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
// pass, and differs between names and between runs, also those that had the same object. A run that
// starts again for the same cause, as after a restore, has the same keys: see "Keys after a
// restore" in flows.md. An operator's restart changes the keys if a compensation has run.
func (f *Flow) Key(name string) string {
	sum := sha256.Sum256([]byte(f.keys + name))
	return hex.EncodeToString(sum[:16])
}

// ID returns the class and the key of this run.
func (f *Flow) ID() actor.ID { return f.r.s.ID() }

// Has reports whether this run has begun a step of that name. It tells the runs of two releases
// apart that have the same version. If one of them has added "check" before "pay":
//
//	if f.Has("check") || !f.Has("pay") { … }
//
// The answer changes when the step begins. Ask so that each pass still takes the same way.
func (f *Flow) Has(name string) bool {
	f.r.mu.Lock()
	defer f.r.mu.Unlock()
	return f.steps[name] != nil
}

// Version returns the version of the code that started this run.
func (f *Flow) Version() int { return f.version }

// Renamed returns former if this run has stored a step of that name, and otherwise name. Use the
// result as the name of a step that releases have named differently. Each run then keeps its name,
// so the step does not run again.
func (f *Flow) Renamed(name, former string) string {
	if f.Has(former) {
		return former
	}
	return name
}
