package subscription

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/transport"
)

type socket struct {
	State
	opening bool   // its Accept has not ended
	hidden  bool   // the object has closed it
	part    uint64 // number of the part that told the gateway it is accepted; 0 before that

	answered int64 // see NoteAnswer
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

func (o *Owner) clear(s *sub) {
	for len(s.sockets) > 0 {
		o.drop(s, len(s.sockets)-1)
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

// Knows reports whether this owner is responsible for the events of a socket. See also Hidden.
func (o *Owner) Knows(number, n uint64) bool {
	s := o.find(number)
	return s != nil && !s.gone && s.find(n) != nil
}

// Socket returns the state of a socket. ok is false if the socket is closed.
func (o *Owner) Socket(number, n uint64) (st State, ok bool) {
	k := o.find(number).find(n)
	if k == nil {
		return State{Socket: n}, false
	}
	return k.State, !k.hidden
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
