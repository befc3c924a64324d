package host

import (
	"bytes"
	"context"
	"encoding/binary"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/subscription"
)

// sockets is the owner's state for one object's WebSockets. The shard's lock guards it.
type sockets struct {
	subscription.Owner
	// queue holds the outboxes of events, in the order in which the events ended. Each entry waits
	// for the output gate, and none leaves before those in front of it.
	queue []*outbox
	bytes int           // of the outboxes in queue
	woken chan struct{} // closed when a gateway subscribes or catches up; nil without waiters
	stuck bool          // an event has waited for room in vain: see awaitRoom
	guard socketGuard
}

// outbox buffers an event's socket operations. Until it is sealed, the event's lock guards it, and
// the shard's lock after that.
type outbox struct {
	object *sockets // owns the queue that the outbox is in
	to     []outgoing
	bytes  int
	undo   []func(*sockets)
	sealed bool // it is in the queue; always guarded by the shard's lock
	open   bool // the output gate has let it pass
}

// outgoing holds the actions for the sockets of one subscription.
type outgoing struct {
	number  uint64
	actions []subscription.Action
}

// maxOutbox is how many bytes an event may buffer before it must flush them with Sync.
const maxOutbox = 64 << 20

// gatewayWait is how long a new owner waits for the gateways that held an object's sockets.
const gatewayWait = 3 * time.Second

// socketRecord returns the write of an object's record. The record lists the subscriptions that
// have sockets. Each takes 8 bytes for its number, and one byte that is 1 if the gateway has missed
// messages. The record is not part of the object's storage, so DeleteAll leaves it.
func socketRecord(id actor.ID, list []subscription.Listed) shard.Write {
	w := shard.Write{Key: shard.MetaKey(id.Class, id.Key, shard.MetaSockets),
		Delete: len(list) == 0}
	for _, e := range list {
		missed := byte(0)
		if e.Missed {
			missed = 1
		}
		w.Value = append(binary.LittleEndian.AppendUint64(w.Value, e.Number), missed)
	}
	return w
}

func parseSocketRecord(b []byte) (list []subscription.Listed) {
	for ; len(b) >= 9; b = b[9:] {
		list = append(list, subscription.Listed{Number: binary.LittleEndian.Uint64(b),
			Missed: b[8] != 0})
	}
	return list
}

// needSockets loads an object's entry in s.sockets from its record. An existing entry is newer than
// the record.
func (s *ownedShard) needSockets(id actor.ID) error {
	s.mu.Lock()
	have, revocations := s.sockets[id] != nil, s.revocations
	s.mu.Unlock()
	if have {
		return nil
	}
	raw, _, err := s.lease.Get(shard.MetaKey(id.Class, id.Key, shard.MetaSockets))
	if err != nil {
		return err
	}
	s.mu.Lock()
	if raw != nil && s.revocations != revocations { // the record may be gone by now
		s.mu.Unlock()
		return s.needSockets(id)
	}
	defer s.mu.Unlock()
	if s.sockets[id] == nil && !s.t.IsLost() {
		if s.sockets == nil {
			s.sockets = map[actor.ID]*sockets{}
		}
		s.sockets[id] = &sockets{Owner: *subscription.NewOwner(parseSocketRecord(raw))}
	}
	return nil
}

// withSockets calls fn with the entry of an object, if there is one.
func (s *ownedShard) withSockets(id actor.ID, fn func(*sockets)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o := s.sockets[id]; o != nil {
		fn(o)
	}
}

func (s *ownedShard) subscribed(id actor.ID, number uint64) (ok bool) {
	s.withSockets(id, func(o *sockets) { ok = o.Subscribed(number) })
	return ok
}

func (s *ownedShard) knowsSocket(id actor.ID, number, n, stream uint64) (ok bool) {
	s.withSockets(id, func(o *sockets) { ok = o.Knows(number, n) && o.OnStream(number, stream) })
	return ok
}

func (s *ownedShard) openSocket(id actor.ID, number, n uint64) subscription.Opening {
	answer := subscription.OpenMissing
	s.withSockets(id, func(o *sockets) { answer = o.Open(number, n) })
	return answer
}

