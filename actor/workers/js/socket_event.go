package js

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// socketOf returns the instance's socket for s, or else what the host has of it.
func (o *object) socketOf(s *actor.Socket) *socket {
	if in := o.alive(); in != nil {
		if k := in.sockets.byID[s.ID()]; k != nil {
			return k
		}
	}
	return readSocket(s)
}

// enterSocket is enter for an event of s. The socket is nil if it has ended with an earlier
// instance.
func (o *object) enterSocket(ctx context.Context, s *actor.Socket) (*instance, *socket, error) {
	o.socketEvents++
	in, err := o.enter(ctx)
	o.socketEvents--
	if err != nil {
		return nil, nil, err
	}
	switch k := o.socketOf(s); {
	case k.number != 0:
		return in, k, nil
	case k.Hibernates && (o.closing[s] || !o.isOrphan(k)):
		// Its gateway has come late, or an earlier instance has closed it.
		if err := in.adoptLate(ctx, k); err != nil {
			return nil, nil, err
		}
		return in, k, nil
	default:
		return in, nil, k.dismiss(ctx)
	}
}

// Message implements actor.SocketHandler. An automatic response runs no JavaScript, not even the
// constructor.
func (o *object) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	defer o.pin().unpin()
	k := o.socketOf(s)
	now := k.Settings
	if in := o.alive(); in != nil {
		now = in.sockets.settings
	}
	if ok, err := k.answer(ctx, now, m); ok {
		return err
	}
	release, err := o.rt.chargeMessage(m)
	if err != nil {
		return err
	}
	defer release()
	in, k, err := o.enterSocket(ctx, s)
	if k == nil {
		return err
	}
	if m.Binary != nil {
		return o.handle(ctx, in, nil, "socketMessage", k.number, m.Binary)
	}
	return o.handle(ctx, in, nil, "socketMessage", k.number, m.Text)
}

var _ seam.HalfOpen = (*object)(nil)

// ReadsAfterClose is false for a socket that was dismissed, which has no attachment.
func (*object) ReadsAfterClose(s seam.Socket) bool {
	_, attachment := s.State()
	return len(attachment) > 0
}

// Closed implements actor.SocketHandler. A client that has closed the socket reads until the
// handler has closed it too, or has ended.
func (o *object) Closed(ctx context.Context, s *actor.Socket, why actor.CloseReason) error {
	defer o.pin().unpin()
	confirm := func(ctx context.Context) {
		_ = backendOf(s).Close(ctx, why.Code, why.Text) // if it fails, the gateway gives up waiting
	}
	k := o.socketOf(s)
	if !k.named || k.number == 0 && !k.Hibernates { // nobody listens
		confirm(ctx)
		return nil
	}

	k.Answered = max(k.Answered, readSocket(s).Answered) // the host has forgotten the reports
	if o.closing == nil {
		o.closing = map[*actor.Socket]bool{}
	}
	o.closing[s] = true
	in, k, err := o.enterSocket(ctx, s)
	delete(o.closing, s)
	if k == nil {
		return err
	}

	// As in workerd, getWebSockets lists the socket during the handler's first step.
	k.host = backendOf(s)
	err = o.handle(ctx, in, func(ctx context.Context) {
		if !k.Hibernates && !k.closed && why.Code != codeLost {
			in.keepHalfOpen(k) // nothing tells when a listener has ended
			return
		}
		delete(in.links, k.number)
		confirm(ctx)
	}, "socketClosed", k.number, why.Code, why.Text)
	in.unlistSocket(k)
	_, gone := in.event(ctx, nil, "socketGone", k.number)
	if err == nil {
		err = gone
	}
	return err
}

// halfOpenLink is the link of a socket that only its client has closed.
type halfOpenLink struct {
	number int
	until  time.Time
}

