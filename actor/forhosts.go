package actor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"

	"github.com/ringfence/ringfence/actor/codec"
)

// These names are for packages that run objects or implement Ref. Classes and callers do not need
// them. Add no more: every name here is a promise, and stands in the index that users read.

// Backend is the storage behind a [Storage]. A host implements it, once for each activation.
//
// Each method returns an *Error: ErrNotInEvent if ctx is not, or does not descend from, the context
// of the activation's running event, and ErrMoved if the lease is over. Storage has checked the
// keys and the sizes of the values. The Backend checks the size of the batch. Keys are relative to
// the object. A Backend is safe for concurrent use. For hosts.
type Backend interface {
	// Get returns the encoded value under key. Neither side changes the bytes.
	Get(ctx context.Context, key string) (raw []byte, ok bool, err error)
	// GetMany returns the entries that exist, in ascending order. No key appears twice.
	GetMany(ctx context.Context, keys []string) ([]Entry, error)
	// Put adds writes to the event's batch: all of them, or none if it fails. No key appears twice.
	// The values' bytes belong to the Backend from then on.
	Put(ctx context.Context, entries []Entry, o PutOptions) error
	// Delete adds deletions to the event's batch, and returns how many of the keys existed. No key
	// appears twice.
	Delete(ctx context.Context, keys []string) (int, error)
	// DeleteAll removes all keys and the alarm, in the event's batch.
	DeleteAll(ctx context.Context) error
	// List returns the entries with o.Start <= key and, unless o.End is empty, key < o.End. If
	// o.Limit is not 0, it returns at most that many. StartAfter and Prefix are empty, because
	// Storage has made them part of Start and End. The range may be empty. The list ends with the
	// entry that brings it above maxBytes; more reports that this happened.
	List(ctx context.Context, o ListOptions, maxBytes int) (entries []Entry, more bool, err error)
	// Transaction runs fn in a critical section, with a new savepoint inside those that are open.
	// fn closes the savepoint before it returns. The error is that of fn, or says that the
	// activation was reset meanwhile. If the event ends before the transaction, the transaction is
	// rolled back.
	Transaction(ctx context.Context, fn func(Savepoint) error) error
	// Sync submits what the event has written, and waits until everything that the activation has
	// submitted is durable.
	Sync(ctx context.Context) error
	AlarmBackend
}

// AlarmBackend is the part of [Backend] that keeps the object's alarm. Times are positive, in
// milliseconds since the epoch. For hosts.
type AlarmBackend interface {
	// SetAlarm sets the alarm in the event's batch. It returns ErrBadArgument if the class has no
	// handler.
	SetAlarm(ctx context.Context, at int64) error
	// Alarm returns the time to which the alarm is set. ok is false if there is none, or if its
	// handler has just begun.
	Alarm(ctx context.Context) (at int64, ok bool, err error)
	// DeleteAlarm deletes the alarm in the event's batch.
	DeleteAlarm(ctx context.Context) error
}

// Savepoint marks a position in an event's writes. Each [Tx] has one. A host implements it, safe
// for concurrent use. For hosts.
type Savepoint interface {
	// Open reports whether the savepoint was neither committed nor rolled back.
	Open() bool
	// Commit closes the savepoint and keeps the writes made since. It does nothing and returns
	// false if the savepoint is not open, or if one inside it is.
	Commit() bool
	// Rollback closes the savepoint and undoes the writes made since. If savepoints inside it are
	// open, it closes them too if inner is set, and otherwise does nothing and returns false.
	Rollback(inner bool) bool
}

