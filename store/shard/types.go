package shard

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/ring"
)

// Token identifies one owner's time with a shard. It is the log index of the accepted acquire, so
// the tokens of a shard only grow. 0 means none.
type Token uint64

// Write is one change of a shard's state. It stores Value under Key. With Delete, it removes Key
// instead. With Delete and an End that is not nil, it removes all keys from Key up to, but not
// including, End; none if End is not after Key. End without Delete has no meaning. Keys are
// relative to the shard; those of an object begin with its [ObjectPrefix].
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

// Reader reads a shard's applied state. It is safe for concurrent use. Keys are relative to the
// shard.
type Reader interface {
	// Get returns the value of key. The caller owns the bytes.
	Get(key []byte) (value []byte, ok bool, err error)
	// Scan calls fn for the keys in [start, end) in ascending byte order, or descending if reverse,
	// until fn returns false. key and value are valid only during the call. A nil end means the end
	// of the shard.
	Scan(start, end []byte, reverse bool, fn func(key, value []byte) bool) error
}

// ValueError ends a Scan at a key whose value cannot be read. Other keys may be intact.
type ValueError struct {
	Key []byte
	Err error
}

func (e *ValueError) Error() string { return e.Err.Error() }
func (e *ValueError) Unwrap() error { return e.Err }

// View is a shard's state at one moment. It keeps old data on disk, so close it soon.
type View interface {
	Reader
	// Close frees the view. No read may be in progress.
	Close() error
}

// Viewer is a Reader that can hold its state still. The leases and the copies of a node are
// Viewers.
type Viewer interface {
	// View returns the present state. It can still be read after the lease has ended.
	View() (View, error)
}

// Lease is an owner's right to a shard. It has one token for its whole life and is never reused for
// another. All methods are safe for concurrent use. Only Check may block.
type Lease interface {
	// Reader fails with a *MovedError once the lease has ended.
	Reader
	Shard() ring.ShardID
	Token() Token
	// Epoch is the epoch of the ring in the acquire.
	Epoch() ring.Epoch
	// Orphaned reports whether the previous owner lost the shard without releasing it, and was not
	// this process: see Fence.Orphaned.
	Orphaned() bool
	// Valid reports, without blocking, whether an event may start or use storage now. That requires
	// that this node leads the shard in the token's term and knows of no newer token. It must also
	// have promises from a majority or, if Proves is false, have heard from a majority within an
	// election timeout.
	Valid() bool
	// Proves reports whether Valid and Check prove that no other node owned the shard at that
	// moment, even if this node was cut off. The answer is the same for all leases of a node. If it
	// is false, only a confirming round proves that.
	Proves() bool
	// Check is like Valid, but waits if the answer is not known: no majority has responded
	// recently, and the token is not superseded. It waits about one election timeout at most. The
	// error is a *MovedError or that of ctx.
	Check(ctx context.Context) error
	// Commit submits one batch. It takes effect after all batches submitted earlier under this
	// token. The batches of a lease are numbered 1, 2, 3 … in the order of the calls, and pos is
	// the batch's number. Commit never blocks, and owns writes and their bytes afterwards. The
	// result comes as Owner.Applied or Owner.Lost. Commit returns ErrTokenEnded if the token has
	// ended, ErrBusy if too many bytes are queued, and the error of CheckBatch.
	Commit(writes []Write) (pos uint64, err error)
	// Confirm requests confirming round n. The round begins after this call, and the answer comes
	// as Owner.Confirmed. The caller numbers rounds 1, 2, 3 …
	Confirm(n uint64)
}

// Owner is notified of changes in the shards that this node owns. The driver's goroutine calls the
// methods. They must not block, so they hand work to other goroutines. For one shard, calls come in
// order: Opened(l1), Applied*…, Lost(t1), Opened(l2), …
type Owner interface {
	// Opened: this node's acquire is applied. The lease can read everything written under older
	// tokens.
	Opened(l Lease)
	// Applied: all batches up to pos are applied, and the lease can read them. They are durable in
	// the logs of a majority. This node may store their effects later.
	Applied(s ring.ShardID, t Token, pos uint64)
	// Confirmed: a majority has answered confirming round n of this token, and so all earlier
	// rounds.
	Confirmed(s ring.ShardID, t Token, n uint64)
	// Lost: the token has ended. Batches after the last Applied may or may not take effect, so
	// their callers are told that the call may have run.
	Lost(s ring.ShardID, t Token, why *MovedError)
}

// MovedText is the error text of a storage access after the lease has ended. Cloudflare's Durable
// Objects use the same text.
const MovedText = "cannot access storage because object has moved to a different machine"

// MovedError says that a lease has ended. The Held fields are those of the lease. The Current
// fields are what is known now, or 0.
type MovedError struct {
	Shard        ring.ShardID
	HeldToken    Token
	HeldEpoch    ring.Epoch
	CurrentToken Token
	CurrentEpoch ring.Epoch
	CurrentOwner ring.NodeID
	Reason       string
	// IsCutOff says that no other owner is known, and the majority may have stopped answering.
	IsCutOff bool
}

