package traffic

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
)

// The events of email. Processes of different releases exchange these names.
const (
	EmailReceived = "received" // a run of the handler
	EmailSent     = "sent"     // a message for the relay
	EmailBounced  = "bounced"  // a bounce of a forward, or one for a signed address
	EmailTaken    = "taken"    // a recipient at the LMTP port, unless its handler has failed
)

// NoteEmail is like NoteRun for an event of email. source tells messages apart.
func (m *Meter) NoteEmail(p *program.Program, event, source, failure string) {
	m.noteOutcome(p, subject{email: event}, source, time.Now(), failure)
}

// NoteRejectedEmail notes that a handler has rejected a message.
//
// Like a status of 4xx, that counts neither way, or spam would hide a handler that fails for all
// other mail. The rejection of a message that has failed before is a success: its retries are over.
func (m *Meter) NoteRejectedEmail(p *program.Program, source string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	s, hash := subject{email: EmailReceived}, hashSource(source)
	hasFailed := func(x period) bool { return slices.Contains(x.sources, hash) }
	if kept := m.outcomes[p]; slices.ContainsFunc(kept[s], hasFailed) {
		kept.open(s, time.Now()).add(time.Now(), "")
	}
}

// NoteLMTP notes the event EmailTaken, which belongs to no Worker. failure says why the message
// was deferred, or is "".
func (m *Meter) NoteLMTP(failure string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.lmtp == nil {
		m.lmtp = periods{}
	}
	now := time.Now()
	m.lmtp.open(subject{email: EmailTaken}, now).add(now, failure)
}
