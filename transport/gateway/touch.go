package gateway

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/transport/subscription"
)

// touchTime is the pause between two calls that keep an object in memory.
const touchTime = 5 * time.Second

// touch calls the object for as long as one of its sockets has asked for that. One call serves all
// of them.
func (o *object) touch() {
	o.mu.Lock()
	var found *Socket
	for _, s := range o.sockets {
		if s.touch && !s.ended && !s.gone {
			found = s
			break
		}
	}
	number, goesOn := o.sub.Number(), found != nil && !o.over
	o.touching = goesOn
	o.mu.Unlock()
	if !goesOn {
		return
	}
	ctx, cancel := context.WithTimeout(found.context(), touchTime)
	defer cancel()
	_ = o.gateway.client.Object(o.id.Class, o.id.Key).Call(ctx, subscription.MethodResumed,
		&subscription.Resumed{Subscription: number, Socket: found.number, Touch: true},
		nil) // the next call makes up for one that fails
	time.AfterFunc(touchTime, o.touch)
}
