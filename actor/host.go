package actor

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// A host implements these interfaces. Package hosting exports and documents them, and fills the
// slots, so it compiles only while its interfaces cover these.
type (
	backendSlot = private.Slot[backend]
	runtimeSlot = private.Slot[runtime]
	socketSlot  = private.Slot[socketBackend]
)

type backend interface {
	Get(ctx context.Context, key string) (raw []byte, ok bool, err error)
	GetMany(ctx context.Context, keys []string) ([]Entry, error)
	Put(ctx context.Context, entries []Entry, o private.PutOptions) error
	Delete(ctx context.Context, keys []string) (int, error)
	DeleteAll(ctx context.Context) error
	List(ctx context.Context, o ListOptions, maxBytes int) (entries []Entry, more bool, err error)
	Transaction(ctx context.Context, fn func(private.Savepoint) error) error
	Sync(ctx context.Context) error
	Restored(ctx context.Context) (time.Time, error)

	SetAlarm(ctx context.Context, at int64) error
	Alarm(ctx context.Context) (at int64, ok bool, err error)
	DeleteAlarm(ctx context.Context) error

	Schedule(ctx context.Context, name string, at int64, spec, zone, method string,
		arg []byte) error
	Unschedule(ctx context.Context, name string) error
	Schedules(ctx context.Context) ([]Scheduled, error)
	SendMessage(ctx context.Context, to ID, method string, arg []byte, replyTo, tag string) error
	SetExpiry(ctx context.Context, at int64) error
	Expiry(ctx context.Context) (int64, error)
	SetIndex(ctx context.Context, index string, by any, value []byte) error
}

type runtime interface {
	ID() ID
	Logger() *slog.Logger
	Object(class, key string) Ref
	Find(ctx context.Context, q Query) ([]Found, error)
	WaitUntil(fn func(context.Context) error)
	BlockConcurrency(ctx context.Context, fn func(context.Context) error) error
	Await(ctx context.Context, fn func(context.Context) error) error
	Abort(reason error)
	Sockets(ctx context.Context, tag string) ([]*Socket, error)
	Broadcast(ctx context.Context, tag string, m Message) error
}

type socketBackend interface {
	ID() string
	Storage() *Storage
	State() (tags []string, attachment []byte)
	Keep(ctx context.Context, tags []string, attachment []byte) error
	Send(ctx context.Context, m Message) error
	Close(ctx context.Context, code int, text string) error
}

func (s *Storage) backend() backend      { return private.Content(s.backendSlot) }
func (s *State) runtime() runtime        { return private.Content(s.runtimeSlot) }
func (s *Socket) backend() socketBackend { return private.Content(s.socketSlot) }
