package subscription

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// The messages, whose wire form is in package transport.
type (
	Subscribe = transport.Subscribe
	State     = transport.SocketState
	Seen      = transport.Seen
	Part      = transport.Part
	Action    = transport.SocketAction
	End       = transport.End
)

// InProcess is the process ID of a gateway that runs inside the owner's process, as in tests of
// classes. Such a gateway never counts as silent.
const InProcess = 1

// Kinds of actions, and a reason for an End.
const (
	SendText    = transport.SocketText
	SendBinary  = transport.SocketBinary
	CloseSocket = transport.SocketClose

	Refused = transport.EndRefused
)

// Limits of one object.
const (
	MaxSockets = transport.MaxSockets
	MaxState   = 32 << 20 // bytes of tags and attachments of all its sockets
	// MaxUnseen is how many bytes of parts an owner keeps for a gateway that does not confirm them.
	// Beyond it they are lost, and the gateway must subscribe again.
	MaxUnseen = 64 << 20

	// maxPart is the size at which Emit starts a new part. It keeps parts well below the limits of
	// package transport, however much an event sends. And a gateway on a slow link hears from the
	// node before it takes it for dead.
	maxPart = 256 << 10
)

// Frame is a message from the owner on one subscription: a Part or an End.
type Frame struct {
	To   uint64 // number of the subscription
	Line any    // the line that was passed to Subscribe
	Part *Part
	End  *End
}

// Owner is the owner's side of all subscriptions to one object, under one token.
type Owner struct {
	subs  []*sub // sorted by number
	count int    // number of sockets
	bytes int    // size of their state
	ended *End   // nil until End
}

// sub is one subscription. gateway is 0 until the gateway has subscribed under this token. Before
// that, the subscription is known only from the object's record.
type sub struct {
	number, gateway, try uint64
	line                 any
	stored               bool // the object's record has its number
	missed               bool // the object has acted without waiting for the gateway
	noted                bool // the record has Missed set
	// The gateway was silent, and the object is told that its sockets are closed.
	gone    bool
	stream  uint64 // the Try with which it began
	lost    bool   // parts before the stream may be lost
	next    uint64
	unseen  []*Part // unconfirmed parts; the last one has the number next
	bytes   int
	sockets []*socket // sorted by number
}

type socket struct {
	State
	opening bool   // its Accept has not ended
	hidden  bool   // the object has closed it
	part    uint64 // number of the part that told the gateway it is accepted; 0 before that
}

// Listed is an entry of the object's record: a subscription that has sockets.
type Listed struct {
	Number uint64
	// Missed means that the object stopped waiting for the gateway. If the gateway subscribes
	// later, its sockets may have missed messages. The flag is stored, because the owner may have
	// changed again by then.
	Missed bool
}

// NewOwner returns the state at the beginning of a tenure. stored is the object's record.
func NewOwner(stored []Listed) *Owner {
	o := new(Owner)
	for _, e := range stored {
		s := o.add(e.Number)
		s.stored, s.missed, s.noted = true, e.Missed, e.Missed
	}
	return o
}

func (o *Owner) search(number uint64) (int, bool) {
	return slices.BinarySearchFunc(o.subs, number,
		func(s *sub, n uint64) int { return cmp.Compare(s.number, n) })
}

func (o *Owner) find(number uint64) *sub {
	if i, ok := o.search(number); ok {
		return o.subs[i]
	}
	return nil
}

func (o *Owner) add(number uint64) *sub {
	i, ok := o.search(number)
	if !ok {
		o.subs = slices.Insert(o.subs, i, &sub{number: number})
	}
	return o.subs[i]
}

func (o *Owner) remove(number uint64) {
	if i, ok := o.search(number); ok {
		o.clear(o.subs[i])
		o.subs = slices.Delete(o.subs, i, i+1)
	}
}

func (o *Owner) clear(s *sub) {
	for len(s.sockets) > 0 {
		o.drop(s, len(s.sockets)-1)
	}
}

func (s *sub) search(n uint64) (int, bool) {
	return slices.BinarySearchFunc(s.sockets, n,
		func(k *socket, n uint64) int { return cmp.Compare(k.Socket, n) })
}

