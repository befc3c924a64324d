package frontend

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
)

// A delivery is the host.Order of its call.

// mayComeAgain reports whether the client sends the call again if its reply is lost.
func (d *delivery) mayComeAgain() bool { return d.event.Idempotent != "" && !d.noRetry }

// NoteRefusal implements host.Order.
func (d *delivery) NoteRefusal() {
	if d.mayComeAgain() {
		d.streams.recordRefusal(d, true)
	}
}

var _ host.MoveOrder = (*delivery)(nil)

// NoteMove implements host.MoveOrder.
func (d *delivery) NoteMove() {
	d.moved = true
	d.streams.recordRefusal(d, true)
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
	return ok && r.generation == d.generation && r.barrier != 0 && r.barrier < d.place
}

var _ host.ConnectionOrder = (*delivery)(nil)

// Connection implements host.ConnectionOrder.
func (d *delivery) Connection() context.Context {
	if d.from == nil {
		return context.Background()
	}
	return d.from.life
}

// inSeries is the host.Order of a call that belongs to a transport.Series.
type inSeries struct{ *delivery }

var _ host.SeriesOrder = inSeries{}

// NoteReset implements host.SeriesOrder. The node does not know which calls of the stream share the
// series, so it refuses all later ones. The client sends those of other series again.
func (d inSeries) NoteReset() { d.streams.recordRefusal(d.delivery, true) }

// Enter implements host.SeriesOrder.
func (d inSeries) Enter() bool {
	d.entered = d.entered || !d.WouldOvertake()
	return d.entered
}

// HasEntered implements host.SeriesOrder.
func (d inSeries) HasEntered() bool { return d.entered }

// breaksSeries reports whether the call belongs to a series, which err breaks.
func (d *delivery) breaksSeries(err *actor.Error) bool {
	_, ok := d.event.Order.(inSeries)
	return ok && err.Reset && !err.Relayed
}
