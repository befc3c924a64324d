package hosting

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/event"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// Waiter waits for the reply to one call. Implementations of actor.Ref give one to NewPending.
type Waiter = private.Waiter

// NewPending returns a Pending that waits with w.
func NewPending(w Waiter) *actor.Pending {
	p := new(actor.Pending)
	*private.Open(p) = w
	return p
}

// CallOptions holds the settings of a call.
type CallOptions struct {
	Idempotent string       // empty: none
	Err        *actor.Error // the call must fail with a copy of it; nil: the options are valid
}

// ApplyCallOptions returns the result of opts.
func ApplyCallOptions(opts []actor.CallOption) CallOptions {
	if len(opts) == 0 { // saves an allocation
		return CallOptions{}
	}

	var set private.CallOptions
	var invalid *actor.Error
	for _, opt := range opts {
		if opt == nil {
			continue
		}
		opt(&set)
		if set.IsIdempotent {
			invalid = cmp.Or(CheckIdempotencyKey(set.Key), invalid)
		}
	}
	return CallOptions{Idempotent: set.Key, Err: invalid}
}

// CheckIdempotencyKey returns an error if key is not a valid idempotency key.
func CheckIdempotencyKey(key string) *actor.Error {
	why := ""
	switch {
	case key == "":
		why = "is empty"
	case len(key) > actor.MaxIdempotencyKey:
		why = "is too long"
	case !utf8.ValidString(key):
		why = "is not valid UTF-8"
	case strings.IndexByte(key, 0) >= 0:
		why = "contains a NUL"
	default:
		return nil
	}
	return &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.DidNotRun,
		Message: fmt.Sprintf("the idempotency key %.40q %s: want 1 to %d bytes of UTF-8 "+
			"without NUL", key, why, actor.MaxIdempotencyKey)}
}

// CallerOf is [actor.Caller] without a copy. It returns nil if no caller is set.
func CallerOf(ctx context.Context) *actor.Principal {
	p, _ := ctx.Value(event.CallerKey{}).(*actor.Principal)
	return p
}

// WithoutCaller returns a context whose calls are made on behalf of no user.
func WithoutCaller(ctx context.Context) context.Context {
	return context.WithValue(ctx, event.CallerKey{}, (*actor.Principal)(nil))
}
