package gateway

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
)

const (
	// openTime bounds each of the two waits in Open: for a slot, and for the object's reply.
	openTime = 10 * time.Second
	// eventTime is how long a message may wait for an owner and run. After that the socket is
	// closed.
	eventTime = time.Minute
	// maxEventPause is the longest time between two attempts, unless the owner asks for more.
	maxEventPause = time.Second
	// lastAttemptTime is the least time with which a refused event is sent again.
	lastAttemptTime = 250 * time.Millisecond
)

// WebSocket close codes; see RFC 6455 and the IANA registry.
const (
	codeLost     = 1006
	codeInternal = 1011
	codeRestart  = 1012
	codeLater    = 1013
)

// errCutOff is the reason to close a socket that its object has given up.
var errCutOff = errors.New("the gateway was cut off")

// errDismissed is the result of an event that was dropped, because the object has closed the
// socket.
var errDismissed = errors.New("the object has closed the socket")

// Socket is a WebSocket as its object sees it.
type Socket struct {
	object  *object
	number  uint64
	deliver func(*subscription.Action)
	caller  *actor.Principal // the principal that opened the socket, or nil
	via     string           // the object that opened it, or ""
	limit   int              // see MessageLimit
	turn    chan struct{}    // held during an event, so that events do not overlap
	stream  uint64           // the stream at the last mustResume; guarded by turn
	opened  bool             // Open has succeeded; guarded by object.mu
	gone    bool             // the object needs no MethodClosed any more; guarded by object.mu
	ended   bool             // deliver has got the object's close; guarded by object.mu
	gapless bool             // it closes instead of resuming: see handshake.Dial
	touch   bool             // it keeps its object in memory; guarded by object.mu
	wide    bool             // its class is in JavaScript
	resumes atomic.Int32     // goroutines in resume

	ending  *subscription.Action // the close that has set ended
	drained chan struct{}        // closed with that; nil unless Closed waits for it

	checking  bool // check runs, or its timer is set; guarded by object.mu
	unchecked bool // an automatic response awaits its check; guarded by object.mu
}

// Refused is the error of a socket that its object has refused with an HTTP status.
type Refused struct {
	Status int
	Text   string
}

func (e *Refused) Error() string { return e.Text }

// Open asks an object to accept a socket. deliver receives the object's actions, possibly before
// Open returns. It must not block or call the gateway. The error is a [*Refused] or an
// *actor.Error. If Open succeeds, the caller must eventually call Closed.
func (g *Gateway) Open(ctx context.Context, id actor.ID, r subscription.Open,
	deliver func(*subscription.Action)) (*Socket, error) {
	s, answer, err := g.Ask(ctx, id, r, deliver)
	if err == nil && s == nil {
		err = &Refused{answer.Status, answer.Text}
	}
	return s, err
}

// Ask is Open with the object's whole answer. If the object refuses, both socket and error are nil.
func (g *Gateway) Ask(ctx context.Context, id actor.ID, r subscription.Open,
	deliver func(*subscription.Action)) (*Socket, *subscription.Opened, error) {
	limit := openTime
	if r.Request != nil { // the code of Workers knows no shorter limit
		limit = eventTime
	}
	s := g.add(id, deliver, false)
	s.caller = hosting.CallerOf(ctx)
	o := s.object
	turn, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	select {
	case o.slots <- struct{}{}:
		defer func() { <-o.slots }()
	case <-turn.Done():
		g.forget(s)
		return nil, nil, &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.DidNotRun,
			Object: id, Overloaded: true,
			Message: "too many WebSockets are being opened: connect again later"}
	}
	answer, err := s.open(ctx, r, limit)
	if err != nil || answer.Status != 0 {
		return nil, answer, err
	}
	return s, answer, nil
}