func (s *ownedShard) closeSocket(id actor.ID, number, n uint64) {
	s.withSockets(id, func(o *sockets) { o.Close(number, n) })
}

// socketRef implements hosting.SocketBackend.
type socketRef struct {
	b         *instance
	number, n uint64
	last      *subscription.State // final state of a closed socket
	drains    bool                // its client reads until Close; guarded by the shard's lock
}

func (k *socketRef) ID() string { return subscription.SocketID(k.number, k.n) }

func (k *socketRef) state() (st subscription.State) {
	if k.last != nil {
		return *k.last
	}
	k.b.s.withSockets(k.b.id(), func(o *sockets) { st, _ = o.Socket(k.number, k.n) })
	return st
}

// changed returns the state if it is newer than before, and whether the object has closed the
// socket.
func (k *socketRef) changed(before uint64) (c subscription.Changed) {
	if st := k.state(); st.Version > before {
		c = subscription.Changed{Version: st.Version, Tags: st.Tags, Attachment: st.Attachment}
	}
	k.b.s.withSockets(k.b.id(), func(o *sockets) { c.Dismissed = o.Hidden(k.number, k.n) })
	return c
}

// State implements hosting.SocketBackend.
func (k *socketRef) State() ([]string, []byte) {
	st := k.state()
	return st.Tags, st.Attachment
}

// Storage implements hosting.SocketBackend.
func (k *socketRef) Storage() *actor.Storage { return k.b.state.Storage() }

// Answered implements seam.Socket.
func (k *socketRef) Answered() (at int64) {
	k.b.s.withSockets(k.b.id(), func(o *sockets) { at = o.Answered(k.number, k.n) })
	return at
}

// Keep implements hosting.SocketBackend.
func (k *socketRef) Keep(ctx context.Context, tags []string, attachment []byte) error {
	full := false
	err := k.b.toSockets(ctx, func(o *sockets, box *outbox) {
		if full = !o.HasRoom(k.number, k.n, tags, attachment); full {
			return
		}
		was, do, ok := o.Keep(k.number, k.n, tags, attachment)
		if ok {
			box.add(k.number, do...)
			box.undo = append(box.undo, func(o *sockets) { o.TakeBack(k.number, was) })
		}
	})
	if err == nil && full {
		err = k.b.overloaded("the tags and attachments of the object's sockets have reached the " +
			"limit of 32 MiB; store less with each socket, or use more objects")
	}
	return err
}

func messageAction(m actor.Message) subscription.Action {
	if m.Binary != nil {
		return subscription.Action{Kind: subscription.SendBinary,
			Data: append([]byte(nil), m.Binary...)}
	}
	return subscription.Action{Kind: subscription.SendText, Data: []byte(m.Text)}
}

// Send implements hosting.SocketBackend.
func (k *socketRef) Send(ctx context.Context, m actor.Message) error {
	a := messageAction(m)
	a.Sockets = []uint64{k.n}
	return k.b.toSockets(ctx, func(o *sockets, box *outbox) {
		if _, open := o.Socket(k.number, k.n); open {
			box.add(k.number, a)
		}
	})
}

// Share is Send for actor/workers/js, which sends one message to many sockets in a loop. Sockets
// that get the same data one after the other share it, as in Broadcast. The caller must not change
// data.
func (k *socketRef) Share(ctx context.Context, binary bool, data []byte) error {
	a := subscription.Action{Kind: subscription.SendText, Data: data}
	if binary {
		a.Kind = subscription.SendBinary
	}
	return k.b.toSockets(ctx, func(o *sockets, box *outbox) {
		if _, open := o.Socket(k.number, k.n); (open || k.drains) && !box.join(k.number, k.n, &a) {
			a.Sockets = []uint64{k.n}
			box.add(k.number, a)
		}
	})
}

