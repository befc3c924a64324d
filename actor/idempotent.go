package actor

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Limits of what an object stores for calls with idempotency keys, see [Idempotent].
const (
	MaxIdempotencyKey    = 256       // bytes of a key
	IdempotentKeys       = 1024      // keys that an object remembers
	IdempotentBytes      = 1 << 20   // bytes of these keys, with their replies and methods
	IdempotentReplyBytes = 256 << 10 // bytes of one reply; a larger one is not stored
	// These replace MaxBatchKeys and MaxBatchBytes for events with an idempotency key.
	IdempotentBatchKeys  = 8_000
	IdempotentBatchBytes = 6 << 20
)

// Idempotent makes a call take effect at most once, however often it is sent. key names the call
// among all calls of the object. The caller chooses it.
//
// The method's writes and its reply, which may be an application error, are stored in one batch. A
// later call with the same key does not run the method. It returns the stored reply, even much
// later or after a crash or hand-over. So a caller may retry with the same key after any outcome
// but [Ran]. The client retries automatically until the deadline, after a lost connection and after
// [MayHaveRun] with Retryable.
//
// key is 1 to 256 bytes of UTF-8 without NUL. Otherwise the call fails with [ErrBadArgument]. The
// same happens if an earlier call with the key had another method or argument. Arguments are
// compared as they were sent: JSON differs from msgpack. It also happens if a user of a gateway
// (see [WithCaller]) sends a key that another user has used for this object.
//
// An object remembers its last 1,024 keys, as long as their replies together take no more than
// 1 MiB. When a key is added that exceeds this, the oldest keys are forgotten. A call with a
// forgotten key runs again. The age of a key does not matter, and DeleteAll forgets none.
// Keys that begin with "ringfence.auto:" or "socket.close " are reserved, and counted apart.
//
//   - The reply is in the same batch as the writes only if the method submits nothing before its
//     end. Before the method goes outside (Await, a call to another object), or writes before a
//     Sync, the object records that the call has begun. If the call is then interrupted by a crash,
//     a reset or the loss of the lease, it is not run again. Calls with its key fail with
//     [ErrInterrupted] and MayHaveRun.
//   - A reply of more than 256 KiB is not stored. A later call with its key fails with
//     [ErrNotStored] and Ran.
func Idempotent(key string) CallOption {
	return func(o *CallOptions) {
		o.Idempotent = key
		if err := CheckIdempotencyKey(key); err != nil {
			o.Err = err
		}
	}
}

// CheckIdempotencyKey returns an error if key is not a valid idempotency key. For hosts.
func CheckIdempotencyKey(key string) *Error {
	why := ""
	switch {
	case key == "":
		why = "is empty"
	case len(key) > MaxIdempotencyKey:
		why = "is too long"
	case !utf8.ValidString(key):
		why = "is not valid UTF-8"
	case strings.IndexByte(key, 0) >= 0:
		why = "contains a NUL"
	default:
		return nil
	}
	return &Error{Code: CodeBadArgument, Outcome: DidNotRun,
		Message: fmt.Sprintf("the idempotency key %.40q %s: want 1 to %d bytes of UTF-8 "+
			"without NUL", key, why, MaxIdempotencyKey)}
}
