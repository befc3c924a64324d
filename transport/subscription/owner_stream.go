package subscription

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/transport"
)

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
		s.stream, s.lost = m.Try, s.missed || old && !(m.Ended && m.Clean)
		s.next = m.Seen
		s.unseen = nil
		s.bytes = 0
		s.missed = false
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

// OnStream reports whether a subscription has this stream. 0 matches any: see Message.Stream.
func (o *Owner) OnStream(number, stream uint64) bool {
	s := o.find(number)
	return s != nil && (stream == 0 || stream == s.stream)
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
	for actions = inPieces(actions); len(actions) > 0; {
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

// inPieces cuts the messages that are too large for one action. A frame of 30 MiB could take so
// long that the gateway takes the node for dead, and again at each attempt.
func inPieces(actions []Action) (out []Action) {
	large := func(a Action) bool { return len(a.Data) > transport.MaxMessage }
	if !slices.ContainsFunc(actions, large) {
		return actions
	}
	for _, a := range actions {
		for ; large(a); a.Data = a.Data[transport.MaxMessage:] {
			out = append(out, Action{Kind: transport.SocketPiece,
				Data: a.Data[:transport.MaxMessage]})
		}
		out = append(out, a)
	}
	return out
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

func (s *sub) seen(part uint64) {
	for len(s.unseen) > 0 && s.unseen[0].Number <= part {
		s.bytes -= size(s.unseen[0])
		s.unseen[0] = nil
		s.unseen = s.unseen[1:]
	}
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
