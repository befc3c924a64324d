package js

import (
	"context"
	"sync/atomic"
	"time"
)

// A request still sends to objects after its end: it cancels their streams, releases their stubs,
// and completes the calls that it has not awaited. So it counts in Runtime.Requests until these
// deliveries have ended. Otherwise a web port that stops would close its client under them, and an
// object would keep a stream open for a visitor who has left, which holds up its node's stop.

// deliveryTime is how long an ended request may count. An object that is slow or unreachable must
// not hold up the stop of a port.
const deliveryTime = 2 * time.Second

// deliveries tracks what an instance is sending, or must send at its end.
type deliveries struct {
	open  atomic.Int64 // the end of the instance subtracts one more
	late  atomic.Pointer[time.Timer]
	ended atomic.Bool
}

// goDeliver runs send on a new goroutine, as a delivery.
func (in *instance) goDeliver(send func()) {
	in.beginDelivery()
	go func() {
		defer in.endDelivery()
		send()
	}()
}

// deliverAfter is context.AfterFunc for a delivery. It counts from now on, because the instance may
// end before the goroutine of send has started.
func (in *instance) deliverAfter(ctx context.Context, send func()) (stop func() bool) {
	in.beginDelivery()
	stopSend := context.AfterFunc(ctx, func() {
		defer in.endDelivery()
		send()
	})
	return func() bool {
		stopped := stopSend()
		if stopped {
			in.endDelivery()
		}
		return stopped
	}
}

func (in *instance) beginDelivery() { in.work.deliveries.open.Add(1) }

func (in *instance) endDelivery() {
	d := &in.work.deliveries
	if d.open.Add(-1) >= 0 {
		return
	}
	if late := d.late.Load(); late != nil {
		late.Stop()
	}
	in.uncount()
}

// uncountAfterDeliveries is called once, at the end of the instance.
func (in *instance) uncountAfterDeliveries() {
	if d := &in.work.deliveries; in.object == nil && d.open.Load() > 0 {
		d.late.Store(time.AfterFunc(deliveryTime, in.uncount))
	}
	in.endDelivery()
}

func (in *instance) uncount() {
	if !in.work.deliveries.ended.Swap(true) {
		in.countRequest(-1)
	}
}
