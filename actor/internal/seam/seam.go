package seam

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/private"
	"github.com/ringfence/ringfence/actor/tracing"
)

// SQL is the object's storage, with what a database must know of events.
type SQL interface {
	hosting.PageBackend
	DropScratch(ctx context.Context) error
	TryPages(ctx context.Context, entries []actor.Entry) error
	WritePagesOver(ctx context.Context, entries []actor.Entry, always bool) error

	WriteWhole(ctx context.Context, bytes, extra int, write func() error) error
	ExceedBound(ctx context.Context, err error)
	LackSpace(ctx context.Context)
	BeginOvertime(ctx context.Context)
	InOvertime(ctx context.Context) bool

	Event(ctx context.Context) (number uint32, deadline time.Time)
	Running(number uint32) bool
	AbortIfWritten(ctx context.Context, why error) error
	Fail(operation string, cause error) error
	GuardDeadline()
	Untimed(ctx context.Context) (end func())
	Begin(ctx context.Context) (private.Savepoint, error)
	MaySync(ctx context.Context) bool
	Moving() <-chan struct{}

	Notice(text string)
	Postpone(ctx context.Context, p Postponed) (event context.Context)
	CommitPostponed(ctx context.Context) error
}

// Postponed are an event's latest changes to a database, which are not yet in its batch.
type Postponed interface {
	// Commit adds them to the batch, if there are any. An error says that they are lost.
	Commit() error
}

// ErrDamaged is in the cause of a failure that a later try will meet again. Callers see its text.
var ErrDamaged = errors.New("the object's stored data is damaged")

// Flow is what the run of a flow tells its host, and asks it.
type Flow interface {
	Label(ctx context.Context, name string, failure error)
	Extend(ctx context.Context, d time.Duration)
	GiveWay(ctx context.Context, first bool) (pause time.Duration, yes bool)
	FlowFails(step string, f retry.Failure, stuck bool)
	Moving() <-chan struct{}
	Run() Run
}

// Run is what the run of a flow needs of its host's records.
type Run interface {
	RaiseVersion(ctx context.Context) error
	JSONArgument(ctx context.Context) []byte
	MessageError(tag string) string
	IsSending(tag string) (bool, error)
	CountStart()
	CountEnd(failed, canceled bool)
	IsHeld() bool
	JoinTrace(ctx context.Context, parent *tracing.Context)
	RequestPlace() Place
}

// Workflow is what the run of a workflow asks its host beyond Flow.
type Workflow interface {
	Places() Places
	Stopping() <-chan struct{}
}

// Places are those that Run.RequestPlace grants to the runs of one workflow on this node.
type Places interface {
	SetLimit(n int)
	Count() (running, waiting int)
	CountShards() (owned, all int)
}

// Place is a request to run one attempt within the class's limit of concurrent steps.
type Place interface {
	// Decided is closed when the place is granted, or when the run must stop waiting.
	Decided() <-chan struct{}
	IsGranted() bool
	// Release frees the place, or withdraws the request.
	Release()
}

// SoonKey is a key in the context of State.Schedule. With any value it says that the time is no
// further ahead than a retry. So the host may pull it in if a wrong clock has set it.
type SoonKey struct{}

// KeepAlarmKey is a key in the context of Storage.DeleteAll. With any value, the alarm stays.
type KeepAlarmKey struct{}

// ConstructorKey is a key in the context of State.BlockConcurrency. With any value it says that the
// section runs a script's constructor, so its timeout must not blame a call that the code lacks.
type ConstructorKey struct{}

// Script is what an object in JavaScript asks its host.
type Script interface {
	hosting.Backend
	Nester
	Caller(context.Context) actor.ID
	BeginAlarm(ctx, life context.Context) (isDue bool, _ error)
	Tenure() (shard int, token uint64)
	Inner(context.Context) bool
	ByUser(context.Context) bool
	Lease() Lease
	Submit(ctx context.Context, passed func(error)) error
	BeginSync(context.Context) (wait func() error, _ error)
	HasReceipt(context.Context) bool
	TakesSmallWrites(context.Context) bool
	InOvertime(context.Context) bool
	EnterScript(context.Context) error
	ReplaceScript()
	Moving() <-chan struct{}
	Break(text string, blameless bool)
	OnDrop(func())
	Origin() (method string)
	Linger(origin string, fn func(context.Context) error)
	Continue(func(context.Context) error)
	GuardSockets(closes func(reset bool) bool)
	DismissSockets()
	NoteStatus(ctx context.Context, status int)
	NoteMember(ctx context.Context, path string)
	NoteConstructor(ctx context.Context, thrown string)
	CurrentBookmark(context.Context) (string, error)
	BookmarkForTime(context.Context, time.Time) (string, error)
	RestoreNextSession(ctx context.Context, bookmark string) (undo string, _ error)
	BeginSession(context.Context) error
}

// Lease is the lease under which an activation runs. Any goroutine may use it, without an event.
type Lease interface {
	// Valid reports whether this node is known to own the shard now.
	Valid() bool
	// Check is Valid, but waits while a renewal is late. It fails if ctx or the lease ends.
	Check(ctx context.Context) error
}

// The close of a WebSocket whose object has lost what the socket depends on. The reason has the
// text of the original.
const (
	ResetCode   = 1012
	ResetReason = "Durable Object connection closed because the object was reset."
)

// ErrNoAlarmHandler is returned by a family's alarm handler if the object's own code has none.
var ErrNoAlarmHandler = errors.New("the class has no handler for alarms")

// Blameless is the cause of an error that the code of its object has not caused, such as a
// neighbour's loop. It does not count against the retries of that object's alarm.
type Blameless struct{}

func (Blameless) Error() string { return "the object has not caused the failure" }

// Replaced is the cause of an error with which an event ends because its object runs new code now.
// The event has not failed: an alarm or a message runs again at once.
type Replaced struct{}

func (Replaced) Error() string { return "new code has replaced the code of the event" }

// Sender may take the place of the argument of an object's call. The host calls Send when the call
// has passed the output gate, in the order of the calls of its Ref. Send must not block.
type Sender interface {
	Send(ctx context.Context, to actor.Ref) *actor.Pending
}

// HalfOpen is an object that gets the messages of a socket which it has closed, until the client
// has seen the close.
type HalfOpen interface{ ReadsAfterClose(Socket) bool }

// Socket is a WebSocket of an object in JavaScript.
type Socket interface {
	hosting.SocketBackend
	Share(ctx context.Context, binary bool, data []byte) error
	// Answered returns the last automatic response that the gateway has reported, in Unix ms, or 0.
	Answered() int64
}