func (e *MovedError) Error() string {
	return fmt.Sprintf("%s (shard %d, held token %d of epoch %d, current token %d of epoch %d: %s)",
		MovedText, e.Shard, e.HeldToken, e.HeldEpoch, e.CurrentToken, e.CurrentEpoch, e.Reason)
}

var (
	// ErrTokenEnded means that the token of a batch has ended. Nothing was submitted.
	ErrTokenEnded = errors.New("store: token has ended")
	// ErrBusy means that too many bytes of this shard wait to be committed. Nothing was submitted.
	ErrBusy = errors.New("store: too many bytes wait to be committed")
)

// The kinds of keys in a shard's state. New kinds get higher numbers, and a number keeps its
// meaning forever.
const (
	kindObject byte = 1
	kindSystem byte = 2 // the system shard's records
	kindMeta   byte = 3 // the host's records about objects
	kindAlarm  byte = 4 // the index of alarms
	kindCrash  byte = 5 // objects that may have crashed their owner's process
	kindState  byte = 6 // for each class, the highest stored state version
	// objects that came from another cluster; only in sessions of `dev --from`
	kindFetched byte = 7
	kindReceipt byte = 8 // the last changes by operators that took effect
	kindImport  byte = 9 // objects of which an import has stored only a part
	// objects that are closed, because they are being rewound
	kindRewind   byte = 10
	kindRestored byte = 11 // when a restore made this shard
	kindPost     byte = 12 // the messages that wait
	kindIndex    byte = 13 // the entries of the classes' indexes
	kindUses     byte = 14 // classes whose objects may have schedules, an expiry or index entries
	kindStarted  byte = 15 // objects that Autostart has activated
	kindHold     byte = 16 // holds of the shard, of classes and of objects
	kindPart     byte = 17 // the writes of large events, until they are folded
)

// The host's records about an object. New records get higher numbers, and a number keeps its
// meaning forever. Each needs a row in records.go.
const (
	MetaAlarm byte = 1 // the object's alarm
	MetaReply byte = 2 // result of a call with an idempotency key, which follows
	MetaSize  byte = 4 // stored bytes, if the object's class limits them
	MetaState byte = 5 // version of the object's state, if it is not 0
	// MetaSockets has the subscriptions with WebSockets of the object.
	MetaSockets byte = 6
	// MetaRestored has the time of the object's last rewind: see AppendRestored.
	MetaRestored byte = 7
	// Packages actor/host/work and actor/host/post define the next six.
	MetaExpiry    byte = 8  // when the object is deleted
	MetaHold      byte = 9  // its schedules, messages and expiry are held back
	MetaIndexes   byte = 10 // its entries in the indexes of its class
	MetaSchedules byte = 11 // begins the keys of its schedules
	MetaMessages  byte = 12 // begins the keys of the messages that it has sent, while they wait
	MetaReceipts  byte = 13 // begins the keys that say which messages it has received
	// MetaFolding says that a large event is committed, and not yet folded.
	MetaFolding byte = 14
	// Package actor/host/work defines the next two.
	MetaHashes byte = 15 // begins the keys of its older idempotency keys, by their hashes
	MetaSweep  byte = 16 // when the next of those are removed
	// MetaWriter has the version of the Worker that last wrote the object: see Stamp.
	MetaWriter byte = 17
	// MetaUndos has the undo points of the rewinds that its code has asked for: see AddUndo.
	MetaUndos byte = 18
	// MetaPages begins the keys of the object's pages, which are not records of the host: see
	// PagePrefix. Records have lower numbers, so that they can be read without the pages.
	MetaPages byte = 128
)

// MetaKey returns the key of a host's record about an object: kind ‖ class ‖ 0 ‖ key ‖ 0 ‖ record.
// Neither class nor key may contain NUL.
func MetaKey(class, key string, record byte) []byte {
	b := appendObject(make([]byte, 0, len(class)+len(key)+4), kindMeta, class, key)
	return append(b, record)
}

// SystemKey returns the key of a record of the system shard.
func SystemKey(name string) []byte { return append([]byte{kindSystem}, name...) }

// ObjectPrefix returns the prefix of all keys in an object's storage: kind ‖ class ‖ 0 ‖ key ‖ 0.
// Neither class nor key may contain NUL.
func ObjectPrefix(class, key string) []byte {
	return AppendObjectPrefix(make([]byte, 0, len(class)+len(key)+3), class, key)
}

// AppendObjectPrefix appends ObjectPrefix.
func AppendObjectPrefix(b []byte, class, key string) []byte {
	return appendObject(b, kindObject, class, key)
}

func appendObject(b []byte, kind byte, class, key string) []byte {
	b = append(append(b, kind), class...)
	b = append(append(b, 0), key...)
	return append(b, 0)
}

// IsObjectKey reports whether key belongs to what an object itself has stored: its storage or its
// pages.
func IsObjectKey(key []byte) bool {
	_, isPage := PageName(key)
	return isPage || len(key) > 0 && key[0] == kindObject
}

// PrefixEnd returns the lowest key after all keys with the prefix, or nil if there is none.
func PrefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i]++; end[i] != 0 {
			return end[:i+1]
		}
	}
	return nil
}
