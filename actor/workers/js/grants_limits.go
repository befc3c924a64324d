package js

import (
	"context"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// This file bounds what the node spends on loaded code. For other code the heap's limit does most
// of that, because JavaScript keeps something for all that Go keeps. Loaded code need not.

// heldOperation is the charge for an operation in progress.
type heldOperation struct {
	bytes            int
	socket           direction
	outlivesInstance bool
}

// direction is one direction of an inlet, in which only one operation may be in progress.
type direction struct {
	inlet  int
	sends  bool
	exists bool
}

// operationCost is about the memory of an operation without its arguments. Most is a stack.
const operationCost = 8 << 10

var (
	errSubRequests = engine.Throw("Error", "Too many subrequests.")
	errGuestBusy   = engine.Throw("RangeError", "cannot begin the operation: the calls, requests "+
		"and bodies that the loaded Worker has in progress take too much memory; wait for some of "+
		"them first, or use streams")
)

// beginOperation charges an operation until it completes.
func (c *guestCall) beginOperation() error {
	in, guest, number := c.step.in, c.guest, c.args.Int(0)
	if c.rule.isSubRequest && c.iso.version.loaded != nil {
		usage := c.step.findUsage()
		usage.sent++
		if limit := c.step.findLimits().SubRequests; limit != 0 && usage.sent > limit {
			return errSubRequests
		}
	}

	op := heldOperation{operationCost + c.weight + measureTree([]any(c.args)), c.socket,
		c.rule.outlivesInstance}
	in.mu.Lock()
	defer in.mu.Unlock()
	if _, ok := guest.operations[number]; ok || guest.busy[op.socket] {
		return c.invalid()
	} else if in.life.Err() != nil { // abandonOperationsLocked may have run
		return errOrphaned
	} else if !c.take(op.bytes) {
		return errGuestBusy
	}

	if guest.operations == nil {
		guest.operations, guest.busy = map[int]heldOperation{}, map[direction]bool{}
	}
	guest.operations[number] = op
	if op.socket.exists {
		guest.busy[op.socket] = true
	}
	return nil
}

func (c *guestCall) cancelOperation() {
	in := c.step.in
	in.mu.Lock()
	defer in.mu.Unlock()
	c.guest.endOperationLocked(c.args.Int(0))
}

// endOperationLocked may be repeated, and g may be nil.
func (g *guest) endOperationLocked(number int) {
	if g == nil {
		return
	}
	if op, ok := g.operations[number]; ok {
		g.gate.release(op.bytes)
		delete(g.operations, number)
		delete(g.busy, op.socket)
	}
}

// abandonOperationsLocked follows the end of an instance, after which most never complete. Calls
// stay charged, or short requests to its own entrypoints could leave any number of them behind.
func (g *guest) abandonOperationsLocked() {
	for number, op := range g.operations {
		if !op.outlivesInstance {
			g.endOperationLocked(number)
		}
	}
}

// take charges n bytes for data in flight, if they fit. It is safe for concurrent use.
//
// One loaded Worker has a quarter of an isolate, so that its calls fit into the heap of the Worker
// that receives them. All together have a quarter of the budget, and beyond that a little each.
func (g *gate) take(n int) bool {
	rt := g.iso.rt
	own, all := int(g.held.Add(int64(n))), int(rt.guestBytes.Add(int64(n)))
	fits := own <= budget.Small ||
		own <= min(rt.cfg.Memory/4, rt.budget.Limit()/8) && all <= rt.budget.Limit()/4
	if !fits {
		g.release(n)
	}
	return fits
}

func (g *gate) release(n int) {
	g.held.Add(-int64(n))
	g.iso.rt.guestBytes.Add(-int64(n))
}

// gather reads a whole body ahead, and charges it as it grows, until it closes. g may be nil.
func (g *gate) gather(l *inlet) error {
	if g == nil {
		return nil
	}
	for total, more := 0, heldBody; ; more = max(more, total/4) {
		if !g.take(more) {
			return errGuestBusy
		}
		taken := more
		l.onClose(func() { g.release(taken) })
		if total += more; l.ReadAhead(context.Background(), int64(total)) != nil {
			return nil // the body has ended, and readWhole reports how
		}
	}
}

// The approximate memory of what count finds.
const (
	callbackCost = 256      // also of a timer, a promise of waitUntil or a sending
	outwardCost  = 2 << 10  // of what waits for the output gate, and then gets a goroutine
	streamCost   = 8 << 10  // of an inlet, a pipe or a socket, without its data
	instanceCost = 32 << 10 // of a request or a facet
)

// countSometimes follows each step and each call, whose arguments have so many bytes. It returns
// engine.ErrMemory if the node holds more than half an isolate for the code, besides what take
// charges. Counting takes time, so the more it finds, the longer it pauses.
func (g *gate) countSometimes(bytes int) error {
	if g.untilCount -= 1 + bytes/streamCost; g.untilCount > 0 {
		return nil
	}
	found := g.count()
	if found > g.iso.rt.cfg.Memory/2 {
		return engine.ErrMemory
	}
	g.untilCount = 64 + min(found/(16*callbackCost), 1024)
	return nil
}

// count estimates the bytes of all that the code can pile up without an operation.
func (g *gate) count() (bytes int) {
	iso := g.iso
	iso.owners.mu.Lock()
	instances := slices.Collect(maps.Values(iso.owners.all))
	iso.owners.mu.Unlock()
	for _, in := range instances {
		bytes += countInstance(in)
	}

	if s := iso.step; s != nil {
		bytes += len(s.sc.event.outward) * outwardCost
	}
	for _, v := range iso.inlets.Range {
		bytes += streamCost
		if l := v.(*inlet); l.isOpen.Load() {
			bytes += len(l.whole) + l.pinned + l.socket.countBacklog()
		}
	}
	for _, v := range iso.pipes.Range {
		bytes += streamCost + v.(*pipe).account.Held()
	}
	return bytes
}

func countInstance(in *instance) (bytes int) {
	in.mu.Lock()
	entries := in.loop.Pending() + len(in.work.open)
	for range in.loop.Callbacks {
		entries++
	}
	in.mu.Unlock()

	if in.guest == nil { // its first step has not begun
		return 0
	}
	if in.guest.isOwn {
		bytes = instanceCost
	}
	if t := in.facets.Load(); t != nil {
		t.tree.mu.Lock()
		for _, f := range t.byKey {
			bytes += f.charge
		}
		bytes += len(t.active) * instanceCost
		t.tree.mu.Unlock()
	}
	if in.request != nil { // only steps change its links
		for _, l := range in.links {
			bytes += streamCost + countLinkBacklog(l)
		}
	}
	return bytes + (entries+2*len(in.guest.sendings))*callbackCost
}

// countBacklog returns the bytes of the messages that wait in both directions. c may be nil.
func (c *clientSocket) countBacklog() (bytes int) {
	if c == nil {
		return 0
	}
	if conn, ok := c.conn.(*endConn); ok {
		bytes = conn.queue.account.Held()
	}
	return bytes + c.unsent.Held() + c.received.Held()
}

func countLinkBacklog(l link) int {
	switch l := l.(type) {
	case *localLink:
		return l.queue.account.Held() + l.early.Held()
	case *remoteLink:
		return l.queue.account.Held() + l.out.account.Held()
	}
	return 0
}
