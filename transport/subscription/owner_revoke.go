package subscription

import (
	"slices"

	"github.com/ringfence/ringfence/transport"
)

// Revoke closes all sockets, because the object's data is removed together with its record. Their
// subscriptions end as gone, so each gateway goes on under a new number. The old numbers never get
// into the record again, which tells their late Closed events from those of new sockets.
func (o *Owner) Revoke(code uint16, reason string) (out []Frame) {
	for _, s := range slices.Clone(o.subs) {
		if !s.stored && len(s.sockets) == 0 { // its first socket belongs to the next object
			continue
		}
		if o.Subscribed(s.number) && s.line != nil {
			a := Action{Kind: CloseSocket, Code: code, Data: []byte(reason)}
			for _, k := range s.sockets {
				a.Sockets = append(a.Sockets, k.Socket)
			}
			out = append(out, o.Emit(s.number, []Action{a})...)
			out = append(out, Frame{To: s.number, Line: s.line,
				End: &End{Reason: transport.EndGone}})
		}
		o.remove(s.number)
	}
	return out
}

// Holds reports whether the record lists a socket's subscription, or this owner has the socket.
func (o *Owner) Holds(number, n uint64) bool {
	s := o.find(number)
	return s != nil && (s.stored || s.find(n) != nil)
}
