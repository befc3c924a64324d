package actor

import (
	"context"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// SendOption configures a message.
type SendOption func(*sendOptions)

type sendOptions struct {
	replies      bool
	replyTo, tag string
}

// ReplyTo sends the result of a message back to a method of its sender:
//
//	func(ctx context.Context, r Reply) error
//
// The reply is a message itself, and is in the receiver's last batch. tag has at most 1 KiB.
func ReplyTo(method, tag string) SendOption {
	return func(o *sendOptions) { *o = sendOptions{true, method, tag} }
}

// Reply is the result of a message.
type Reply struct {
	Tag   string // as given to ReplyTo
	Value Raw    // what the method returned; decode it with Unmarshal
	// Err is nil, or an error with a name: the method's own, "dropped" if an operator has dropped
	// the message, or "reply-too-large" if the method ran and returned more than 256 KiB.
	Err *Error
}

// Send stores a message that runs a method of another object, or of this one. Like Put, it is part
// of the event's batch: the message exists if and only if the batch is durable. Send does not wait,
// and the sender need not stay in memory.
//
// Messages from one object to one receiver run in order, the next when the last has a result. A
// method that writes in one batch and succeeds takes effect exactly once. One that commits in the
// middle runs again after a crash. An error from [Fail] is a result. Any other failure is retried
// without limit, after 1, 2, 4 … seconds and at most 5 minutes. That includes an unknown class or
// method, which a new release may bring.
//
// The argument has at most 64 KiB. With 10,000 messages of the object waiting, Send fails with
// [ErrOverloaded], except in the method of a schedule, a message or an alarm. There it goes on, up
// to a bound in bytes. At that bound it syncs and waits for room, or fails if it is
// in a transaction or the class is [Atomic]. Neither DeleteAll nor expiry recalls a message.
func (s *State) Send(ctx context.Context, to ID, method string, arg any, opts ...SendOption) error {
	var o sendOptions
	for _, opt := range opts {
		if opt != nil {
			opt(&o)
		}
	}
	if err := to.Validate(); err != nil {
		return inEvent(CodeBadArgument, "cannot send %.60q: %v", method, err)
	}
	if !private.IsMethodName(method) {
		return inEvent(CodeBadArgument, "cannot send %.60q to %v: that cannot be the name of a "+
			"method", method, to)
	}
	if o.replies && o.replyTo == "" {
		return inEvent(CodeBadArgument, "cannot send %.60q to %v: ReplyTo needs a method",
			method, to)
	}
	raw, err := encodeOptional(arg)
	if err != nil {
		return inEvent(CodeBadArgument, "cannot send %.60q to %v: the argument cannot be "+
			"encoded: %v",
			method, to, err).WithCause(err)
	}
	return s.storage.backend().SendMessage(ctx, to, method, raw, o.replyTo, o.tag)
}
