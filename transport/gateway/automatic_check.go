package gateway

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/subscription"
)

// After an automatic response, the gateway asks the owner whether it would have admitted the
// message. Otherwise a socket that only listens would outlive its user's rights, or its class.

const (
	checkPause = time.Second // between two checks of a socket, so that a flood ends here
	maxReason  = 123         // bytes of text in a close frame
)

// requestCheck does not wait for the check. The caller holds the object's lock.
func (s *Socket) requestCheck() {
	s.unchecked = true
	if !s.checking {
		s.checking = true
		go s.check()
	}
}

// check closes the socket if the owner refuses its messages.
func (s *Socket) check() {
	o := s.object
	o.mu.Lock()
	isDue := s.unchecked && !s.ended && !s.gone
	s.checking, s.unchecked = isDue, false
	o.mu.Unlock()
	if !isDue {
		return
	}

	ctx, cancel := s.messageContext()
	defer cancel()
	err := o.gateway.client.Object(o.id.Class, o.id.Key).Call(ctx, subscription.MethodCheck, nil, nil)
	e, failed := errors.AsType[*actor.Error](err)
	if !failed || !isRefusal(e) {
		time.AfterFunc(checkPause, s.check)
		return
	}

	reason := cmp.Or(e.Message, e.Code.String())
	reason = strings.ToValidUTF8(reason[:min(len(reason), maxReason)], "")
	o.mu.Lock()
	defer o.mu.Unlock()
	if !s.gone {
		s.apply(&subscription.Action{Kind: subscription.CloseSocket, Code: codeInternal,
			Data: []byte(reason)})
	}
}

// isRefusal reports whether a failed check is a verdict. Overload or a failover closes no socket:
// the next heartbeat asks again.
func isRefusal(e *actor.Error) bool {
	switch e.Code {
	case actor.CodeForbidden, actor.CodeUnauthenticated, actor.CodeUnknownClass,
		actor.CodeInternal: // Authorize has panicked
		return e.Outcome == actor.DidNotRun && !e.Retryable
	}
	return false
}
