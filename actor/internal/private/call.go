package private

import "context"

// CallOptions is what an actor.CallOption sets.
type CallOptions struct {
	IsIdempotent bool
	Key          string // as given to actor.Idempotent
}

// Waiter waits for the reply to one call. It is the content of an actor.Pending.
type Waiter interface {
	Wait(ctx context.Context, reply any) error
}