// PageBackend is a second key space of an object's storage, for packages that store files as pages,
// such as actor/sqlite. Storage does not list it, and [Storage.DeleteAll] removes it.
//
// The rules of [Backend] apply. Writes join the event's batch, and transactions roll them back. For
// hosts.
type PageBackend interface {
	// Page returns the value under a key. The caller must not change it. The host caches only
	// values with a key of one byte, because readers of pages have a cache of their own.
	Page(ctx context.Context, key string) (raw []byte, ok bool, err error)
	// WritePages adds writes to the event's batch: all of them, or none if it fails. A zero Value
	// removes the key. No key is empty or appears twice. The values' bytes belong to the host from
	// then on.
	WritePages(ctx context.Context, entries []Entry) error
	// OnDrop registers fn to run on its own goroutine after the activation is dropped for any
	// reason. A cancelled event may still be running at that time.
	OnDrop(fn func())
}

// Pages returns the pages of an object. It returns nil if the host has none. For hosts.
func Pages(s *State) PageBackend {
	b, _ := s.storage.b.(PageBackend)
	return b
}

// Runtime is what a State needs from its host besides storage. There is one for each activation. It
// is safe for concurrent use. For hosts.
type Runtime interface {
	// Object implements State.Object.
	Object(class, key string) Ref
	// WaitUntil implements State.WaitUntil.
	WaitUntil(fn func(context.Context) error)
	// BlockConcurrency implements State.BlockConcurrency.
	BlockConcurrency(ctx context.Context, fn func(context.Context) error) error
	// Await implements State.Await.
	Await(ctx context.Context, fn func(context.Context) error) error
	// Abort implements State.Abort. It does not return.
	Abort(reason error)
}

// SocketRuntime is implemented by a [Runtime] that supports WebSockets. For hosts.
type SocketRuntime interface {
	Sockets(ctx context.Context, tag string) ([]*Socket, error)
	Broadcast(ctx context.Context, tag string, m Message) error
}

// SocketBackend is the implementation behind a [Socket]. Hosts implement it. The Socket has checked
// the limits. For hosts.
type SocketBackend interface {
	ID() string
	// State returns the tags and the encoded attachment, which is nil if there is none.
	State() (tags []string, attachment []byte)
	// Keep replaces both.
	Keep(ctx context.Context, tags []string, attachment []byte) error
	Send(ctx context.Context, m Message) error
	Close(ctx context.Context, code int, text string) error
}

// StateConfig has the parts of a State. For hosts.
type StateConfig struct {
	ID      ID // zero: the Runtime has a method ID
	Backend Backend
	Logger  *slog.Logger // nil: the Runtime has a method Logger, which makes one when it is needed
	Runtime Runtime
}

// NewState returns a State. For hosts.
func NewState(c StateConfig) *State {
	s := new(State)
	InitState(s, c)
	return s
}

// InitState initialises s, which must be zero. s may be part of a host's own struct. For hosts.
func InitState(s *State, c StateConfig) {
	s.storage.b, s.runtime = c.Backend, c.Runtime
	if !c.ID.IsZero() || c.Logger != nil {
		s.given = &c
	}
}

// NewSocket returns a Socket. For hosts.
func NewSocket(b SocketBackend) *Socket { return &Socket{b} }

// Refusal returns the status and text of an error made by Refuse. For hosts.
func Refusal(err error) (status int, text string, ok bool) {
	if r := (*refusal)(nil); errors.As(err, &r) {
		return r.status, r.text, true
	}
	return 0, "", false
}

// NewValue returns a Value that shares raw. For hosts.
func NewValue(raw []byte) Value { return Value{raw: raw} }

// SharedBytes returns the encoded value, which must not be modified. For hosts.
func SharedBytes(v Value) []byte { return v.raw }

// CallerKey is the context key for the caller, a *Principal that never changes. For hosts.
type CallerKey struct{}

// CallerOf is Caller without a copy. It returns nil if no caller is set. For hosts.
func CallerOf(ctx context.Context) *Principal {
	p, _ := ctx.Value(CallerKey{}).(*Principal)
	return p
}

// CallOptions holds the settings of a call. For hosts.
type CallOptions struct {
	Idempotent string // empty: none
	Err        *Error // the call must fail with a copy of it; nil: the options are valid
}

