package js

import (
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

// sourceBytes of a message reach its Message-ID, or at least the queue ID in its first Received.
const sourceBytes = 4 << 10

// noteReceived notes the end of a handler for doctor, unless the system has made it fail. It
// returns the failure, as an *email.HandlerError if that was noted.
func (rt *Runtime) noteReceived(p *program.Program, m *email.Incoming, out program.Outcome) error {
	switch {
	case out.IsTransient || out.IsCrowded:
	case out.Failure != nil:
		failure := addressWord.ReplaceAllString(out.Failure.Error(), "ADDRESS")
		rt.traffic.NoteEmail(p, traffic.EmailReceived, emailSource(m), failure)
		return &email.HandlerError{Err: out.Failure}
	case out.Rejection != nil:
		rt.traffic.NoteRejectedEmail(p, emailSource(m))
	default:
		rt.traffic.NoteEmail(p, traffic.EmailReceived, "", "")
	}
	return out.Failure
}

// emailSource returns a text that stays the same when the mail server repeats a message.
func emailSource(m *email.Incoming) string {
	start := make([]byte, min(m.Size, sourceBytes))
	n, _ := m.Raw.ReadAt(start, 0) // a shorter text only makes messages look alike
	return m.To + " " + string(start[:n])
}
