package client

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client/inner"
)

// localSender sends calls to inner.Options.Local.
type localSender struct{ local inner.Local }

// send implements sender. The node may call done before Call returns, while the ref's lock is held.
// Then send returns the answer itself, because ref.answered would deadlock.
func (s localSender) send(c *call) (answer, bool) {
	const returned, answered = 1, 2
	var state atomic.Uint32
	var a answer
	w := c.wire(time.Until(c.deadline))
	if w.Encoding == transport.EncodingJSON {
		// This is the caller's own slice, and the node may read it after the caller has given up.
		w.Arg = bytes.Clone(w.Arg)
	}
	s.local.Call(w, func(r transport.Reply) {
		ans := classify(&reply{r})
		a = ans
		if state.Swap(answered) == returned {
			c.ref.answered(c, ans)
		}
	})
	if state.Swap(returned) == answered {
		return a, false
	}
	return answer{}, true
}

func (s localSender) withdraw(*call) bool { return false }
func (s localSender) usable() bool        { return true }

// notUnderstood makes the reply for a frame that the node could not read. The call did not run, and
// sending it again would not help.
func notUnderstood(text string) *reply {
	return &reply{transport.Reply{Code: uint16(actor.CodeInternal), Outcome: uint8(actor.DidNotRun),
		Message: "the node cannot decode the call: " + text}}
}