// ApplyCallOptions returns the result of opts. For hosts.
func ApplyCallOptions(opts []CallOption) CallOptions {
	if len(opts) == 0 { // saves an allocation
		return CallOptions{}
	}
	var o CallOptions
	for _, opt := range opts {
		if opt != nil {
			opt(&o)
		}
	}
	return o
}

// Waiter waits for the reply to one call. Implementations of Ref give one to NewPending. For hosts.
type Waiter interface {
	Wait(ctx context.Context, reply any) error
}

// NewPending returns a Pending that waits with w. For hosts.
func NewPending(w Waiter) *Pending { return &Pending{w} }

// Instance holds the value that a constructor returned: the memory of one activation. For hosts.
type Instance struct{ v reflect.Value }

// Value returns what the constructor returned. For hosts.
func (i Instance) Value() any { return i.v.Interface() }

// New runs the constructor. For hosts.
func (c Class) New(ctx context.Context, s *State) (Instance, error) {
	v, err := c.d.newT(ctx, s)
	if err = failure(err); err != nil {
		return Instance{}, err
	}
	if k := v.Kind(); (k == reflect.Pointer || k == reflect.Interface) && v.IsNil() {
		return Instance{}, fmt.Errorf("the constructor of class %s returned nil without an error",
			c.d.name)
	}
	return Instance{v}, nil
}

// Upgrade upgrades the stored state to the class's version, as a transaction. For hosts.
func (c Class) Upgrade(ctx context.Context, s *State, from int) error {
	upgrade := c.d.opts.upgrade
	if upgrade == nil || *upgrade == nil {
		return nil
	}
	return s.storage.Transaction(ctx, func(ctx context.Context, _ *Tx) error {
		return (*upgrade)(ctx, s, from)
	})
}

// Fire runs the alarm handler, which the class must have. For hosts.
func (c Class) Fire(ctx context.Context, in Instance, info AlarmInfo) error {
	info.Scheduled = info.Scheduled.UTC() // in UTC, so that it is the same on every node
	_, _, err := c.d.alarm.Call(ctx, in, Arg{v: reflect.ValueOf(info)}, EncodingNone)
	return err
}

// Sockets reports whether the class accepts WebSockets, and whether it is a [SocketResumer]. For
// hosts.
func (c Class) Sockets() (accepts, resumes bool) { return c.d.sockets, c.d.resumes }

// RefusesAlarmRetry reports whether err contains a result of [NoAlarmRetry]. For hosts.
func RefusesAlarmRetry(err error) bool {
	var e *noRetry
	return errors.As(err, &e)
}

// Returned turns the error that a method or constructor returned into the one that its caller gets.
// The outcome is Ran. An *Error inside err keeps its code, application name and flags. Any other
// error becomes an application error without a name. For hosts.
func Returned(err error) *Error {
	out := &Error{Code: CodeApp}
	if e := (*Error)(nil); errors.As(err, &e) {
		*out = *e
	} else if errors.Is(err, context.DeadlineExceeded) {
		out.Code = CodeDeadline
	}
	if _, ok := err.(*Error); !ok {
		// The text around the error is useful, and contains the name and the object already.
		out.Message = err.Error()
	} else if out.Message == "" {
		out.Message = out.text()
	}
	out.Outcome, out.Remote = Ran, true
	return out
}

// CheckJSON finds mistakes in a hand-written argument. Decode accepts some of them, as
// encoding/json does: null for a number, string or boolean, and fields that the method does not
// know. Programs may send these, because a caller may be newer than the class. CheckJSON also
// reports other errors, because its messages name the field, the value and the expected form.
// For hosts.
func (m *Method) CheckJSON(arg []byte) error {
	if m.Arg == nil || !json.Valid(arg) {
		return nil // Decode reports this error
	}
	return codec.CheckJSON(m.Arg, arg)
}

// CheckText refuses JSON with text that encoding/json would change silently: invalid UTF-8 and
// halves of surrogate pairs. Two names could become one. For hosts.
func CheckText(b []byte) error { return codec.CheckText(b) }
