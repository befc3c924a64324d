package js

import (
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// An object with stubs outlasts keptFor while one of its callers is in use. Otherwise it would give
// a lock to a second holder, or drop a subscriber, after 15 quiet minutes.
//
// A caller reports when it was last used, and not just that it lives. So a request keeps a whole
// chain of objects, but two objects with forgotten stubs of each other do not keep each other.

const (
	useEvery = time.Minute // between two reports of a caller
	// useSlack covers the age of a report, so that an object ends after its caller.
	useSlack = 2 * useEvery
)

// lastUse returns when the instance, or a caller with stubs, has last had an event.
func (in *instance) lastUse() time.Time {
	if u := in.findServiceUse(); u != nil { // its caller keeps it alive
		return u.caller.lastUse()
	}
	if in.object == nil {
		return time.Now()
	}

	in.mu.Lock()
	defer in.mu.Unlock()
	if in.work.callerUsed.After(in.work.used) {
		return in.work.callerUsed
	}
	return in.work.used
}

// noteUse publishes the time of an object's last event for lastUse, which does not have the turn.
func (in *instance) noteUse(at time.Time) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.work.used = at
}

func (in *instance) noteCallerUse(at time.Time) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if at.After(in.work.callerUsed) {
		in.work.callerUsed = at
	}
}

func (in *instance) isKeptByCaller() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.work.hasStubs && time.Since(in.work.callerUsed) < keptFor+useSlack
}

// reportUse sends messageUse every useEvery, for as long as the link has stubs.
func (l *objectLink) reportUse() {
	p := l.party
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended || p.links[l.id] != l {
		return
	}
	l.report.Reset(useEvery)

	age := time.Since(p.in.lastUse())
	if age > keptFor {
		return
	}
	message := []any{messageUse, float64(age.Milliseconds())}
	for r := range l.receipts {
		message = append(message, r.secret)
	}
	l.post(message...)
}

// serveUse takes a messageUse. m is the caller's mailbox, or nil.
func (all *sessions) serveUse(m *mailbox, message engine.Args) {
	millis := min(max(int64(message.Int(1)), 0), keptFor.Milliseconds())
	at := time.Now().Add(-time.Duration(millis) * time.Millisecond)
	for i := 2; i < len(message); i++ {
		if s := all.sendings[message.Text(i)]; s != nil {
			s.party.in.noteCallerUse(at)
		}
	}

	if m == nil {
		return
	}
	for r := range m.receipts {
		r.party.in.noteCallerUse(at)
	}
}