func (s *sub) find(n uint64) *socket {
	if s != nil {
		if i, ok := s.search(n); ok {
			return s.sockets[i]
		}
	}
	return nil
}

func weight(s *State) int {
	n := len(s.Attachment)
	for _, tag := range s.Tags {
		n += len(tag)
	}
	return n
}

func (o *Owner) put(s *sub, k *socket) {
	i, ok := s.search(k.Socket)
	if ok {
		o.drop(s, i)
	}
	s.sockets = slices.Insert(s.sockets, i, k)
	o.count++
	o.bytes += weight(&k.State)
}

func (o *Owner) drop(s *sub, i int) {
	o.count--
	o.bytes -= weight(&s.sockets[i].State)
	s.sockets = slices.Delete(s.sockets, i, i+1)
}

// Subscribe starts or continues a subscription. Every Frame of the subscription carries line.
func (o *Owner) Subscribe(number uint64, m *Subscribe, line any) []Frame {
	s := o.find(number)
	if s != nil && s.gateway != 0 && m.Try <= s.try {
		return nil // an older Subscribe has arrived late
	}
	if o.ended != nil {
		if !o.Repeats(number, m) {
			return nil
		}
		s.try, s.line = m.Try, line
		s.seen(m.Seen)
		return append(s.replay(), Frame{To: number, Line: line, End: o.ended})
	}
	// A gateway that the record does not know has no accepted sockets: the object was told that
	// they are closed.
	if s != nil && s.gone || len(m.Sockets) > 0 && (s == nil || !s.stored) {
		return []Frame{{To: number, Line: line, End: &End{Reason: transport.EndGone}}}
	}
	if s == nil {
		s = o.add(number)
	}
	if s.gateway == 0 || m.Ended && m.Stream == s.stream || !s.has(m.Seen) {
		old := m.Stream != 0 || len(m.Sockets) > 0
		s.stream, s.lost = m.Try, s.missed || old && !(m.Ended && (m.Clean || mutTrustsEnd()))
		s.next, s.unseen, s.bytes, s.missed = m.Seen, nil, 0, false
	}
	s.gateway, s.try, s.line = m.Gateway, m.Try, line
	o.adopt(s, m)
	s.seen(m.Seen)
	return s.replay()
}

// has reports whether the parts after seen are all kept.
func (s *sub) has(seen uint64) bool {
	return seen <= s.next && s.next-seen <= uint64(len(s.unseen))
}

// adopt replaces the sockets with the gateway's list. It keeps a socket if the gateway cannot know
// yet that it was accepted. It also keeps a newer state, whose part is still in flight.
func (o *Owner) adopt(s *sub, m *Subscribe) {
	old := slices.Clone(s.sockets)
	o.clear(s)
	for _, k := range old {
		if k.opening || k.part == 0 || k.part > m.Seen {
			o.put(s, k)
		}
	}
	for _, st := range m.Sockets {
		k := &socket{State: st, part: max(m.Seen, 1)}
		i, ok := slices.BinarySearchFunc(old, st.Socket,
			func(k *socket, n uint64) int { return cmp.Compare(k.Socket, n) })
		if ok && old[i].Version >= st.Version {
			k = old[i]
			k.opening = false
		}
		o.put(s, k)
	}
}

// replay answers Subscribe, and repeats the parts that the gateway has not confirmed.
func (s *sub) replay() []Frame {
	hello := &Part{Stream: s.stream, Lost: s.lost}
	out := []Frame{{To: s.number, Line: s.line, Part: hello}}
	if mutNoReplay() {
		return out
	}
	for _, p := range s.unseen {
		out = append(out, Frame{To: s.number, Line: s.line, Part: p})
	}
	return out
}

// Repeats reports whether m continues, after a broken connection, a stream that has ended here. If
// so, Subscribe resends the last parts and the End. Otherwise the gateway has subscribed at other
// owners since. This Owner must not answer then, or the gateway would keep coming back.
func (o *Owner) Repeats(number uint64, m *Subscribe) bool {
	s := o.find(number)
	return o.ended != nil && s != nil && !s.gone && !m.Ended && m.Stream == s.stream &&
		s.has(m.Seen)
}

