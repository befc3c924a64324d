package shard

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/ring"
)

// A Token identifies one owner's tenure of a shard. It is the log index of the accepted acquire, so
// a shard's tokens only increase. Zero means no token.
type Token uint64

// A Write is one change to a shard's state:
//
//   - By default, it stores Value under Key.
//   - If Delete is set and End is nil, it deletes Key.
//   - If Delete is set and End is not nil, it deletes the range [Key, End), which is empty unless
//     End sorts after Key.
//
// End is meaningless without Delete. Keys are relative to the shard, and an object's keys begin
// with its [ObjectPrefix].
type Write struct {
	Key    []byte
	Value  []byte
	End    []byte
	Delete bool
}

// IsRange reports whether w removes a range of keys.
func (w *Write) IsRange() bool { return w.Delete && w.End != nil }

// Removes reports whether w removes key.
func (w *Write) Removes(key []byte) bool {
	if w.IsRange() {
		return bytes.Compare(w.Key, key) <= 0 && bytes.Compare(key, w.End) < 0
	}
	return w.Delete && bytes.Equal(w.Key, key)
}

// A Reader reads a shard's applied state. It is safe for concurrent use. Keys are relative to the
// shard.
type Reader interface {
	// Get returns the value stored under key. The caller owns the returned bytes.
	Get(key []byte) (value []byte, ok bool, err error)
	// Scan calls fn for each key in [start, end) until fn returns false. Keys are visited in
	// ascending byte order, or descending if reverse is set. A nil end means the end of the shard.
	// key and value are valid only during the call to fn.
	Scan(start, end []byte, reverse bool, fn func(key, value []byte) bool) error
}

// A ValueError ends a Scan at a key whose value cannot be read. Other keys may be intact.
type ValueError struct {
	Key []byte
	Err error
}

func (e *ValueError) Error() string { return e.Err.Error() }
func (e *ValueError) Unwrap() error { return e.Err }

// A View is a point-in-time snapshot of a shard's state. It pins old data on disk, so close it
// promptly.
type View interface {
	Reader
	// Close releases the view. No read may be in progress.
	Close() error
}

// A Viewer is a [Reader] that can take a snapshot of its state. A node's leases and replicas
// implement it.
type Viewer interface {
	// View returns the current state, which stays readable even after the lease ends.
	View() (View, error)
}

// A Lease is an owner's right to a shard. It is bound to a single token and never reused for
// another. All methods are safe for concurrent use, and only Check may block.
type Lease interface {
	// Reads fail with a *MovedError once the lease has ended.
	Reader
	Shard() ring.ShardID
	Token() Token
	// Epoch returns the ring epoch recorded in the acquire.
	Epoch() ring.Epoch
	// Orphaned reports whether the previous owner was another process and lost the shard without
	// releasing it. See [Fence.Orphaned].
	Orphaned() bool
	// Valid reports, without blocking, whether an event may start or access storage now. This node
	// must be leading the shard in the token's term, and must know of no newer token. It must also
	// hold promises from a majority or, if Proves is false, have heard from a majority within an
	// election timeout.
	Valid() bool
	// Proves reports whether a successful Valid or Check proves that no other node owned the shard
	// at that moment, even if this node was cut off. If not, only a confirming round provides that
	// proof. The result is the same for all leases on a node.
	Proves() bool
	// Check is like Valid, but waits while the answer is unknown, meaning that no majority has
	// responded recently but the token has not been superseded. It waits for about one election
	// timeout at most. The error is either a *MovedError or ctx's error.
	Check(ctx context.Context) error
	// Commit submits a batch, which takes effect after all batches submitted earlier under this
	// token. It returns the batch's number, counting from 1 in call order. Commit never blocks, and
	// takes ownership of writes and their bytes. The outcome is reported through Owner.Applied or
	// Owner.Lost.
	//
	// Commit returns ErrTokenEnded if the token has ended, ErrBusy if too many bytes are queued, or
	// an error from CheckBatch.
	Commit(writes []Write) (pos uint64, err error)
	// Confirm requests confirming round n, which asks a majority whether this node still leads. The
	// round starts after this call, and its answer is reported through Owner.Confirmed. The caller
	// numbers rounds consecutively from 1.
	Confirm(n uint64)
}

// An Owner is notified about changes to the shards that this node owns. Its methods are called on
// the driver's goroutine and must not block, so they should hand work to other goroutines. For each
// shard, the calls arrive in order: Opened(l1), any number of Applied, Lost(t1), Opened(l2), and so
// on.
type Owner interface {
	// Opened reports that this node's acquire is applied. The lease can read everything written
	// under older tokens.
	Opened(l Lease)
	// Applied reports that all batches up to pos are applied and readable through the lease. They
	// are durable in a majority's logs, although this node may not store their effects until later.
	Applied(s ring.ShardID, t Token, pos uint64)
	// Confirmed reports that a majority answered this token's confirming round n, which also
	// confirms all earlier rounds.
	Confirmed(s ring.ShardID, t Token, n uint64)
	// Lost reports that the token has ended. Batches after the last Applied may or may not take
	// effect, so their callers are told that the call may have run.
	Lost(s ring.ShardID, t Token, why *MovedError)
}

// MovedText is the error text for accessing storage after the lease has ended. It matches the text
// used by Cloudflare's Durable Objects.
const MovedText = "cannot access storage because object has moved to a different machine"