// Close implements hosting.SocketBackend.
func (k *socketRef) Close(ctx context.Context, code int, text string) error {
	a := subscription.Action{Kind: subscription.CloseSocket, Sockets: []uint64{k.n},
		Code: uint16(code), Data: []byte(text)}
	return k.b.toSockets(ctx, func(o *sockets, box *outbox) {
		if k.drains {
			k.drains = false
			box.add(k.number, a)
		} else if o.Hide(k.number, k.n, true) {
			box.add(k.number, a)
			box.undo = append(box.undo, func(o *sockets) { o.Hide(k.number, k.n, false) })
		}
	})
}

func (x *outbox) add(number uint64, do ...subscription.Action) {
	for i := range do {
		x.bytes += subscription.Size(&do[i])
	}
	for i := range x.to {
		if x.to[i].number == number {
			x.to[i].actions = append(x.to[i].actions, do...)
			return
		}
	}
	x.to = append(x.to, outgoing{number, do})
}

// join adds a socket to the last action for its subscription, if that does the same as a.
func (x *outbox) join(number, n uint64, a *subscription.Action) bool {
	for _, to := range x.to {
		if to.number != number || len(to.actions) == 0 {
			continue
		}
		last := &to.actions[len(to.actions)-1]
		if last.Kind != a.Kind || len(last.Sockets) >= subscription.MaxSockets ||
			last.Sockets[len(last.Sockets)-1] == n || !bytes.Equal(last.Data, a.Data) {
			return false
		}
		last.Sockets = append(last.Sockets, n)
		x.bytes += 8
		return true
	}
	return false
}

func (b *instance) overloaded(why string) error {
	return &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.Ran, Overloaded: true,
		Remote: true, Object: b.id(), Message: why}
}