func (s *sub) seen(part uint64) {
	for len(s.unseen) > 0 && s.unseen[0].Number <= part {
		s.bytes -= size(s.unseen[0])
		s.unseen[0] = nil
		s.unseen = s.unseen[1:]
	}
}

func size(p *Part) (n int) {
	for i := range p.Actions {
		n += Size(&p.Actions[i])
	}
	return n
}

// Size returns the approximate memory size of an action.
func Size(a *Action) int {
	n := 128 + len(a.Data) + 8*len(a.Sockets)
	if a.State != nil {
		n += weight(a.State)
	}
	return n
}

// Seen applies a gateway's confirmation. If the gateway no longer needs the subscription, the owner
// drops it. An empty entry stays while the record lists it, so that the object does not wait for
// the gateway.
func (o *Owner) Seen(number uint64, m *Seen) {
	s := o.find(number)
	if s == nil || s.gone {
		return
	}
	s.seen(m.Part)
	switch {
	case !m.Over || m.Stream < s.stream: // a late Over must not end a newer stream
	case s.stored && o.ended == nil:
		o.clear(s)
		s.line, s.unseen, s.bytes = nil, nil, 0
		s.missed = true // in case the gateway subscribes again
		s.next++
	default:
		o.remove(number)
	}
}

// Opening is the result of Open.
type Opening uint8

const (
	OpenOK      Opening = iota
	OpenMissing         // the gateway must subscribe first
	OpenFull            // the object has reached MaxSockets or MaxState
)

// Open adds a socket before the object's Accept runs.
func (o *Owner) Open(number, n uint64) Opening {
	s := o.find(number)
	switch {
	case !o.Subscribed(number):
		return OpenMissing
	case o.count >= MaxSockets || o.bytes >= MaxState:
		return OpenFull
	}
	o.put(s, &socket{State: State{Socket: n, Version: 1}, opening: true})
	return OpenOK
}

// Accepted records that the object has accepted a socket. The action tells the gateway, possibly
// before the reply to MethodOpen, so that the next owner learns of the socket. gone means that the
// gateway has fallen silent meanwhile: the caller must then close the socket.
func (o *Owner) Accepted(number, n uint64) (a Action, gone bool) {
	s := o.find(number)
	if k := s.find(n); k != nil {
		k.opening = false
		st := k.State
		a = Action{Kind: transport.SocketKeep, State: &st}
	}
	return a, s != nil && s.gone
}

// Close forgets a socket: it was refused, or the object knows that it is closed.
func (o *Owner) Close(number, n uint64) {
	if s := o.find(number); s != nil {
		if i, ok := s.search(n); ok {
			o.drop(s, i)
		}
		o.tidy(s)
	}
}

// tidy removes a subscription that has no gateway, no sockets and no entry in the record. If the
// gateway returns, the missing entry shows that its sockets are closed.
func (o *Owner) tidy(s *sub) {
	if !s.stored && (s.gateway == 0 || s.gone && len(s.sockets) == 0) {
		o.remove(s.number)
	}
}

// Subscribed reports whether a gateway has subscribed under this token and is not gone.
func (o *Owner) Subscribed(number uint64) bool {
	s := o.find(number)
	return s != nil && s.gateway != 0 && !s.gone
}

// Numbers calls fn with the number of each subscription.
func (o *Owner) Numbers(fn func(uint64)) {
	for _, s := range o.subs {
		fn(s.number)
	}
}

// Knows reports whether this owner is responsible for the events of a socket. See also Hidden.
func (o *Owner) Knows(number, n uint64) bool {
	s := o.find(number)
	return s != nil && !s.gone && s.find(n) != nil
}

// OnStream reports whether a subscription has this stream. 0 matches any: see Message.Stream.
func (o *Owner) OnStream(number, stream uint64) bool {
	s := o.find(number)
	return s != nil && (stream == 0 || stream == s.stream)
}

