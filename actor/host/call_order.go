package host

// Order is a call's place among the calls of one reference.
//
// A caller sends a call with an idempotency key again if its reply is lost, and that reply may have
// been a refusal. So after such a refusal, the later calls that are already in the mailbox must not
// run: they would overtake it.
//
// The host may hold a shard's lock when it calls the methods, so they must not block.
type Order interface {
	// NoteRefusal is called when the call is refused, before a later call of the object can begin.
	NoteRefusal()
	// WouldOvertake reports whether an earlier call was refused and may come again.
	WouldOvertake() bool
}

// noteRefusal tells the Order of r, if it has one, that r will not run.
func (r *run) noteRefusal() {
	if c, ok := r.kind.(*Call); ok && c.Order != nil {
		c.Order.NoteRefusal()
	}
}
