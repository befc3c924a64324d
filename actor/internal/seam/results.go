package seam

import (
	"context"

	"github.com/ringfence/ringfence/actor"
)

// SmallResult is the size up to which a result needs no room.
const SmallResult = 4 << 10

// ResultKey finds the ResultRoom in the context of an event.
type ResultKey struct{}

// ResultRoom is the host's back-pressure on the result of one event. A script needs it because its
// steps wait in a queue after the host has admitted their events, and because one step may produce
// the results of many. Any goroutine may use it.
type ResultRoom interface {
	// IsNeeded reports whether the event was admitted without room, and now expects a large result.
	IsNeeded() bool
	// Await waits for room. It may refuse an event whose code has not begun.
	Await(hasBegun bool) *actor.Error
	// Keep counts the result. If mayDrop is set, it may return an error that replaces the result.
	Keep(size int, mayDrop bool) *actor.Error
}

// FindResultRoom returns the ResultRoom of ctx, or nil outside an event.
func FindResultRoom(ctx context.Context) ResultRoom {
	room, _ := ctx.Value(ResultKey{}).(ResultRoom)
	return room
}
