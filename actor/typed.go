package actor

import "context"

// Objects makes references. A *client.Client implements it, and so does the *State of an object
// that calls others. The stubs that `ringfence gen` writes take one.
type Objects interface {
	Object(class, key string) Ref
}

var _ Objects = (*State)(nil)

// Steps calls objects in steps of a flow. A *flow.Flow implements it. The stubs that
// `ringfence gen` writes take one, so that a program without flows does not link that package.
type Steps interface {
	Call(name string, to ID, method string, arg, reply any) error
}

// PendingOf is a call that was started and returns an R. Start makes one.
type PendingOf[R any] struct{ p *Pending }

// Start is Call without waiting. It encodes arg before it returns. ctx applies to the whole call.
func Start[R any](ctx context.Context, r Ref, method string, arg any,
	opts ...CallOption) PendingOf[R] {
	return PendingOf[R]{r.Start(ctx, method, arg, opts...)}
}

// Wait waits until the call is answered or ctx ends. The end of ctx does not cancel the call.
// Several goroutines may call Wait, and each gets a result of its own. You may call it again after
// ctx has ended.
func (p PendingOf[R]) Wait(ctx context.Context) (R, error) {
	var reply R
	err := p.p.Wait(ctx, &reply)
	return reply, err
}
