package host

import (
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/subscription"
)

// gatherSockets comes before the deletion of an expired object. After a hand-over it waits for the
// gateways: one that comes after the deletion closes its sockets with 1012 instead of 1000.
func (r *run) gatherSockets() error {
	b := instanceOf(r.a)
	_, listed, err := b.recall(shard.MetaKey(r.Object.Class, r.Object.Key, shard.MetaSockets))
	if err != nil || !listed {
		return err
	}
	_, err = b.absentGateways(r, r)
	return err
}

// expireSockets closes the sockets of an object whose deletion is applied. So the closes have
// passed the output gate, and so has all that the object has sent before.
func (s *ownedShard) expireSockets(id actor.ID) {
	s.withSockets(id, func(o *sockets) {
		send(o.Expire())
		o.notify()
		if o.Empty() && len(o.queue) == 0 {
			delete(s.sockets, id)
		}
	})
}

// fewCloses is far below the number of closed sockets at which an object begins to forget their
// idempotency keys.
const fewCloses = actor.IdempotentKeys / 2

// outlived reports whether a closed socket belongs to an object that has expired since. Its close
// must not run: the constructor and the idempotency key would bring the object back.
//
// Nothing may stay to record the expiry, and the close may reach a later owner. But a subscription
// leaves the record of a living object only in the batch of one of its closes, with that close's
// key. So if neither record nor keys know the subscription, the object never had it.
func (e *socketEvent) outlived(r *run) (bool, error) {
	held := true
	r.s.withSockets(r.Object, func(o *sockets) { held = o.Holds(e.number, e.n) })
	if held || !r.usesWork() {
		return false, nil
	}
	b := instanceOf(r.a)
	all := b.recordKey(subscription.ClosedKeys)
	own := b.recordKey(subscription.ClosedKeysOf(e.number))
	keys, err := b.listSubmitted(all, 0, fewCloses)
	isOwn := func(k actor.Entry) bool { return strings.HasPrefix(k.Key, string(own)) }
	return err == nil && len(keys) < fewCloses && !slices.ContainsFunc(keys, isOwn), err
}