// keepHalfOpen lets JavaScript send to k for as long as the client reads. It removes the links
// whose time is over.
func (in *instance) keepHalfOpen(k *socket) {
	now, t := time.Now(), &in.sockets
	for len(t.halfOpen) > 0 && now.After(t.halfOpen[0].until) {
		delete(in.links, t.halfOpen[0].number)
		t.halfOpen = t.halfOpen[1:]
	}
	t.halfOpen = append(t.halfOpen, halfOpenLink{k.number, now.Add(closeTime)})
}

// Resumed implements actor.SocketResumer. It also gets the calls with which a gateway keeps the
// object in memory for sockets of accept(). After a move or new code, they make the instance that
// closes those.
func (o *object) Resumed(ctx context.Context, s *actor.Socket) error {
	defer o.pin().unpin()
	k := o.socketOf(s)
	if !k.Hibernates {
		_, _, err := o.enterSocket(ctx, s)
		return err
	}
	if k.number != 0 {
		return nil
	}
	if o.isOrphan(k) {
		return k.dismiss(ctx)
	}
	if in := o.alive(); in != nil { // its gateway has come late
		return errors.Join(in.adoptLate(ctx, k), in.saveMarks(ctx, maxMarkPause))
	}
	return nil
}

// running is a handler of a socket whose event has ended before it.
type running struct {
	wait  *wait
	until time.Time
	end   func() // of object.use
	span  span
	then  func(context.Context) // may be nil
}

// handle runs a handler of a socket, but does not wait for its promise. So the socket's next
// message can overtake it, as in workerd. then, unless it is nil, runs when the handler has ended.
//
// One task waits for all such handlers. Without it, neither a hand-over nor new code would wait for
// them. A task for each could pass the host's limit.
func (o *object) handle(ctx context.Context, in *instance, then func(context.Context), name string,
	args ...any) error {
	end := o.use(in)
	span := o.rt.beginSpan(in.iso.version.Program, name)
	defer span.count()
	c, w := in.handler(name, args...)
	c.trace = makeLabel(ctx)
	if err := in.newScope(nil).drive(ctx, c, w, nil, nil); err != nil || w.settled() {
		span.noteWait(w)
		in.abandon(w)
		end()
		if then != nil {
			then(ctx)
		}
		if t, ok := errors.AsType[*thrown](w.err); ok {
			return t.failure()
		}
		return err
	}
	t := &in.sockets
	in.finishSettled(ctx)
	t.running = append(t.running,
		running{w, time.Now().Add(keptFor), end, span.detach(), then})
	if !t.waiting {
		t.waiting = true
		o.state.WaitUntil(func(ctx context.Context) error { return o.awaitHandlers(ctx, in) })
	}
	return nil
}

// dropSettled forgets the handlers that have ended, or have taken too long.
func (in *instance) dropSettled() {
	now := time.Now()
	in.sockets.running = slices.DeleteFunc(in.sockets.running, func(r running) bool {
		over := r.wait.settled() || !now.Before(r.until) || in.life.Err() != nil
		if over {
			r.span.noteWait(r.wait)
			r.span.count()
			in.abandon(r.wait)
			r.end()
		}
		if over && r.then != nil {
			in.sockets.thens = append(in.sockets.thens, r.then)
		}
		return over
	})
}

// finishSettled is dropSettled, and also runs what follows the handlers that were dropped.
func (in *instance) finishSettled(ctx context.Context) {
	in.dropSettled()
	thens := in.sockets.thens
	in.sockets.thens = nil
	for _, then := range thens {
		then(ctx)
	}
}

func (o *object) awaitHandlers(ctx context.Context, in *instance) error {
	defer o.pin().unpin()
	t := &in.sockets
	defer func() { t.waiting = false }()
	for in.finishSettled(ctx); len(t.running) > 0; in.finishSettled(ctx) {
		first := t.running[0]
		if err := o.state.Await(ctx, func(ctx context.Context) error {
			late := time.NewTimer(time.Until(first.until))
			defer late.Stop()
			select {
			case <-first.wait.done:
			case <-late.C:
			case <-in.life.Done():
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}
