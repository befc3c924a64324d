package js

import (
	"net"
	"net/http"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/ai"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// newAITransport ignores --fetch-allow: the operator has named the server, and code cannot choose
// another address. So a model on this machine needs no hole for fetch.
func newAITransport(server *program.AIServer, b *budget.Budget) *ai.Transport {
	t := &ai.Transport{Server: server}
	if server != nil {
		next := newTransport(nil, b)
		next.dial, t.Next = (&net.Dialer{Timeout: pingTime}).DialContext, next
	}
	return t
}

// HasAI reports whether env.AI has a server.
func (rt *Runtime) HasAI() bool { return rt.cfg.AI != nil }

// fetchAI is fetch for a run of env.AI.
func (s *step) fetchAI(a engine.Args) (any, error) {
	if offline := s.in.iso.rt.cfg.Offline; offline != nil {
		offline.NoteRequest()
	}
	var t http.RoundTripper = s.in.iso.rt.ai
	if parent := s.findLabel().readTrace(); parent != nil {
		t = &tracedTrip{iso: s.in.iso, parent: parent, next: t}
	}
	return s.fetchOver(t, a)
}
