package js

import (
	"bytes"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
	"github.com/ringfence/ringfence/transport"
)

// This file has what the WebSockets of objects and of the Worker share. runtime/websocket-end.js is
// its other half.

// Limits of sockets.
const (
	// maxSocketMessage bounds one that JavaScript sends. It can pass on whatever a browser sends.
	maxSocketMessage = transport.MaxWideMessage
	maxSocketStep    = 64 << 20 // bytes of all that one step sends; a broadcast counts once
	maxAttachment    = 16 << 10
)

// WebSocket close codes; see RFC 6455 and the IANA registry.
const (
	codeLost     = 1006
	codeInternal = 1011
	codeRestart  = 1012
	codeLater    = 1013
)

// link is the far end of a socket that JavaScript has. Its methods run within a step, and must not
// wait.
type link interface {
	send(*step, *message)
	close(s *step, code int, reason string)
}

// message is what JavaScript sends, to one socket or to many. Nobody changes it.
type message struct {
	binary bool
	data   []byte
}

// socketSends is what a step has done with sockets.
type socketSends struct {
	last    *message
	bytes   int
	changed []*socket // of an object: their state must go to the host
	actions []action  // of an object

	account *budget.Account // nil while bytes is small
}

// charge charges n more bytes to the budget. The first budget.Small of a step are free, so that
// ordinary messages are never refused.
func (t *socketSends) charge(b *budget.Budget, n int) error {
	if t.bytes+n <= budget.Small {
		return nil
	}
	if t.account == nil {
		t.account = new(b.Account(budget.Sockets))
	}
	return t.account.Take(n)
}

// release ends the charge, once the host or a queue has the messages.
func (t *socketSends) release() {
	if t.account != nil {
		t.account.Close()
	}
}

// The first argument, if any, is a link. One that has ended is no error.
var socketFuncs = map[string]stepFunc{
	"newestUpgrade": (*step).newestUpgrade,
	"socketClose": func(s *step, a engine.Args) (any, error) {
		if l := s.in.links[a.Int(0)]; l != nil {
			l.close(s, a.Int(1), a.Text(2))
		}
		return nil, nil
	},
	"socketSend": func(s *step, a engine.Args) (any, error) {
		m := messageOf(a.Any(1))
		if last := s.sent.last; last != nil && last.binary == m.binary &&
			bytes.Equal(last.data, m.data) {
			return nil, s.send(a.Int(0), last, 0)
		}
		return nil, s.send(a.Int(0), m, len(m.data))
	},
	// socketRepeat sends the step's last message again, and reports whether there is one.
	"socketRepeat": func(s *step, a engine.Args) (any, error) {
		if s.sent.last == nil {
			return false, nil
		}
		return true, s.send(a.Int(0), s.sent.last, 0)
	},
}

func messageOf(data any) *message {
	if text, ok := data.(string); ok {
		return &message{data: []byte(text)}
	}
	b, _ := data.([]byte)
	return &message{binary: true, data: b}
}

func (m *message) check() error {
	if len(m.data) > maxSocketMessage {
		return engine.Throw("RangeError", "cannot send a WebSocket message of %d bytes: "+
			"the limit is %d MiB; split it", len(m.data), maxSocketMessage>>20)
	}
	return nil
}

// actionSize is the approximate memory size of a message in a queue, without its data.
const actionSize = 48

// send sends m to a link. size is what m adds to the bytes of the step.
func (s *step) send(number int, m *message, size int) error {
	if err := m.check(); err != nil {
		return err
	}
	if s.sent.bytes+size > maxSocketStep {
		return engine.Throw("RangeError", "cannot send more than %d MiB to WebSockets at once; "+
			"await a timer in between", maxSocketStep>>20)
	}
	if size > 0 { // a broadcast must not end half way
		if err := s.sent.charge(s.in.iso.rt.budget, size); err != nil {
			return err
		}
	}
	s.sent.last, s.sent.bytes = m, s.sent.bytes+size+actionSize
	if l := s.in.links[number]; l != nil {
		l.send(s, m)
	}
	return nil
}

// addLink gives l a number. Only a step may call it, or the event of an object that has the turn.
func (in *instance) addLink(l link) int {
	if in.links == nil {
		in.links = map[int]link{}
	}
	number := int(in.iso.numbers.Add(1))
	in.links[number] = l
	return number
}

var pureSocketFuncs = map[string]engine.Func{
	"checkMessage": func(a engine.Args) (any, error) { return nil, messageOf(a.Any(0)).check() },
	"encodeAttachment": func(a engine.Args) (any, error) {
		b, err := value.Encode(a.Any(0))
		if len(b) > maxAttachment {
			return nil, engine.Throw("Error", "A WebSocket 'attachment' cannot be larger than %d "+
				"bytes.'attachment' was %d bytes.", maxAttachment, len(b))
		}
		return b, err
	},
	"decodeAttachment": func(a engine.Args) (any, error) { return value.Decode(a.Bytes(0)) },
}
