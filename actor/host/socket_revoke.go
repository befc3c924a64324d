package host

import (
	"bytes"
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

// revocation says why an object's sockets close although neither side has asked for it.
//
// Sockets must not outlive their object's data. Otherwise the member of a deleted room would read
// the next room of that name, and a client of a rewound one would get two different entries 2. The
// batch that removes the data removes the record of the sockets, so no later owner takes them back.
type revocation struct {
	code   uint16
	reason string
}

var (
	objectExpired  = revocation{1000, "the object has expired"}
	objectDeleted  = revocation{1000, "the object was deleted"}
	objectReplaced = revocation{1012, "the object's data was replaced"}
)

// expireSockets closes the sockets of an object whose deletion is applied. So the closes have
// passed the output gate, and so has all that the object has sent before.
func (s *ownedShard) expireSockets(id actor.ID) {
	s.mu.Lock()
	s.revokeSockets(id, objectExpired)
	s.mu.Unlock()
	s.dropEmptySockets(id)
}

// revokeSockets returns the object's entry, if it has one. Call it with the lock held.
func (s *ownedShard) revokeSockets(id actor.ID, why revocation) *sockets {
	s.revocations++
	o := s.sockets[id]
	if o != nil {
		o.guard = socketGuard{}
		send(o.Revoke(why.code, why.reason))
		o.notify()
	}
	return o
}

func (s *ownedShard) dropEmptySockets(id actor.ID) {
	s.withSockets(id, func(o *sockets) {
		if o.Empty() && len(o.queue) == 0 {
			delete(s.sockets, id)
		}
	})
}

// planRevocation prepares revoke for the chore r, whose batch has the writes. It returns them with
// the removal of the sockets' record, if there is one.
func (r *run) planRevocation(writes []shard.Write) ([]shard.Write, error) {
	b, removal := instanceOf(r.a), socketRecord(r.Object, nil)
	if _, listed, err := b.recall(removal.Key); err != nil || !listed {
		return writes, err
	}
	if err := r.s.needSockets(r.Object); err != nil {
		return nil, b.Fail("reading the record of sockets", err)
	}

	if findWrite(writes, removal.Key) < 0 {
		writes = append(writes, removal)
	}
	return writes, nil
}

// revoke closes the sockets when the batch of the chore r is submitted, because the next event may
// begin before it is applied. Call it with the lock held, and dropEmptySockets after the reply.
func (r *run) revoke(why revocation) {
	// An empty outbox keeps the entry until then. A new entry would come from the old record.
	if r.s.revokeSockets(r.Object, why) != nil {
		r.box.Store(new(outbox))
	}
}

// withoutCloses removes the idempotency keys of closed sockets from the writes of a rewind. They
// would make a revoked socket seem one of the rewound object: see outlived.
func withoutCloses(id actor.ID, writes []shard.Write) []shard.Write {
	prefix := append(shard.MetaKey(id.Class, id.Key, shard.MetaReply), subscription.ClosedKeys...)
	return slices.DeleteFunc(writes,
		func(w shard.Write) bool { return !w.IsRange() && bytes.HasPrefix(w.Key, prefix) })
}

// fewCloses is far below the number of closed sockets at which an object begins to forget their
// idempotency keys.
const fewCloses = actor.IdempotentKeys / 2

// outlived reports whether a closed socket has been revoked. Its close must not run: the
// constructor and the idempotency key would bring the object back.
//
// Nothing may stay to record a deletion, and the close may reach a later owner. But a subscription
// leaves the record of a living object only in the batch of one of its closes, with that close's
// key. So if neither record nor keys know the subscription, the object never had it.
func (e *socketEvent) outlived(r *run, opening bool) (bool, error) {
	held := true
	r.s.withSockets(r.Object, func(o *sockets) { held = o.Holds(e.number, e.n) })
	// An interrupted Accept may have stored something, but not the record. Only if the object can
	// expire is it likelier to be gone.
	if held || opening && !r.usesWork() {
		return false, nil
	}
	b := instanceOf(r.a)
	all := b.recordKey(subscription.ClosedKeys)
	own := b.recordKey(subscription.ClosedKeysOf(e.number))
	keys, err := b.listSubmitted(all, 0, fewCloses)
	isOwn := func(k actor.Entry) bool { return strings.HasPrefix(k.Key, string(own)) }
	return err == nil && len(keys) < fewCloses && !slices.ContainsFunc(keys, isOwn), err
}