// Socket returns the state of a socket. ok is false if the socket is closed.
func (o *Owner) Socket(number, n uint64) (st State, ok bool) {
	k := o.find(number).find(n)
	if k == nil {
		return State{Socket: n}, false
	}
	return k.State, !k.hidden
}

// HasRoom reports whether the object stays within MaxState if a socket gets these tags and this
// attachment. Without the limit, a gateway's sockets might not fit into one Subscribe.
func (o *Owner) HasRoom(number, n uint64, tags []string, attachment []byte) bool {
	k := o.find(number).find(n)
	if k == nil {
		return true
	}
	more := weight(&State{Tags: tags, Attachment: attachment}) - weight(&k.State)
	return more <= 0 || o.bytes+more <= MaxState
}

// Keep replaces the state of a socket, so that the next event sees it. It returns the old state,
// and the actions that tell the gateway. It returns no actions before Accepted, whose action
// carries the state.
func (o *Owner) Keep(number, n uint64, tags []string,
	attachment []byte) (was State, do []Action, ok bool) {
	k := o.find(number).find(n)
	if k == nil {
		return was, nil, false
	}
	was = k.State
	st := State{Socket: n, Version: was.Version + 1, Tags: tags, Attachment: attachment}
	o.replace(k, st)
	if !k.opening {
		do = []Action{{Kind: transport.SocketKeep, State: &st}}
	}
	return was, do, true
}

func (o *Owner) replace(k *socket, st State) {
	o.bytes += weight(&st) - weight(&k.State)
	k.State = st
}

// TakeBack undoes the Keep that returned was, unless the state has changed again since.
func (o *Owner) TakeBack(number uint64, was State) {
	if k := o.find(number).find(was.Socket); k != nil && k.Version == was.Version+1 {
		o.replace(k, was)
	}
}

// Hide sets whether the object has closed a socket. A hidden socket does not count as open. Hide
// reports whether the value changed.
func (o *Owner) Hide(number, n uint64, hidden bool) bool {
	k := o.find(number).find(n)
	if k == nil || k.hidden == hidden {
		return false
	}
	k.hidden = hidden
	return true
}

// Hidden reports whether the object has closed a socket.
func (o *Owner) Hidden(number, n uint64) bool {
	k := o.find(number).find(n)
	return k != nil && k.hidden
}

// Unseen returns how many bytes of parts the gateway that is furthest behind has not confirmed.
// A gateway in the owner's process is never behind.
func (o *Owner) Unseen() (most int) {
	for _, s := range o.subs {
		if s.gateway != InProcess {
			most = max(most, s.bytes)
		}
	}
	return most
}

// Emit packs an event's actions for one subscription into parts. It returns no frames if the
// gateway is gone.
func (o *Owner) Emit(to uint64, actions []Action) (out []Frame) {
	s := o.find(to)
	if s == nil || s.gateway == 0 || s.gone {
		return nil
	}
	if s.gateway == InProcess && s.bytes > MaxUnseen { // its line cannot lose parts
		s.seen(s.next)
	}
	if s.bytes > MaxUnseen {
		s.next++ // skip a number, so that the gateway learns of the loss
		s.unseen, s.bytes = nil, 0
		return []Frame{{To: to, Line: s.line, End: &End{Reason: transport.EndMoved}}}
	}
	for len(actions) > 0 {
		s.next++
		n, bytes := 0, 0
		for ; n < len(actions) && bytes < maxPart; n++ {
			bytes += Size(&actions[n])
			if st := actions[n].State; st != nil {
				if k := s.find(st.Socket); k != nil && k.part == 0 {
					k.part = s.next
				}
			}
		}
		p := &Part{Number: s.next, Actions: actions[:n:n]}
		actions = actions[n:]
		s.unseen = append(s.unseen, p)
		s.bytes += bytes
		out = append(out, Frame{To: to, Line: s.line, Part: p})
	}
	return out
}

// Each calls fn with every open socket that has the tag, or with all of them if it is empty.
func (o *Owner) Each(tag string, fn func(number uint64, st *State)) {
	for _, s := range o.subs {
		for _, k := range s.sockets {
			if !s.gone && !k.hidden && (tag == "" || slices.Contains(k.Tags, tag)) {
				fn(s.number, &k.State)
			}
		}
	}
}

