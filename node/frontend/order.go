package frontend

// A delivery is the host.Order of its call.

// mayComeAgain reports whether the client sends the call again if its reply is lost.
func (d *delivery) mayComeAgain() bool { return d.event.Idempotent != "" && !d.noRetry }

// NoteRefusal implements host.Order.
func (d *delivery) NoteRefusal() {
	if d.mayComeAgain() {
		d.streams.recordRefusal(d)
	}
}

// WouldOvertake implements host.Order.
func (d *delivery) WouldOvertake() bool {
	b := d.streams
	if b.count.Load() == 0 {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	r, ok := b.refused[d.stream]
	return ok && r.generation == d.generation && r.firstKeyed != 0 && r.firstKeyed < d.place
}