// open asks the object to accept the socket, and forgets the socket unless it does.
func (s *Socket) open(ctx context.Context, r subscription.Open,
	limit time.Duration) (*subscription.Opened, error) {
	o := s.object
	// Wait for the answer even if the request is cancelled. Without it, Closed would have to run
	// for a socket that the object may have refused.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	var answer subscription.Opened
	err := s.event(ctx, subscription.MethodOpen, func(number uint64) any {
		if s.gapless { // no earlier attempt has run, so an earlier loss is not this socket's
			o.mu.Lock()
			defer o.mu.Unlock()
			o.sub.Resuming(s.number)
			o.sub.Resumed(s.number, new(subscription.Changed))
		}
		r.Subscription, r.Socket = number, s.number
		return &r
	}, &answer)
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Outcome == actor.MayHaveRun {
		go s.Closed(codeLost, "")
		return nil, err
	}
	if err != nil || answer.Status != 0 {
		o.gateway.forget(s)
		return &answer, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	early := o.sub.Opened(s.number, &answer.Changed)
	s.opened, s.limit = true, answer.MessageLimit()
	s.wide = answer.Wide
	s.handleLoss()
	o.deliver(early)
	if s.touch = answer.Touch; s.touch && !o.touching {
		o.touching = true
		time.AfterFunc(touchTime, o.touch)
	}
	return &answer, nil
}

// MessageLimit returns how many bytes the object takes in one message.
func (s *Socket) MessageLimit() int { return s.limit }

// context returns the context for events after Open. It carries the caller that opened the socket.
func (s *Socket) context() context.Context {
	if s.caller == nil {
		return context.Background()
	}
	return actor.WithCaller(context.Background(), *s.caller)
}

// messageContext returns the context for a call that Authorize sees as a message.
func (s *Socket) messageContext() (context.Context, context.CancelFunc) {
	ctx := s.context()
	if s.via != "" { // or Authorize would take the object for a visitor
		ctx = transport.WithVia(ctx, s.via)
	}
	return context.WithTimeout(ctx, eventTime)
}

// Message sends a message to the object, and returns when its event has ended. If code is not 0,
// the socket must be closed with it. It is dropped if a class in Go has closed the socket.
func (s *Socket) Message(binary bool, data []byte) (code int, text string) {
	if !binary && s.Answer(data) {
		return 0, ""
	}

	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	ctx, cancel := s.messageContext()
	defer cancel()
	var answer subscription.Changed
	err := s.event(ctx, subscription.MethodMessage, func(number uint64) any {
		return &subscription.Message{Subscription: number, Socket: s.number, IsBinary: binary,
			Data: data, Stream: s.stream, Answered: s.answered()}
	}, &answer)
	e, failed := errors.AsType[*actor.Error](err)
	switch {
	case err == errDismissed:
		return 0, ""
	case !failed:
		o := s.object
		o.mu.Lock()
		defer o.mu.Unlock()
		o.sub.Changed(s.number, &answer)
		return 0, ""
	case e.Outcome == actor.Ran: // an error of the object's code does not close the socket
		return 0, ""
	case e.Outcome == actor.MayHaveRun:
		return codeRestart, "the last message may not have arrived"
	case errors.Is(err, errCutOff):
		return codeRestart, errCutOff.Error()
	case e.Retryable || e.Overloaded:
		return codeLater, "the object does not accept messages now"
	}
	return codeInternal, cmp.Or(e.Message, e.Code.String())
}

func (s *Socket) mustResume() bool {
	s.object.mu.Lock()
	defer s.object.mu.Unlock()
	s.stream = s.object.sub.Stream()
	return s.object.sub.MustResume(s.number)
}

// handleLoss resumes the socket if it may have missed messages. A gapless one closes at once,
// before a message from behind the gap can reach it. The caller holds the object's lock.
func (s *Socket) handleLoss() {
	switch {
	case !s.object.sub.MustResume(s.number):
	case s.gapless:
		s.apply(&subscription.Action{Kind: subscription.CloseSocket, Code: codeRestart,
			Data: []byte("messages of the object may be lost")})
	default:
		s.resumes.Add(1)
		go s.resume()
	}
}

// resume asks the object to resend messages that may have been lost.
func (s *Socket) resume() {
	defer s.resumes.Add(-1)
	s.object.slots <- struct{}{}
	defer func() { <-s.object.slots }()
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	ctx, cancel := context.WithTimeout(s.context(), eventTime)
	defer cancel()
	_ = s.resumeNow(ctx) // if it fails, the next message resumes the socket
}

// resumeNow calls MethodResumed until no loss is left. The caller holds the socket's turn.
func (s *Socket) resumeNow(ctx context.Context) error {
	for o := s.object; s.mustResume(); {
		var answer subscription.Changed
		err := s.event(ctx, subscription.MethodResumed, func(number uint64) any {
			o.mu.Lock()
			defer o.mu.Unlock()
			o.sub.Resuming(s.number)
			return &subscription.Resumed{Subscription: number, Socket: s.number}
		}, &answer)
		if err == errDismissed {
			return err
		}
		if e, ok := errors.AsType[*actor.Error](err); ok && e.Outcome != actor.Ran {
			// The call may have gone to the dead owner, although the subscription is at the next
			// one already. Then no other loss is reported, so only a retry resumes the socket.
			if e.Outcome == actor.MayHaveRun && ctx.Err() == nil {
				continue
			}
			return err
		}
		o.mu.Lock()
		o.sub.Resumed(s.number, &answer)
		o.mu.Unlock()
	}
	return nil
}

// backOff returns a random pause that doubles with each try, up to limit.
func backOff(try int, limit time.Duration) time.Duration {
	d := min(retryPause<<min(try, 10), limit)
	return d/2 + rand.N(d/2)
}

// retryPauseAfter returns the pause after a refusal. It is no shorter than the owner has asked for.
func retryPauseAfter(e *actor.Error, try int) time.Duration {
	return max(backOff(try, maxEventPause), e.RetryAfter+rand.N(e.RetryAfter/2+1))
}

// awaitRetry pauses, and reports whether there is time for another attempt. One that the deadline
// cuts off "may have run", although the object has refused the event each time.
func awaitRetry(ctx context.Context, pause time.Duration) bool {
	if sleep.For(ctx, pause) != nil {
		return false
	}
	deadline, ok := ctx.Deadline()
	return !ok || time.Until(deadline) >= lastAttemptTime
}

// event sends an event. It retries until ctx ends if the event did not run for a transient reason.
// arg builds the argument from the subscription's current number.
func (s *Socket) event(ctx context.Context, method string, arg func(number uint64) any,
	answer any, opts ...actor.CallOption) error {
	o := s.object
	needsOpen := method == subscription.MethodMessage || method == subscription.MethodResumed
	for try := 0; ; try++ {
		err := o.await(ctx)
		// Resume after await, because only the new owner reports a loss. A caller that may not
		// call Resumed may still send messages.
		if err == nil && method == subscription.MethodMessage {
			if err = s.resumeNow(ctx); errors.Is(err, actor.ErrForbidden) {
				err = nil
			}
		}
		o.mu.Lock()
		number, l, known := o.sub.Number(), o.line, o.sockets[s.number] == s
		stream := o.sub.Stream()
		if needsOpen && s.dismissed() && !(method == subscription.MethodMessage && s.lingers()) {
			err = errDismissed
		}
		o.mu.Unlock()
		if err != nil {
			return err
		}
		if !known && method != subscription.MethodClosed { // every owner would answer Missing
			e := &actor.Error{Code: actor.CodeUnreachable, Outcome: actor.DidNotRun, Object: o.id,
				Retryable: true, Message: errCutOff.Error()}
			return e.WithCause(errCutOff)
		}
		// A new Ref is safe here: the socket's next event starts only after this one has ended.
		err = o.gateway.client.Object(o.id.Class, o.id.Key).Call(ctx, method, arg(number), answer,
			opts...)
		e, ok := errors.AsType[*actor.Error](err)
		switch {
		case !ok || e.Outcome != actor.DidNotRun || ctx.Err() != nil:
			return err
		case e.App == subscription.Missing:
			o.mu.Lock()
			expected := needsOpen && s.dismissed() // Subscribe has left the socket out
			o.mu.Unlock()
			if expected {
				return errDismissed
			}
			o.missed(l, stream)
			continue
		case !e.Retryable && !e.Overloaded:
			return err
		}
		if !awaitRetry(ctx, retryPauseAfter(e, try)) {
			return err // one more call would hide the refusal behind the deadline
		}
	}
}
