package sim

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
)

// This file simulates WebSockets. With Profile.Sockets, a gateway holds a socket of each object.
// Every event that writes also sends the next number to the socket. The gateway must see each
// number once and in order. One may be missing only if the gateway was told before that something
// may be lost (I21).
//
// The gateway draws from randomness of its own, so that other seeds keep their meaning.

// audience is the gateway's part for one object.
type audience struct {
	w             *world
	group, object int
	g             *subscription.Gateway
	line          *socketLine // the newest connection
	back          bool        // the connection broke: its node may still have parts
	// The newest number that the object has sent, in any of its owners.
	sent  uint64
	got   uint64            // the newest number that has arrived
	said  map[uint64]uint64 // by number: the operation that has sent it
	doubt bool              // numbers may be missing before the next one
	// When the object last sent something; when the gateway last had no owner.
	spoke, left time.Duration
}

// socketLine is a connection between the gateway and a process. Messages keep their order.
type socketLine struct {
	a        *audience
	n        *node
	inc      int
	up, down time.Duration // when the newest message arrives
}

// room is an owner's part for one object.
type room struct {
	subscription.Owner
	queue []*saying // in the order in which the events ended
}

// saying is what an event sends.
type saying struct {
	number uint64
	open   bool // it has passed the output gate
}

const (
	socketNumber = 1 // of each subscription
	lineSilence  = time.Second
)

// holdSockets opens a socket of each object.
func (w *world) holdSockets() {
	w.socketRng = rand.New(rand.NewPCG(w.cfg.Seed, 21))
	for group := 1; group < w.groups; group++ {
		for object := range objects {
			a := &audience{w: w, group: group, object: object, said: map[uint64]uint64{}}
			a.g = subscription.NewGateway("Register", objectID(object).Key, 1, socketNumber)
			a.g.Opened(a.g.Add(), new(subscription.Changed))
			w.audiences = append(w.audiences, a)
			a.later(time.Second, func() { a.connect(nil) })
		}
	}
}

func (w *world) audience(group, object int) *audience {
	if w.audiences == nil || object >= objects { // the last one allows stale replies
		return nil
	}
	return w.audiences[(group-1)*objects+object]
}

// later calls fn after d and a bit.
func (a *audience) later(d time.Duration, fn func()) {
	a.w.after(d+time.Duration(a.w.socketRng.Int64N(int64(5*time.Millisecond))), fn)
}

// connect subscribes at a node: at the last one, if that may still have parts, or at any other.
func (a *audience) connect(last *node) {
	n := a.w.nodes[a.w.socketRng.IntN(len(a.w.nodes))]
	if a.back && last != nil && last.up {
		n = last
	}
	a.back = false
	l := &socketLine{a: a, n: n, inc: n.inc}
	a.line = l
	m := a.g.Subscribe()
	a.w.note("group %d object %d: gateway subscribes at machine %d: %+v", a.group, a.object, n.id,
		*m)
	l.send(func() { l.subscribe(m) })
	a.watch(l)
}

// watch breaks the connection when its process is dead, and sometimes without a reason.
func (a *audience) watch(l *socketLine) {
	a.later(lineSilence/4, func() {
		switch {
		case a.line != l:
		case !l.n.up || l.n.inc != l.inc || a.w.now < a.w.calm && a.w.socketRng.IntN(40) == 0:
			if a.g.On() {
				a.left = a.w.now
			}
			a.g.Broken()
			a.back = true
			a.connect(l.n)
		default:
			a.watch(l)
		}
	})
}

// send lets fn happen in the process, after everything sent before.
func (l *socketLine) send(fn func()) {
	w := l.a.w
	l.up = max(l.up, w.now+time.Duration(w.socketRng.Int64N(int64(20*time.Millisecond)))+1)
	w.after(l.up-w.now, func() { l.n.do(l.inc, fn) })
}

// answer lets frames arrive at the gateway, unless the process dies before they have left.
func (w *world) answerGateway(frames []subscription.Frame) {
	for _, f := range frames {
		to, _ := f.Line.(*socketLine)
		if to == nil {
			continue
		}
		to.down = max(to.down,
			w.now+time.Duration(w.socketRng.Int64N(int64(20*time.Millisecond)))+1)
		w.after(to.down-w.now, func() {
			if to.a.line == to && (to.n.inc == to.inc || w.socketRng.IntN(2) == 0) {
				to.a.read(f)
			}
		})
	}
}

func (l *socketLine) subscribe(m *subscription.Subscribe) {
	a, n := l.a, l.n
	if old := n.rooms[a]; old != nil && old.Repeats(socketNumber, m) {
		a.w.answerGateway(old.Subscribe(socketNumber, m, l))
		return
	}
	r := n.reps[a.group]
	if r == nil || r.own.serve == nil {
		end := &subscription.End{Reason: transport.EndMoved}
		a.w.answerGateway([]subscription.Frame{{To: socketNumber, Line: l, End: end}})
		return
	}
	a.w.answerGateway(r.own.serve.room(a).Subscribe(socketNumber, m, l))
	delete(n.rooms, a)
}

func (a *audience) recordKey() []byte {
	id := objectID(a.object)
	return shard.MetaKey(id.Class, id.Key, shard.MetaSockets)
}

