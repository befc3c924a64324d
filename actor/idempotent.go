package actor

import "time"

// Limits of what an object stores for calls with idempotency keys, see [Idempotent].
const (
	MaxIdempotencyKey    = 256       // bytes of a key
	IdempotentKeys       = 1024      // newest keys, which an object remembers however old they are
	IdempotentSmallBytes = 1 << 10   // bytes of a reply that stays as long as its key
	IdempotentBytes      = 1 << 20   // bytes of the larger replies that an object keeps
	IdempotentReplyBytes = 256 << 10 // bytes of one reply; a larger one is not stored
	// These replace MaxBatchKeys and MaxBatchBytes for events with an idempotency key.
	IdempotentBatchKeys  = 8_000
	IdempotentBatchBytes = 6 << 20
)

// DefaultIdempotencyTTL applies to a class without the option [IdempotencyTTL].
const DefaultIdempotencyTTL = 24 * time.Hour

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
// (see [WithCaller]) sends a key that another user has used for this object. If the holder of a
// certificate or token has used it, such a user gets [ErrNotStored] instead of that caller's reply.
//
// An object remembers a key for 24 hours, or for its class's [IdempotencyTTL], and its newest 1,024
// keys for any time. DeleteAll forgets none. If the client's own retry outlives that, it does not
// run, but fails with [ErrInterrupted] and MayHaveRun. A new call with a forgotten key runs again.
// Keys that begin with "ringfence.auto:" or "socket.close " are reserved, and counted apart.
//
//   - The reply is in the same batch as the writes only if the method submits nothing before its
//     end. Before the method goes outside (Await, a call to another object), or writes before a
//     Sync, the object records that the call has begun. If the call is then interrupted by a crash,
//     a reset or the loss of the lease, it is not run again. Calls with its key fail with
//     [ErrInterrupted] and MayHaveRun.
//   - A reply of up to 1 KiB stays as long as its key. Of larger ones, the newest keys keep 1 MiB,
//     and a reply of more than 256 KiB is never stored. Without the reply, a later call with the
//     key fails with [ErrNotStored] and Ran.
func Idempotent(key string) CallOption {
	return func(o *callOptions) { *o = callOptions{IsIdempotent: true, Key: key} }
}
