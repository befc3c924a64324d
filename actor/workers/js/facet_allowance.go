package js

import (
	"log/slog"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// allowance limits what a loaded facet does outside of calls, such as in its timers. As on
// Cloudflare, that work gets what the latest call or WebSocket message has left of the limits.
//
// Only events from outside the loaded Worker renew it, and the facet shares it with all that it
// starts through ctx.facets and ctx.exports. Otherwise the code could renew its own limits.
//
// The isolate's lock guards the fields.
type allowance struct {
	owner *instance // the outermost one of the loaded Worker
	usage *loadedUsage
}

const textAllowanceSpent = "the facet leaves memory, because it has used up limits.cpuMs since " +
	"its last call or WebSocket message; do less in its timers, or raise the limit"

// renewAllowance comes before each step. handler is empty unless the step begins an event.
func (g *guest) renewAllowance(t *queuedStep, handler string) {
	a := g.allowance
	isIncoming := resultOf(handler) != noResult || handler == "socketMessage"
	if !g.takeMessage(&t.callback) && (t.in != a.owner || !isIncoming) {
		return
	}

	if u := t.findFacetUse(); u != nil && isIncoming {
		a.usage = &u.usage
	} else {
		a.usage = new(loadedUsage)
	}
}

// expectMessage notes the operation that reads a client socket, unless the code itself is the
// sender. socket may be nil.
func (g *guest) expectMessage(operation int, socket *clientSocket) {
	if socket == nil {
		return
	}
	if conn, ok := socket.conn.(*endConn); ok && conn.staysWithin(g.gate.iso.version) {
		return
	}

	if g.reads == nil {
		g.reads = map[int]bool{}
	}
	g.reads[operation] = true
}

// takeMessage reports whether a callback brings a message that expectMessage has noted.
func (g *guest) takeMessage(c *callback) bool {
	a := engine.Args(c.args)
	operation, _ := a.Any(1).(int)
	if c.export != "settle" || !g.reads[operation] {
		return false
	}
	delete(g.reads, operation)
	return a.List(3) == nil // a list is a close or a failure
}

// staysWithin reports whether the far end of a socket of loaded code is that code too.
func (c *endConn) staysWithin(v *version) bool {
	_, isFacet := c.end.(*facetSocket)
	return isFacet || c.service == v.Program
}

// findCPUCeiling returns the CPU time beyond which a step breaks its isolate, or 0 if there is
// none. Facets of other objects may share the isolate, and even a light timer uses up an allowance
// in the end. So work outside of calls gets as much again, during which evictSpent ends it.
func (s *step) findCPUCeiling() time.Duration {
	limit := s.findLimits().CPU
	if s.findCallUsage() == nil {
		return 2 * limit
	}
	return limit
}

// evictSpent suspends the facet whose allowance a step has used up, unless a call is in flight. Its
// stubs stay valid, as after any eviction.
func (s *step) evictSpent() {
	in := s.in.guest.allowance.owner
	if in.object == nil || in.life.Err() != nil {
		return
	}
	f := in.object.facet
	f.table.tree.mu.Lock()
	calls, used := f.calls, f.used
	f.table.tree.mu.Unlock()
	if calls > 0 {
		return
	}

	if usage := s.findUsage(); !usage.isReported {
		usage.isReported = true
		s.write(s.findContext(), slog.LevelWarn, textAllowanceSpent)
	}
	go f.suspend(used)
}