// room returns the owner's part for an object. The object's record always has the gateway. It is
// stored only if it says that the gateway has missed something.
func (s *serving) room(a *audience) *room {
	if s.rooms == nil {
		s.rooms = map[*audience]*room{}
	}
	if s.rooms[a] == nil {
		_, missed := s.r.kv()[string(a.recordKey())]
		listed := []subscription.Listed{{Number: socketNumber, Missed: missed}}
		s.rooms[a] = &room{Owner: *subscription.NewOwner(listed)}
	}
	return s.rooms[a]
}

// speak gives an event that ends well the next number to send.
func (u *running) speak() {
	a := u.s.r.n.w.audience(u.q.group, u.q.object)
	if a == nil || u.denied || len(u.writes) == 0 || u.s.t.IsLost() || u.s.t.Broken(u.ev) != 0 {
		return
	}
	r := u.s.room(a)
	// A real object would wait for the gateway first, for 3 s.
	if _, changed := r.GiveUp(); changed {
		u.writes = append(u.writes, shard.Write{Key: a.recordKey(), Value: []byte{1}})
	}
	a.sent++
	a.said[a.sent] = u.q.op
	a.w.note("group %d object %d: machine %d says %d under token %d", a.group, a.object, u.s.r.n.id,
		a.sent, u.s.token)
	a.spoke = a.w.now
	u.says = &saying{number: a.sent}
	r.queue = append(r.queue, u.says)
}

// spoken is called when the reply of an event leaves.
func (u *running) spoken() {
	if u.says == nil || u.s.rooms == nil {
		return
	}
	a := u.s.r.n.w.audience(u.q.group, u.q.object)
	r := u.s.rooms[a]
	for u.says.open = true; len(r.queue) > 0 && r.queue[0].open; r.queue = r.queue[1:] {
		act := subscription.Action{Kind: transport.SocketBinary, Sockets: []uint64{1},
			Data: binary.BigEndian.AppendUint64(nil, r.queue[0].number)}
		a.w.answerGateway(r.Emit(socketNumber, []subscription.Action{act}))
	}
}

// endRooms ends the subscriptions of a tenure.
func (s *serving) endRooms() {
	for _, a := range s.r.n.w.audiences { // in this order, so that a seed repeats
		if r := s.rooms[a]; r != nil {
			a.w.note("group %d object %d: token %d ends, %d wait", a.group, a.object, s.token,
				len(r.queue))
			a.w.answerGateway(r.End(len(r.queue) == 0, 0))
			if s.r.n.rooms == nil {
				s.r.n.rooms = map[*audience]*room{}
			}
			s.r.n.rooms[a] = r
		}
	}
	s.rooms = nil
}

// read takes what an owner has sent.
func (a *audience) read(f subscription.Frame) {
	a.w.note("group %d object %d: gateway reads part %+v, end %+v", a.group, a.object, f.Part,
		f.End)
	if f.End != nil {
		if a.g.On() {
			a.left = a.w.now
		}
		a.g.End(f.End, socketNumber)
		l := a.line
		a.line = nil
		a.later(20*time.Millisecond, func() {
			if a.line == nil {
				a.connect(l.n)
			}
		})
		return
	}
	do, ok := a.g.Part(f.Part)
	if !ok {
		a.w.fail("I21 sockets", "object %d of group %d: part %d comes too early", a.object, a.group,
			f.Part.Number)
	}
	if f.Part.Number == 0 && a.g.MustResume(1) {
		a.w.stats.Resumed++
		a.g.Resumed(1, new(subscription.Changed))
		a.doubt = true
	}
	for _, d := range do {
		n := binary.BigEndian.Uint64(d.Data)
		if n <= a.got || !a.doubt && a.missing(n) {
			a.w.fail("I21 sockets", "object %d of group %d: the socket gets %d after %d", a.object,
				a.group, n, a.got)
		}
		a.got, a.doubt = n, false
		a.w.stats.Heard++
	}
	l, seen := a.line, a.g.Confirm()
	l.send(func() {
		if r := l.n.reps[a.group]; r != nil && r.own.serve != nil && r.own.serve.rooms[a] != nil {
			r.own.serve.rooms[a].Seen(socketNumber, seen)
		}
	})
}

// missing reports whether a number before n has not arrived, though its event took effect.
func (a *audience) missing(n uint64) bool {
	for m := a.got + 1; m < n; m++ {
		for _, v := range a.w.models[a.group].chains[a.object] {
			if v.Op == a.said[m] {
				return true
			}
		}
	}
	return false
}

// checkSockets checks at the end that every gateway is subscribed and has everything, but for what
// has happened in the last moment.
func (w *world) checkSockets() {
	for _, a := range w.audiences {
		lately := w.now-a.left < serveWithin || w.now-a.spoke < time.Second
		if !lately && (!a.g.On() || !a.doubt && a.missing(a.sent+1)) {
			w.fail("I21 sockets",
				"object %d of group %d: in the end, the gateway is subscribed: %v, and the socket has %d of %d",
				a.object, a.group, a.g.On(), a.got, a.sent)
		}
	}
}
