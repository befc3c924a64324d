package transport

import "context"

type viaKey struct{}

// WithVia returns a context whose calls an object makes outside of its events, as for the messages
// of its WebSocket. Their chain has only that object.
func WithVia(ctx context.Context, object string) context.Context {
	return context.WithValue(ctx, viaKey{}, object)
}

// ViaOf returns the object that WithVia has named, or "".
func ViaOf(ctx context.Context) string {
	object, _ := ctx.Value(viaKey{}).(string)
	return object
}
