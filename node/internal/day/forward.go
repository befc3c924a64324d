package day

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/traffic"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// Forward sends the events of a gateway to a node, each second and once more when ctx ends. pick
// returns the ID of a node that has just answered, or "". While there is none, or it refuses, the
// events of the last day wait.
func Forward(ctx context.Context, m *traffic.Meter, s ops.Sender, pick func() string) {
	var unsent history
	tick, node := time.Tick(takeTime), ""
	for last := false; !last; {
		select {
		case <-tick:
		case <-ctx.Done():
			last = true
		}
		// The end of ctx cuts off the other requests, which says nothing about their node.
		if picked := pick(); picked != "" || ctx.Err() == nil {
			node = picked
		}
		if workers := byWorker(m.Take()); workers != nil {
			unsent.add(SlotAt(time.Now()), workers)
		}
		if node != "" && len(unsent) > 0 {
			unsent = flush(context.WithoutCancel(ctx), s, node, unsent)
		}
	}
}

// flush sends slots for about a second, and returns the rest.
//
// A slot that gets no response may have been counted, and is dropped: if it were sent again, a slow
// node would multiply it. So an empty batch goes first, or a node that has just stopped would cost
// a slot too.
func flush(ctx context.Context, s ops.Sender, node string, unsent history) history {
	err := send(ctx, s, node, batch{})
	for began := time.Now(); err == nil && len(unsent) > 0 && time.Since(began) < takeTime; {
		if b := (batch{max(SlotAt(began)-unsent[0].Number, 0), unsent[0].Workers}); b.Age < Slots {
			err = send(ctx, s, node, b)
		}
		if transport.CodeOf(err) != transport.CodeBusy {
			unsent = unsent[1:]
		}
	}
	return unsent
}

func send(ctx context.Context, s ops.Sender, node string, b batch) error {
	ctx, cancel := context.WithTimeout(ctx, transport.MinAttemptTimeout)
	defer cancel()
	body, _ := actor.Marshal(&b) // it has no value that could fail
	_, err := s.Request(ctx, node, RequestCount, body)
	return err
}
