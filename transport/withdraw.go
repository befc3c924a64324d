package transport

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// RequestWithdraw names the request with which a sender gives up an earlier request of the same
// connection. Its body is the ID of that request's frame, as an unsigned varint. Closing the
// connection withdraws all its requests.
const RequestWithdraw = "withdraw"

type doubtKey struct{}

// WithDoubt notes that the request of ctx may have been held up on its way. If so, its withdrawal
// was held up with it, and arrives before the given time.
func WithDoubt(ctx context.Context, until time.Time) context.Context {
	return context.WithValue(ctx, doubtKey{}, until)
}

// AwaitWithdrawal returns an error if the sender has given up the request of ctx. If that is in
// doubt, it first waits. Call it before a request without a ticket changes anything: its sender may
// long have repeated it at another node, and gone on.
func AwaitWithdrawal(ctx context.Context) error {
	if until, ok := ctx.Value(doubtKey{}).(time.Time); ok && time.Until(until) > 0 {
		sleep.For(ctx, time.Until(until))
	}
	if ctx.Err() != nil {
		return Refuse(CodeBusy, "the request arrived too late; send it again")
	}
	return nil
}
