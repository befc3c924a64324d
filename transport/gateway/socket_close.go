package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/subscription"
)

const (
	// maxClosedPause is the longest time between two rounds of Closed. A failing constructor or a
	// quarantine may last long.
	maxClosedPause = 10 * time.Second
	// drainTime is how long a client that has closed waits for the last messages of JavaScript.
	drainTime = 3 * time.Second
)

// apply delivers an action of the object. The caller holds the object's lock.
//
// After a close, Closed runs at once, although the browser may read earlier messages for long.
// The next owner will not know the socket, so it could not report it if this process died.
// A socket that lingers waits for the client's close instead, or for the next owner.
func (s *Socket) apply(a *subscription.Action) {
	if s.ended {
		return
	}
	s.deliver(a)
	if a.Kind != subscription.CloseSocket {
		return
	}

	s.ended, s.ending = true, a
	if s.drained != nil {
		close(s.drained)
	}
	s.finishClose()
}

// finishClose runs Closed for a socket that the object has closed, unless it lingers. The caller
// holds the object's lock.
func (s *Socket) finishClose() {
	if s.ended && !s.gone && !s.lingers() {
		go s.Closed(int(s.ending.Code), string(s.ending.Data))
	}
}

// lingers reports whether messages still pass although the object has closed the socket. The caller
// holds the object's lock.
func (s *Socket) lingers() bool { return s.wide && s.object.sub.Lingers(s.number) }

// dismissed reports whether the object has closed the socket. If that close may have been lost
// with its owner, dismissed makes up for it. The caller holds the object's lock.
func (s *Socket) dismissed() bool {
	sub := s.object.sub
	if !s.ended && sub.Dismissed(s.number) && sub.MustResume(s.number) {
		s.apply(&subscription.Action{Kind: subscription.CloseSocket, Code: codeRestart,
			Data: []byte(errDismissed.Error())})
	}
	return s.ended || sub.Dismissed(s.number)
}

// Closed tells the object that the socket has ended. It returns when the object knows, or when the
// client is closed. Only the first call counts. If the client has closed the socket, a class in
// JavaScript may send until then.
func (s *Socket) Closed(code int, text string) {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	o := s.object
	o.mu.Lock()
	c, gone := o.sub.Closing(s.number), s.gone
	s.gone = true
	c.Code, c.Text = code, text
	if s.ended && !gone {
		c.Code, c.Text = int(s.ending.Code), string(s.ending.Data)
	} else if s.wide && !gone && code != codeLost && code != codeRestart {
		s.drained = make(chan struct{})
		o.sub.Drain(c)
	}
	o.mu.Unlock()

	for try := 0; !gone; try++ {
		ctx, cancel := context.WithTimeout(s.context(), eventTime)
		err := s.event(ctx, subscription.MethodClosed, func(number uint64) any { return c }, nil,
			actor.Idempotent(c.Key()))
		cancel()
		if gone = !mustRepeatClosed(err); !gone {
			time.Sleep(backOff(try, maxClosedPause))
		}
	}

	if c.Drains { // the messages take another connection than the reply
		select {
		case <-s.drained:
		case <-time.After(drainTime):
		}
	}
	o.gateway.forget(s)
}

// mustRepeatClosed reports whether MethodClosed must be sent again after err. If the gateway gave
// up too early, the object would keep a socket that no longer exists.
func mustRepeatClosed(err error) bool {
	e, failed := errors.AsType[*actor.Error](err)
	switch {
	case !failed || e.Outcome == actor.Ran || e.Conflict || e.Code == actor.CodeInterrupted:
		return false // the object has seen the close
	case e.Code == actor.CodeStopping:
		return false
	}
	return e.Outcome != actor.DidNotRun || e.Retryable || e.Overloaded ||
		e.Code == actor.CodeConstructor || e.Code == actor.CodeQuarantined
}
