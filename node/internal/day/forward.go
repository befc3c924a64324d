package day

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// Forward sends the events of a gateway to a node, each second and once more when ctx ends. pick
// returns the ID of a node that has just answered, or "". While there is none, or it refuses, the
// events of the last day wait.
func Forward(ctx context.Context, m *traffic.Meter, s ops.Sender, pick func() string) {
	var unsent history
	unsentVisits := latest{}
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

		workers, visits := take(m)
		if workers != nil {
			unsent.add(SlotAt(time.Now()), workers)
		}
		unsentVisits.add(visits)

		if node != "" && len(unsent) > 0 {
			unsent = flush(context.WithoutCancel(ctx), s, node, unsent)
		}
		if node != "" && len(unsent) == 0 && len(unsentVisits) > 0 {
			// They get one attempt, apart from the counts: newer ones soon replace them.
			b := batch{Visits: slices.Concat(slices.Collect(maps.Values(unsentVisits))...)}
			_ = send(context.WithoutCancel(ctx), s, node, b)
			clear(unsentVisits)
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
		b := batch{Age: max(SlotAt(began)-unsent[0].Number, 0), Workers: unsent[0].Workers}
		if b.Age < Slots {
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
