package host

import "github.com/ringfence/ringfence/actor/internal/seam"

// An activation that ends with unfinished work can no longer close its sockets in an event, so the
// host does that for it. Only classes in JavaScript ask for this. Those in Go have Resumed.

// socketGuard says whether the end of an activation closes the sockets of its object.
type socketGuard struct {
	b      *instance
	closes func(reset bool) bool
}

// GuardSockets lets closes decide whether the object's sockets close when the activation or its
// token ends. It is called under the shard's lock. The guard is forgotten with the object's last
// socket, so call GuardSockets for each new one.
func (b *instance) GuardSockets(closes func(reset bool) bool) {
	b.s.withSockets(b.id(), func(o *sockets) {
		if !b.act.IsGone() {
			o.guard = socketGuard{b, closes}
		}
	})
}

// DismissSockets closes the object's sockets, unless the activation has ended. It needs no event.
func (b *instance) DismissSockets() {
	b.s.withSockets(b.id(), func(o *sockets) {
		if !b.act.IsGone() {
			o.dismiss()
		}
	})
}

// endGuard asks the guard, once. Call it with the shard's lock held.
func (o *sockets) endGuard() {
	g := o.guard
	o.guard = (socketGuard{})
	if g.b != nil && g.closes(g.b.broken.Load() != nil) {
		o.dismiss()
	}
}

// dismiss closes the sockets behind all that waits at the output gate. The close itself depends on
// no write, so it does not wait for the gate.
func (o *sockets) dismiss() {
	box := &outbox{object: o, sealed: true, open: true}
	o.Dismiss(seam.ResetCode, seam.ResetReason, box.add)
	o.queue = append(o.queue, box)
	o.bytes += box.bytes
	o.emitOpen()
}
