package js

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

const (
	// emailTurnTime is how long a large message waits for its turn.
	emailTurnTime = 3 * time.Minute
	// slowRelayTime is how long a handler keeps its turn while it waits for the relay, or a call.
	// Once the waiting messages fill a quarter of an isolate, further handlers that send are
	// deferred, and handlers that make a call keep their turn.
	slowRelayTime = 5 * time.Second
)

var (
	errEmailTurn = errors.New("cannot run the handler email: the Worker is busy with other large " +
		"messages; send this one again later")
	errSlowRelay = errors.New("cannot finish the handler email: those of other large messages " +
		"are waiting for the relay or a call; send this one again later")
)

// emailLimits bounds the bytes of one Worker's large messages.
//
// A handler that waits for a slow relay leaves running, or it would delay those that send nothing.
// It still holds memory, so it stays in sending. Both have the same size, so sending has room for
// each running handler unless the relay or a call is slow.
type emailLimits struct{ running, sending *semaphore.Weighted }

// An emailTurn is one message's part of the emailLimits.
type emailTurn struct {
	limits  emailLimits
	size    int64
	release func() // leaves limits.running; it may be called again

	mu       sync.Mutex
	charge   int64 // to limits.sending
	hasEnded bool
	refusal  error
}

type emailTurnKey struct{}

// awaitEmailTurn lets a Worker handle only as many large messages at once as fill a quarter of an
// isolate. A parser holds several copies of each, and a mail server delivers its backlog in a burst.
// That would break the isolate with all its requests, and again at each retry.
// A small message gets nil.
func (rt *Runtime) awaitEmailTurn(ctx context.Context, worker string, size int64) (*emailTurn,
	error) {
	if size <= budget.Small {
		return nil, nil
	}

	room := int64(rt.cfg.Memory / 4)
	entry, _ := rt.emailTurns.LoadOrStore(worker,
		emailLimits{semaphore.NewWeighted(room), semaphore.NewWeighted(room)})
	t := &emailTurn{limits: entry.(emailLimits), size: min(size, room)}

	ctx, cancel := context.WithTimeoutCause(ctx, emailTurnTime, errEmailTurn)
	defer cancel()
	if t.limits.running.Acquire(ctx, t.size) != nil {
		return nil, context.Cause(ctx)
	}
	t.release = sync.OnceFunc(func() { t.limits.running.Release(t.size) })
	return t, nil
}

// beginSending refuses all of a handler's messages or none, so a refusal causes no duplicate.
func (t *emailTurn) beginSending() error {
	t.mu.Lock()
	defer t.mu.Unlock()

	if !t.hasEnded && t.refusal == nil && !t.raiseCharge(t.size) {
		t.refusal = errSlowRelay
	}
	return t.refusal
}

// raiseCharge reports whether limits.sending had room. The caller holds t.mu.
func (t *emailTurn) raiseCharge(to int64) bool {
	if to > t.charge && t.limits.sending.TryAcquire(to-t.charge) {
		t.charge = to
	}
	return t.charge >= to
}

// emailTurn returns nil unless the instance handles a large message.
func (in *instance) emailTurn() *emailTurn {
	if r := in.request; r != nil && r.trigger != nil {
		return r.trigger.turn
	}
	return nil
}

// watchCall ends an email handler's turn if its call to an object or a service is slow: the callee
// may be waiting for the relay, even on another node.
//
// Healthy calls can be slow too. So the handler is charged with all its memory, and keeps its turn
// if that does not fit. Deferring it instead would repeat what the callee sends.
func (in *instance) watchCall() (stop func() bool) {
	t := in.emailTurn()
	if t == nil || !in.iso.rt.HasEmailRelay() {
		return func() bool { return false }
	}

	return time.AfterFunc(slowRelayTime, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if !t.hasEnded && t.raiseCharge(max(t.size, in.share.Load())) {
			t.release()
		}
	}).Stop
}

// end returns the refusal of beginSending, if there was one. t may be nil.
func (t *emailTurn) end() error {
	if t == nil {
		return nil
	}
	defer t.release() // last, so that the next handler finds room to send

	t.mu.Lock()
	defer t.mu.Unlock()
	t.hasEnded = true
	t.limits.sending.Release(t.charge)
	return t.refusal
}
