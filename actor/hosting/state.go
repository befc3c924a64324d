package hosting

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// Backend is the storage behind an [actor.Storage]. A host implements it, once for each activation.
//
// Each method returns an *Error: ErrNotInEvent if ctx is not, or does not descend from, the context
// of the activation's running event, and ErrMoved if the lease is over. Storage has checked the
// keys and the sizes of the values. The Backend checks the size of the batch. Keys are relative to
// the object. Times are in milliseconds since the epoch. Arguments and values are msgpack, or nil.
// A Backend is safe for concurrent use.
type Backend interface {
	// Get returns the encoded value under key. Neither side changes the bytes.
	Get(ctx context.Context, key string) (raw []byte, ok bool, err error)
	// GetMany returns the entries that exist, in ascending order. No key appears twice.
	GetMany(ctx context.Context, keys []string) ([]actor.Entry, error)
	// Put adds writes to the event's batch: all of them, or none if it fails. No key appears twice.
	// The values' bytes belong to the Backend from then on.
	Put(ctx context.Context, entries []actor.Entry, o private.PutOptions) error
	// Delete adds deletions to the event's batch, and returns how many of the keys existed. No key
	// appears twice.
	Delete(ctx context.Context, keys []string) (int, error)
	// DeleteAll removes all keys and the alarm, in the event's batch.
	DeleteAll(ctx context.Context) error
	// List returns the entries with o.Start <= key and, unless o.End is empty, key < o.End. If
	// o.Limit is not 0, it returns at most that many. StartAfter and Prefix are empty, because
	// Storage has made them part of Start and End. The range may be empty. The list ends with the
	// entry that brings it above maxBytes; more reports that this happened.
	List(ctx context.Context, o actor.ListOptions,
		maxBytes int) (entries []actor.Entry, more bool, err error)
	// Transaction runs fn in a critical section, with a new savepoint inside those that are open.
	// fn closes the savepoint before it returns. The error is that of fn, or says that the
	// activation was reset meanwhile. If the event ends before the transaction, the transaction is
	// rolled back.
	Transaction(ctx context.Context, fn func(private.Savepoint) error) error
	// Sync submits what the event has written, and waits until everything that the activation has
	// submitted is durable.
	Sync(ctx context.Context) error
	// Restored implements State.Restored.
	Restored(ctx context.Context) (time.Time, error)

	// SetAlarm sets the alarm in the event's batch. It returns ErrBadArgument if the class has no
	// handler.
	SetAlarm(ctx context.Context, at int64) error
	// Alarm returns the time to which the alarm is set. ok is false if there is none, or if its
	// handler has just begun.
	Alarm(ctx context.Context) (at int64, ok bool, err error)
	// DeleteAlarm deletes the alarm in the event's batch.
	DeleteAlarm(ctx context.Context) error

	// Schedule takes either at, or spec and zone.
	Schedule(ctx context.Context, name string, at int64, spec, zone, method string,
		arg []byte) error
	Unschedule(ctx context.Context, name string) error
	Schedules(ctx context.Context) ([]actor.Scheduled, error)
	SendMessage(ctx context.Context, to actor.ID, method string, arg []byte,
		replyTo, tag string) error
	SetExpiry(ctx context.Context, at int64) error
	Expiry(ctx context.Context) (int64, error)
	SetIndex(ctx context.Context, index string, by any, value []byte) error
}

// PageBackend is a second key space of an object's storage, for packages that store files as pages,
// such as actor/sqlite. Storage does not list it, and [actor.Storage.DeleteAll] removes it.
//
// The rules of [Backend] apply. Writes join the event's batch, and transactions roll them back.
type PageBackend interface {
	// Page returns the value under a key. The caller must not change it. The host caches only
	// values with a key of one byte, because readers of pages have a cache of their own.
	Page(ctx context.Context, key string) (raw []byte, ok bool, err error)
	// WritePages adds writes to the event's batch: all of them, or none if it fails. A zero Value
	// removes the key. No key is empty or appears twice. The values' bytes belong to the host from
	// then on.
	WritePages(ctx context.Context, entries []actor.Entry) error
	// OnDrop registers fn to run on its own goroutine after the activation is dropped for any
	// reason. A cancelled event may still be running at that time.
	OnDrop(fn func())
}

// Runtime implements the methods of [actor.State] that have the same names. There is one for each
// activation. It is safe for concurrent use.
type Runtime interface {
	ID() actor.ID
	Logger() *slog.Logger
	Object(class, key string) actor.Ref
	Find(ctx context.Context, q actor.Query) ([]actor.Found, error)
	WaitUntil(fn func(context.Context) error)
	BlockConcurrency(ctx context.Context, fn func(context.Context) error) error
	Await(ctx context.Context, fn func(context.Context) error) error
	// Abort does not return.
	Abort(reason error)
	Sockets(ctx context.Context, tag string) ([]*actor.Socket, error)
	Broadcast(ctx context.Context, tag string, m actor.Message) error
}

// NewState returns the State of an activation.
func NewState(b Backend, r Runtime) *actor.State {
	s := new(actor.State)
	InitState(s, b, r)
	return s
}

// InitState initialises s, which must be zero. s may be part of a host's own struct.
func InitState(s *actor.State, b Backend, r Runtime) {
	*private.Open(s.Storage()) = b
	*private.Open(s) = r
}

// Pages returns the pages of an object. It returns nil if the Backend has none.
func Pages(s *actor.State) PageBackend {
	b, _ := private.Get(s.Storage()).(PageBackend)
	return b
}

// NewValue returns a Value that shares raw.
func NewValue(raw []byte) actor.Value { return actor.Value(private.NewValue(raw)) }

// SharedBytes returns the encoded value, which must not be modified.
func SharedBytes(v actor.Value) []byte { return private.Value(v).Bytes() }
