package session

// Outbox keeps the messages of an instance in the order in which they were sent. The output gate
// reports on each by itself, in any order. The zero value is empty.
type Outbox[M any] struct {
	first int // the ticket of slots[0]
	slots []slot[M]
}

type slot[M any] struct {
	message M
	err     error
	passed  bool
}

// Add adds a message, and returns its ticket for Pass.
func (o *Outbox[M]) Add(m M) (ticket int) {
	o.slots = append(o.slots, slot[M]{message: m})
	return o.first + len(o.slots) - 1
}

// Pass records the gate's verdict, and then calls send with each message whose turn has come. A
// message with an error must not leave.
func (o *Outbox[M]) Pass(ticket int, err error, send func(M, error)) {
	s := &o.slots[ticket-o.first]
	s.err, s.passed = err, true
	for len(o.slots) > 0 && o.slots[0].passed {
		next := o.slots[0]
		o.slots[0] = slot[M]{}
		o.first, o.slots = o.first+1, o.slots[1:]
		send(next.message, next.err)
	}
}
