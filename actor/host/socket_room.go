package host

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/transport/subscription"
)

// roomWait is how long an event waits for a gateway that is far behind.
const roomWait = 5 * time.Second

// awaitRoom lets an event begin an outbox only when the gateways have confirmed all but MaxUnseen
// bytes of earlier ones. An object sends faster than any network. Without the wait, a few large
// events in a row would make a sound gateway lose messages.
//
// If a gateway does not catch up in time, the event goes on and that gateway loses messages. Until
// then no other event waits, so that one slow gateway does not stop the object.
func (s *ownedShard) awaitRoom(ctx context.Context, r *run) {
	var late <-chan time.Time
	for {
		var woken chan struct{}
		s.withSockets(r.Object, func(o *sockets) {
			if o.bytes+o.Unseen() <= subscription.MaxUnseen {
				o.stuck = false
			} else if !o.stuck {
				woken = o.await()
			}
		})
		if woken == nil {
			return
		}
		if late == nil {
			r.waits()
			late = time.After(roomWait)
		}
		select {
		case <-woken:
		case <-late:
			s.withSockets(r.Object, func(o *sockets) { o.stuck = true })
			return
		case <-ctx.Done():
			return
		}
	}
}