// A MovedError reports that a lease has ended. The Held fields describe that lease. The Current
// fields describe the latest known owner, and are 0 if unknown.
type MovedError struct {
	Shard        ring.ShardID
	HeldToken    Token
	HeldEpoch    ring.Epoch
	CurrentToken Token
	CurrentEpoch ring.Epoch
	CurrentOwner ring.NodeID
	Reason       string
	// IsCutOff is true if no other owner is known and the majority may have stopped responding.
	IsCutOff bool
}

func (e *MovedError) Error() string {
	return fmt.Sprintf("%s (shard %d, held token %d of epoch %d, current token %d of epoch %d: %s)",
		MovedText, e.Shard, e.HeldToken, e.HeldEpoch, e.CurrentToken, e.CurrentEpoch, e.Reason)
}

var (
	// ErrTokenEnded means that a batch's token has ended. Nothing was submitted.
	ErrTokenEnded = errors.New("store: token has ended")
	// ErrBusy means that too many bytes are waiting to be committed in this shard. Nothing was
	// submitted.
	ErrBusy = errors.New("store: too many bytes wait to be committed")
)

// Each key in a shard's state begins with one of these kinds. New kinds get higher numbers, and a
// number never changes its meaning.
const (
	kindObject byte = 1
	kindSystem byte = 2 // the system shard's records
	kindMeta   byte = 3 // the host's records about objects
	kindAlarm  byte = 4 // the alarm index
	kindCrash  byte = 5 // objects that may have crashed their owner's process
	kindState  byte = 6 // each class's highest stored state version
	// objects fetched from another cluster; used only by `dev --from`
	kindFetched byte = 7
	kindReceipt byte = 8 // the most recent operator changes that took effect
	kindImport  byte = 9 // partly imported objects
	// objects closed for a rewind
	kindRewind   byte = 10
	kindRestored byte = 11 // when a restore created this shard
	kindPost     byte = 12 // pending messages
	kindIndex    byte = 13 // entries in the classes' indexes
	kindUses     byte = 14 // classes whose objects may use schedules, expiry or indexes
	kindStarted  byte = 15 // objects activated by Autostart
	kindHold     byte = 16 // holds on the shard, on classes and on objects
	kindPart     byte = 17 // large events' writes, until they are folded
)

// The records that the host keeps about an object. New records get higher numbers, and a number
// never changes its meaning. Each record needs a row in records.go.
const (
	MetaAlarm byte = 1 // the object's alarm
	MetaReply byte = 2 // a call's result; followed by the call's idempotency key
	MetaSize  byte = 4 // stored bytes, if the object's class limits them
	MetaState byte = 5 // the object's state version, unless it is 0
	// MetaSockets lists the subscriptions holding the object's WebSockets.
	MetaSockets byte = 6
	// MetaRestored records when the object was last rewound. See [AppendRestored].
	MetaRestored byte = 7
	// Packages actor/host/work and actor/host/post define the next six.
	MetaExpiry    byte = 8  // when the object will be deleted
	MetaHold      byte = 9  // its schedules, messages and expiry are held back
	MetaIndexes   byte = 10 // its entries in its class's indexes
	MetaSchedules byte = 11 // prefix for its schedules
	MetaMessages  byte = 12 // prefix for the pending messages it has sent
	MetaReceipts  byte = 13 // prefix for the keys recording which messages it received
	// MetaFolding marks a large event that is committed but not yet folded.
	MetaFolding byte = 14
	// Package actor/host/work defines the next two.
	MetaHashes byte = 15 // prefix for its older idempotency keys, stored by hash
	MetaSweep  byte = 16 // when to remove the next MetaHashes entries
	// MetaWriter records the Worker version that last wrote the object. See [Stamp].
	MetaWriter byte = 17
	// MetaUndos lists the undo points for rewinds requested by the object's code. See [AddUndo].
	MetaUndos byte = 18
	// MetaPages is the prefix for the object's pages, which are not host records; see [PagePrefix].
	// Records use lower numbers so that they can be scanned without reading the pages.
	MetaPages byte = 128
)

// MetaKey returns the key for one of the host's records about an object: kind ‖ class ‖ 0 ‖ key ‖ 0
// ‖ record. Neither class nor key may contain NUL.
func MetaKey(class, key string, record byte) []byte {
	b := appendObject(make([]byte, 0, len(class)+len(key)+4), kindMeta, class, key)
	return append(b, record)
}

// SystemKey returns the key for a record in the system shard.
func SystemKey(name string) []byte { return append([]byte{kindSystem}, name...) }

// ObjectPrefix returns the prefix shared by all keys in an object's storage: kind ‖ class ‖ 0 ‖ key
// ‖ 0. Neither class nor key may contain NUL.
func ObjectPrefix(class, key string) []byte {
	return AppendObjectPrefix(make([]byte, 0, len(class)+len(key)+3), class, key)
}

// AppendObjectPrefix appends the [ObjectPrefix] to b.
func AppendObjectPrefix(b []byte, class, key string) []byte {
	return appendObject(b, kindObject, class, key)
}

func appendObject(b []byte, kind byte, class, key string) []byte {
	b = append(append(b, kind), class...)
	b = append(append(b, 0), key...)
	return append(b, 0)
}

// IsObjectKey reports whether key holds data stored by the object itself, in either its storage or
// its pages.
func IsObjectKey(key []byte) bool {
	_, isPage := PageName(key)
	return isPage || len(key) > 0 && key[0] == kindObject
}

// PrefixEnd returns the smallest key that sorts after all keys with the prefix, or nil if there is
// none.
func PrefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i]++; end[i] != 0 {
			return end[:i+1]
		}
	}
	return nil
}
