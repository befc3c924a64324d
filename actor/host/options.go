package host

import (
	"context"
	"log/slog"
	"reflect"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host/internal/results"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/memory"
)

// Options of a Host. Zero fields mean the defaults.
type Options struct {
	Logger *slog.Logger // default slog.Default()
	// Objects makes references for objects that call others. [Chain] reads the context of such a
	// call. If Objects is nil, the calls are refused.
	Objects func(actor.ID) actor.Ref
	// Find reads an index in all shards, for actor.State.Find. [Chain] reads its context. If Find
	// is nil, that fails.
	Find func(context.Context, actor.Query) ([]actor.Found, error)
	// Fetch, if set, supplies an object's data before its first event here. The event waits for it,
	// and fails if Fetch does.
	Fetch Fetch
	// Bookmarks finds restore points for the code of objects. If it is nil, there is no backup.
	Bookmarks func() Bookmarks
	// NoAutostart makes the host ignore actor.Autostart.
	NoAutostart bool
	// Skim checks the bytes of an argument before they are decoded into a value of the type, and
	// refuses input that is unsafe to decode. If it is nil, nothing is refused.
	Skim func(codec.Encoding, reflect.Type, []byte) error
	// Authorize may refuse a request with an error, whose text its caller sees. It runs before the
	// event is queued and delays other calls, so it must not block. If it is nil, nothing is
	// refused.
	Authorize func(context.Context, actor.Access) error
	// Cluster returns the cluster's ID, which is part of each message's origin. It must be known
	// before a shard is opened. If it is nil, the ID is zero.
	Cluster func() ring.ClusterID
	// ShardOf returns the shard of an object, for actor.Autostart. If it is nil, that is shard 0.
	ShardOf func(actor.ID) ring.ShardID
	// Shards returns how many shards the cluster has. If it is nil, this host owns them all.
	Shards func() int
	// ClockIsFar reports whether this node's clock is far from those of the other members. Nothing
	// expires while it is. It must not block, and may be nil.
	ClockIsFar func() bool
	// ClockIsUnsafe reports whether this node's clock is known to be wrong, or not checked yet. No
	// due work begins while it is, and other events wait for the next owner for a while. It is
	// called for every event, must not block, and may be nil.
	ClockIsUnsafe func() bool
	// WorkBegins, if not nil, is closed when background work may begin: whatever falls due,
	// messages and Autostart. Calls run before.
	WorkBegins <-chan struct{}
	// WorkWaits reports whether due work must wait again for now. It is called only after
	// WorkBegins, must not block, and may be nil.
	WorkWaits func() bool
	// IsUpgraded reports whether every member reads the records of this release. It must take no
	// lock. If it is nil, they all do.
	IsUpgraded func() bool
	// Processes tells an owner that was only cut off from one that died. If it is nil, both count
	// as dead.
	Processes Processes
	// Code says whose code an object runs, for its quarantine. It must take no lock, and may be
	// nil.
	Code func(actor.ID) Code

	// Measured is called for a sample of events, with how long each waited for its turn, ran, and
	// waited until its reply could leave. If it is nil, nothing is measured. It must not block.
	Measured func(queue, run, gate time.Duration)

	// Reserved reports whether a class is the node's own. Its objects take only Call.Visit, and
	// tails and lists of classes leave it out. nil: none is.
	Reserved func(class string) bool
	// Essential names the classes that may store data while the disks are short of space.
	Essential []string

	// TempDir is where large events keep their values. "": the system's directory for such files.
	TempDir string
	// Disk returns the space of the disk of TempDir and the shards, if known. It may be nil.
	Disk func() (_ limit.Disk, known bool)
	// BackupLags reports whether the log that is kept for the backup will soon reach its limit. It
	// may be nil.
	BackupLags func(context.Context) bool
	// StoreLags reports whether earlier writes wait in memory for the disk. It may be nil.
	StoreLags func() bool
	// LargeEvent is called when an event proves large, and ended when that is over. It may be nil.
	LargeEvent func() (ended func())
	// MaxEventBytes bounds what an event writes between two commits. Default limit.MaxEvent.
	MaxEventBytes int

	IdleTimeout time.Duration // for classes that set none; default 1 min
	// MailboxLimit is for classes that set none: how many calls of one object may wait besides the
	// running one. Default 4,096.
	MailboxLimit int
	// MailboxBytes bounds the bytes of these calls and of their held replies. Default 64 MiB. An
	// object without calls accepts one of any size.
	MailboxBytes int
	// If the first call of a mailbox has waited for longer than MailboxAge, no more calls are
	// accepted. Default 30 s.
	MailboxAge  time.Duration
	MailboxRate int // calls accepted per object in ten Ticks; default 1,000,000
	// An object's next event waits while its held replies have more bytes than HeldBytes. Default
	// 16 MiB.
	HeldBytes  int
	CacheBytes int   // bytes of stored values kept in memory per activation; default 64 KiB
	MaxBytes   int64 // bytes of all unanswered calls of the node; default 512 MiB
	// Memory, if not zero, lowers MaxBytes on a small node: see admitsCall.
	Memory memory.Limits
	// ResultBytes is the room for results that are not sent yet. Its default follows from Memory.
	ResultBytes int64
	// With more activations than MaxActivations, idle ones are dropped early. Default 200,000.
	MaxActivations int
	Tick           time.Duration // time between two searches for idle activations; default 1 s
	CommitTimeout  time.Duration // how long a batch may wait for room in the lease; default 30 s
	SectionTimeout time.Duration // how long a critical section may take; default 30 s
	AlarmTimeout   time.Duration // how long the handler of an alarm may take; default 15 min
}

func (o *Options) isUpgraded() bool { return o.IsUpgraded == nil || o.IsUpgraded() }

func (o *Options) fill() {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	def(&o.IdleTimeout, time.Minute)
	def(&o.MailboxLimit, 4096)
	def(&o.MailboxBytes, 64<<20)
	def(&o.MailboxAge, 30*time.Second)
	def(&o.MailboxRate, 1_000_000)
	def(&o.HeldBytes, 16<<20)
	def(&o.CacheBytes, 64<<10)
	def(&o.MaxBytes, 512<<20)
	def(&o.ResultBytes, results.DefaultSize(o.Memory))
	def(&o.MaxEventBytes, limit.MaxEvent)
	def(&o.MaxActivations, 200_000)
	def(&o.Tick, time.Second)
	def(&o.CommitTimeout, 30*time.Second)
	def(&o.SectionTimeout, 30*time.Second)
	def(&o.AlarmTimeout, 15*time.Minute)
}

func def[T int | int64 | time.Duration](v *T, d T) {
	if *v <= 0 {
		*v = d
	}
}
