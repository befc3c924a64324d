package actortest

import (
	"fmt"
	"reflect"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/transport"
)

// Most limits are those of the host. These are the ones that a node's client and gateway add.
// TestKitsHaveTheLimitsOfANode in package node/nodetest holds both together.
const (
	maxPayload = transport.MaxCallBody - 256<<10 // bytes of an argument or a result

	callTime    = 30 * time.Second // for an object's call that has no deadline
	openTime    = 10 * time.Second // for Accept
	messageTime = time.Minute      // for every other event of a socket
)

// WebSocket close codes; see RFC 6455 and the IANA registry.
const (
	codeLost     = 1006
	codeNotUTF8  = 1007
	codeTooLarge = 1009
	codeInternal = 1011
	codeRestart  = 1012
	codeLater    = 1013
)

func skim(e codec.Encoding, t reflect.Type, b []byte) error {
	return transport.ValidateFor(t, e == codec.EncodingJSON, b)
}

// check returns the error for a call that a client would not send, or nil.
func (c *call) check() *actor.Error {
	refuse := func(code actor.Code, format string, args ...any) *actor.Error {
		return &actor.Error{Code: code, Outcome: actor.DidNotRun,
			Message: fmt.Sprintf(format, args...)}
	}
	fits := func(s string, most int) bool { return len(s) <= most && utf8.ValidString(s) }
	switch p := c.Caller; {
	case c.Method == "" || !fits(c.Method, transport.MaxMethod):
		return refuse(actor.CodeBadArgument, "method %.40q: want a name of 1 to %d bytes", c.Method,
			transport.MaxMethod)
	case len(c.Arg) > maxPayload:
		return refuse(actor.CodeBadArgument,
			"the argument of %s has %d bytes; at most %d are allowed", c.Method, len(c.Arg),
			maxPayload)
	case len(c.Chain) > transport.MaxChain:
		return refuse(actor.CodeCallCycle, "cannot make call %d of a chain: the limit is %d, "+
			"even if no caller waits for a result; continue from an alarm",
			len(c.Chain), transport.MaxChain)
	case p != nil && !(fits(p.Role, transport.MaxCaller) && fits(p.Name, transport.MaxCaller)):
		return refuse(actor.CodeBadArgument,
			"the caller %.40q %.40q: want a role and a name of at most %d bytes of UTF-8 each",
			p.Role, p.Name, transport.MaxCaller)
	}
	return nil
}

// checkResult returns an error if a result would not reach a client, or if the client would not
// decode it into the variable that into points to.
func checkResult(b []byte, into any) error {
	if len(b) > maxPayload {
		return fmt.Errorf("it has %d bytes; at most %d are allowed", len(b), maxPayload)
	}
	if t := reflect.TypeOf(into); t != nil && t.Kind() == reflect.Pointer {
		return skim(codec.EncodingMsgpack, t.Elem(), b)
	}
	return nil
}

// checkMessage returns why a web port closes a socket that sends m, or nil.
func checkMessage(m actor.Message) *actor.CloseReason {
	switch {
	case max(len(m.Binary), len(m.Text)) > transport.MaxMessage:
		return &actor.CloseReason{Code: codeTooLarge}
	case m.Binary == nil && !utf8.ValidString(m.Text):
		return &actor.CloseReason{Code: codeNotUTF8, Text: "a text message is not UTF-8"}
	}
	return nil
}