// toSockets calls do with the object's sockets and the outbox of the event of ctx.
func (b *instance) toSockets(ctx context.Context, do func(*sockets, *outbox)) error {
	r, err := b.enter(ctx)
	if err != nil {
		return err
	}
	if err := b.s.needSockets(b.id()); err != nil {
		return b.Fail("reading the record of sockets", err)
	}
	if r.box.Load() == nil {
		b.s.awaitRoom(ctx, r)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.over {
		return b.ended()
	}
	box := r.box.Load()
	if box == nil {
		box = new(outbox)
	}
	if box.bytes > maxOutbox {
		return b.overloaded("cannot send more than 64 MiB to sockets at once; call Storage.Sync " +
			"in between")
	}
	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	if o := b.s.sockets[b.id()]; o != nil {
		do(o, box)
		r.box.Store(box)
	}
	return nil
}

// Sockets implements hosting.Runtime.
func (b *instance) Sockets(ctx context.Context, tag string) (list []*actor.Socket, _ error) {
	if err := b.awaitGateways(ctx); err != nil {
		return nil, err
	}
	b.s.withSockets(b.id(), func(o *sockets) {
		o.Each(tag, func(number uint64, st *subscription.State) {
			list = append(list, hosting.NewSocket(&socketRef{b: b, number: number, n: st.Socket}))
		})
	})
	return list, nil
}

// Broadcast implements hosting.Runtime. The sockets of a gateway share one copy of the message.
func (b *instance) Broadcast(ctx context.Context, tag string, m actor.Message) error {
	if err := b.awaitGateways(ctx); err != nil {
		return err
	}
	a := messageAction(m)
	return b.toSockets(ctx, func(o *sockets, box *outbox) {
		last := uint64(0)
		o.Each(tag, func(number uint64, st *subscription.State) {
			if number != last && a.Sockets != nil {
				box.add(last, a)
				a.Sockets = nil
			}
			last, a.Sockets = number, append(a.Sockets, st.Socket)
		})
		if a.Sockets != nil {
			box.add(last, a)
		}
	})
}

// awaitGateways waits for subscriptions from the gateways that held the object's sockets under its
// previous owner. A gateway that takes longer than gatewayWait counts as gone.
func (b *instance) awaitGateways(ctx context.Context) error {
	r, err := b.enter(ctx)
	if err != nil {
		return err
	}
	absent, err := b.absentGateways(ctx, r)
	if absent {
		b.giveUp(r)
	}
	return err
}

// absentGateways does the waiting of awaitGateways, and reports whether a gateway has not come.
func (b *instance) absentGateways(ctx context.Context, r *run) (bool, error) {
	s := b.s
	if err := s.needSockets(b.id()); err != nil {
		return false, b.Fail("reading the record of sockets", err)
	}
	for {
		var woken chan struct{}
		absent := false
		left := gatewayWait - (s.h.clock() - s.opened)
		s.withSockets(b.id(), func(o *sockets) {
			if absent = o.Awaits(); absent && left > 0 {
				woken = o.await()
			}
		})
		if woken == nil {
			return absent, nil
		}
		r.waits()
		t := time.NewTimer(left)
		select {
		case <-woken:
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			e := waited(b.id(), context.Cause(ctx), actor.Ran,
				"waiting for the gateways that have sockets of the object")
			e.Remote = true
			return false, e
		}
		t.Stop()
	}
}

// giveUp records that the event continues without the absent gateways.
func (b *instance) giveUp(r *run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b.s.withSockets(b.id(), func(o *sockets) {
		if record, changed := o.GiveUp(); changed && !r.over {
			r.pending.Add(socketRecord(b.id(), record))
			r.pending.Gates = true
		}
	})
}

// await returns the channel that the next notify closes.
func (o *sockets) await() chan struct{} {
	if o.woken == nil {
		o.woken = make(chan struct{})
	}
	return o.woken
}

func (o *sockets) notify() {
	if o.woken != nil {
		close(o.woken)
		o.woken = nil
	}
}

// seal queues r's outbox. Call it with the shard's lock held.
func (s *ownedShard) seal(r *run) *outbox {
	box := r.box.Load()
	if o := s.sockets[r.Object]; o != nil && !box.sealed {
		box.object, box.sealed, box.undo = o, true, nil
		o.queue = append(o.queue, box)
		o.bytes += box.bytes
	}
	return box
}

// endSockets is called with the lock held when the code of r has ended, before the Tenure decides
// about its reply. The outbox of r leaves with the reply. If r has no reply, endSockets returns the
// outbox, which must pass the output gate by itself. If r was reset or has lost its token, nothing
// leaves.
func (s *ownedShard) endSockets(r *run, e ending) *outbox {
	box := r.box.Load()
	if box == nil {
		return nil
	}
	if e == returned && s.t.Broken(&r.Event) == 0 {
		s.seal(r)
		if _, unheard := r.kind.(task); unheard {
			return box
		}
		return nil
	}
	if o := s.sockets[r.Object]; o != nil {
		for i := len(box.undo) - 1; i >= 0; i-- {
			box.undo[i](o)
		}
	}
	return nil
}

// passed is called with the lock held for each action that passes the output gate. Parts are
// numbered in the order in which their events ended. Otherwise a gateway could see a later message
// first.
func (s *ownedShard) passed(a *tenure.Action) {
	box, _ := a.Waiter.(*outbox)
	if a.Kind == tenure.ActRespond {
		box = a.Event.Data.(*run).box.Load()
	}
	if box == nil || !box.sealed || a.Why != 0 {
		return // not sealed: a reset has answered the event, whose code is still running
	}
	box.open = true
	box.object.emitOpen()
}

// emitOpen sends the outboxes at the front of the queue that may leave.
func (o *sockets) emitOpen() {
	for len(o.queue) > 0 && o.queue[0].open {
		for _, to := range o.queue[0].to {
			send(o.Emit(to.number, to.actions))
		}
		o.bytes -= o.queue[0].bytes
		o.queue[0] = nil
		o.queue = o.queue[1:]
		o.notify()
	}
}

// closeSockets ends all subscriptions, because the token is over. Call it with the lock held. If an
// outbox of an object has not passed the output gate, it never will, and its gateways are told that
// messages are lost.
func (s *ownedShard) closeSockets() {
	for id, o := range s.sockets {
		o.endGuard()
		send(o.End(len(o.queue) == 0, 0))
		o.notify()
		s.h.gateways.keep(id, &o.Owner)
	}
	s.sockets = nil
}