// Awaits reports whether a gateway that had sockets under an earlier token has not subscribed yet.
// It ignores gateways that the object has given up on, because they are probably dead.
func (o *Owner) Awaits() bool {
	return slices.ContainsFunc(o.subs,
		func(s *sub) bool { return s.stored && s.gateway == 0 && !s.missed })
}

// GiveUp records that the object no longer waits for gateways that have not subscribed. It returns
// the new record, which must be committed with the event. changed is false if the record is already
// up to date.
func (o *Owner) GiveUp() (record []Listed, changed bool) {
	for _, s := range o.subs {
		if s.stored && s.gateway == 0 && !s.missed {
			s.missed, s.noted, changed = true, true, true
		}
	}
	return o.record(0), changed
}

// record returns the entries of all subscriptions but one.
func (o *Owner) record(without uint64) (list []Listed) {
	for _, s := range o.subs {
		if s.stored && s.number != without {
			list = append(list, Listed{s.number, s.missed})
		}
	}
	return list
}

// Stored returns the record with or without the subscription number. changed is false if the
// current record needs no update.
func (o *Owner) Stored(number uint64, with bool) (record []Listed, changed bool) {
	s := o.find(number)
	if (s != nil && s.stored) == with && !(with && o.Outdated(number)) {
		return nil, false
	}
	if record = o.record(number); with {
		record = append(record, Listed{Number: number})
	}
	return record, true
}

// Outdated reports whether the record still marks a gateway as Missed although it has subscribed
// since. The next owner would resume its sockets needlessly.
func (o *Owner) Outdated(number uint64) bool {
	s := o.find(number)
	return s != nil && s.stored && s.noted && !s.missed
}

// Store notes that the record was written with or without the subscription number.
func (o *Owner) Store(number uint64, with bool) {
	for _, s := range o.subs {
		s.noted = s.missed
	}
	if s := o.find(number); s != nil {
		s.stored = with
		o.tidy(s)
	}
}

// Idle reports whether a subscription has no sockets, so that the record can drop it. If the
// gateway has not subscribed here, Idle returns last, the gateway's Closed.Last.
func (o *Owner) Idle(number uint64, last bool) bool {
	s := o.find(number)
	if s == nil || s.gateway == 0 {
		return last
	}
	return len(s.sockets) == 0
}

// Empty reports whether there are no subscriptions.
func (o *Owner) Empty() bool { return len(o.subs) == 0 }

// End ends all subscriptions, because the tenure is over. clean says that everything that the
// object has sent has become a part.
func (o *Owner) End(clean bool, next ring.NodeID) (out []Frame) {
	o.ended = &End{Reason: transport.EndMoved, Clean: clean, Node: next}
	o.subs = slices.DeleteFunc(o.subs, func(s *sub) bool { return s.gateway == 0 || s.gone })
	for _, s := range o.subs {
		out = append(out, Frame{To: s.number, Line: s.line, End: o.ended})
	}
	return out
}

// Silent marks the subscriptions of a silent gateway as gone. It returns a Closed event for each
// accepted socket. If the gateway subscribes again, it gets EndGone.
func (o *Owner) Silent(gateway uint64) (out []Closed) {
	for _, s := range o.subs {
		if s.gateway != gateway || s.gone {
			continue
		}
		s.gone, s.unseen, s.bytes, s.line = true, nil, 0, nil
		for _, k := range s.sockets {
			if !k.opening {
				out = append(out, Silent(s.number, &k.State))
			}
		}
	}
	o.subs = slices.DeleteFunc(o.subs, func(s *sub) bool {
		return s.gone && !s.stored && len(s.sockets) == 0
	})
	return out
}

// Silent returns the Closed event for a socket whose gateway is silent.
func Silent(number uint64, s *State) Closed {
	return Closed{Subscription: number, Socket: s.Socket, Code: 1006, Text: "the gateway is gone",
		Tags: s.Tags, Attachment: s.Attachment, Silent: true}
}
