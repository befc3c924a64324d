package js

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/egress"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/ai"
	"github.com/ringfence/ringfence/actor/workers/js/internal/assets"
	"github.com/ringfence/ringfence/actor/workers/js/internal/body"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/cache"
	"github.com/ringfence/ringfence/actor/workers/js/internal/ids"
	"github.com/ringfence/ringfence/actor/workers/js/internal/loader"
	"github.com/ringfence/ringfence/actor/workers/js/internal/place"
	"github.com/ringfence/ringfence/actor/workers/js/internal/ratelimit"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// Limits of isolates.
const (
	DefaultMemory = 128 << 20 // bytes of one
	stepTime      = program.DefaultCPU
	loadTime      = 10 * time.Second
)

// Config configures a Runtime. Zero fields mean the defaults.
type Config struct {
	Source program.Source
	// Objects makes the references with which the stateless Worker calls objects.
	Objects  func(actor.ID) actor.Ref
	Memory   int // bytes of one isolate
	Isolates int // before any is full; default: one for each CPU, as the budget allows
	Logger   *slog.Logger
	// ShowSecrets leaves the values of secrets in logs and errors, as a developer expects.
	ShowSecrets bool
	FetchAllow  *egress.Rules // the addresses that fetch may reach
	// LocalSockets lets TCP sockets reach what fetch may, if FetchAllow is nil. It is for dev.
	LocalSockets bool
	// IsOwnPort reports whether an address is a port of the cluster, which no TCP socket may reach.
	// It may wait. A Runtime with a Parent asks that too.
	IsOwnPort func(context.Context, netip.AddrPort) (bool, error)
	AI        *program.AIServer // nil: each run of env.AI throws
	// Budget is how many bytes all isolates and their data in flight may use. The default follows
	// the memory that the process may use.
	Budget int
	// Parent is another Runtime of the process, whose budget this one shares in place of Budget.
	Parent *Runtime
	// NodeObjects replaces Objects for requests that have no web port, such as an object's call of
	// a service. Its references should pass the chain of objects on, which bounds loops.
	NodeObjects func(actor.ID) actor.Ref
	// Dial opens the WebSockets to objects for all code that has no web port. Like NodeObjects, it
	// should pass the chain of objects on. Default: such an upgrade throws.
	Dial handshake.Dial
	// Trace observes requests through service bindings. Default: their lines go to Logger.
	Trace Tracer
	// NodeJS is the path of the program that runs Workers on V8. Default: node on the PATH.
	NodeJS string
	// Offline, if not nil, overrides FetchAllow, AI and EmailRelay: nothing leaves the process.
	Offline Offline
	// PreviewDatabases makes Hyperdrive bindings use only the secrets with
	// binding.HyperdrivePreviewPrefix. It is for code that runs on copies of a cluster's data.
	PreviewDatabases bool
	// OnCacheDelete, if not nil, gets each deletion of the Cache API, for DeleteCached in other
	// processes. It must not wait.
	OnCacheDelete func(worker, key string)
	// EmailRelay takes the messages of Workers. Without it, each send_email binding is missing.
	EmailRelay email.Relay
	// EmailDomains are those that Workers may send from.
	EmailDomains email.Domains
	// CheckUpgraded, if not nil, fails while a member of the cluster may run the previous release.
	CheckUpgraded func() error
	// Unconfined lets loaded code run where CheckSandbox fails. It is for dev and for tests.
	Unconfined bool
	// FacetStorage is how many bytes a facet of loaded code may store, together with its
	// descendants. The default is 10 GB.
	FacetStorage int64
}

// Runtime has the isolates of one process. It is safe for concurrent use.
type Runtime struct {
	cfg       Config
	transport *fetchTransport
	ai        *ai.Transport
	rates     ratelimit.Counters
	files     *assets.Cache
	cachePool *cache.Pool
	traffic   traffic.Meter
	budget    *budget.Budget
	arrivals  arrivals
	bodies    body.Shared
	pulled    sync.Map // inlets by the secrets of their streams: see notePulled
	work      workTable
	sessions  sessions

	// outbox has all email on its way to the relay. As one account, it leaves half of the room to
	// others while the relay hangs.
	outbox     budget.Account
	emailTurns sync.Map // by Worker: see awaitEmailTurn

	largeMessages atomic.Int32 // events of sockets that chargeMessage has charged
	guestBytes    atomic.Int64 // of the operations of all loaded code: see gate.take

	passBytes     atomic.Int64 // of the isolates of workflows
	passBodies    atomic.Int64 // bytes that their passes gather
	stalledPasses atomic.Int64

	born       time.Time // see readClock
	stopRelief func()
	searchAt   time.Duration // only relievePressure uses it
	evicted    atomic.Uint64
	timerBytes atomic.Int64 // of the instances that only timers kept, at the last search
	waited     atomic.Int64 // nanoseconds, for the locks of isolates

	sandboxes sandboxes

	mu       sync.Mutex
	suspects suspects
	versions map[*program.Program]*version
	kept     map[*program.Program]bool // nil: all
	caches   map[string]*cache.Cache   // by Worker
	closed   bool
	sweeper  *time.Timer // see sweepIdle; nil while there is no isolate
	spare    spareChild
	loaders  loaders
	broken   uint64
	fresh    map[int]uint64 // for each shard, the token under which the table was last read
}

// version is what the isolates of a Program share.
type version struct {
	*program.Program
	module *engine.Module
	ids    map[string]*ids.Class
	stacks *stacks
	faults faults
	long   longSteps
	grants *grants       // nil for deployed code
	loaded *loadedWorker // likewise

	keepsLastMatch func() bool

	// redactor gets each text of the code on its way to a log, or to a caller that is no
	// JavaScript. Otherwise the roles reader and client would learn the secrets that it has.
	redactor redactor
	isolates []*isolate // the oldest first; guarded by Runtime.mu
	notices  []notice   // guarded by Runtime.mu
	hasCache bool       // see ForgetWorker; guarded by Runtime.mu

	resolved      map[actor.ID]string // the keys that old IDs stand for; guarded by Runtime.mu
	resolvedSince time.Time           // likewise
}

// New returns a Runtime. It makes isolates when they are needed.
func New(cfg Config) *Runtime {
	cfg.Memory = cmp.Or(cfg.Memory, DefaultMemory)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if cfg.Offline != nil {
		cfg.FetchAllow, cfg.AI = new(egress.Rules), nil
	}
	b := newBudget(cfg)
	// A lower limit does not make the module smaller, so it must not bring more copies.
	cfg.Isolates = cmp.Or(cfg.Isolates,
		place.ChooseWidth(runtime.GOMAXPROCS(0), b.Limit(), max(cfg.Memory, DefaultMemory)))
	files := newAssetReader(cfg.Source, b).cache
	rt := &Runtime{cfg: cfg, transport: newTransport(cfg.FetchAllow, b), files: files,
		ai: newAITransport(cfg.AI, b), budget: b, born: time.Now(), suspects: newSuspects(),
		versions: map[*program.Program]*version{}, fresh: map[int]uint64{},
		cachePool: newCachePool(cfg, b), caches: map[string]*cache.Cache{}}
	rt.loaders.places = loader.MaxChildren(b.Limit())
	rt.loaders.startup = loader.Startup{CPU: loader.StartupCPU, Wall: loadTime}
	rt.outbox = b.Account(budget.Bodies)
	rt.transport.offline = cfg.Offline
	rt.stopRelief = b.OnPressure(rt.relievePressure)
	return rt
}

var errClosed = errors.New("the process is stopping")

func (rt *Runtime) version(p *program.Program) *version {
	v := rt.versions[p]
	if v == nil {
		v = &version{Program: p, module: &engine.Module{Name: bundleName, Source: p.Code},
			ids: map[string]*ids.Class{}, stacks: newStacks(p.Map)}
		v.adoptLoaded()
		v.keepsLastMatch = sync.OnceValue(v.needsLastMatch)
		v.hasCache = rt.hasCache(v)
		rt.updateRedactor(v)
		for name, c := range p.Classes {
			v.ids[name] = ids.New(c.Secret)
			v.ids[name].AcceptsOld = c.OldIDs
		}
		rt.versions[p] = v
		rt.budget.Add(budget.Programs, programSize(p))
	}
	return v
}

// isKept must be called with the lock held.
func (rt *Runtime) isKept(v *version) bool {
	if v.loaded != nil {
		return v.loaded.isWantedLocked()
	}
	return rt.kept == nil || rt.kept[v.Program]
}

func (rt *Runtime) hasCache(v *version) bool { return v.loaded == nil && rt.isKept(v) }

// sweep closes the unused isolates of a version that is not kept. Call it with the lock held.
func (rt *Runtime) sweep(v *version) {
	if v.loaded != nil {
		rt.loaders.wakeLocked()
	}
	if !rt.closed && rt.isKept(v) {
		return
	}
	for _, iso := range slices.Clone(v.isolates) {
		if iso.users == 0 || rt.closed {
			iso.discard()
		}
	}
	if len(v.isolates) == 0 {
		rt.dropVersion(v)
	}
}

// forget lets the next event make a new isolate in the place of one that has broken.
func (rt *Runtime) forget(iso *isolate) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	iso.version.removeIsolate(iso)
	rt.loaders.wakeLocked()
}

// Keep names the Programs that are in use. The isolates of all others close when their last object
// or request has left.
func (rt *Runtime) Keep(programs []*program.Program) {
	defer rt.reviewWork()
	rt.traffic.Keep(programs)
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.noteLoaders(programs)
	affected := rt.affectedWorkers(programs)
	rt.kept = make(map[*program.Program]bool, len(programs))
	for _, p := range programs {
		rt.kept[p] = true
	}
	rt.keepLoadedLocked()
	for _, v := range rt.versions {
		v.hasCache = v.hasCache || rt.hasCache(v)
		if affected[hostOf(v.Program).Worker] {
			rt.updateRedactor(v)
		}
		rt.sweep(v)
	}
}

// Load loads a Program into an isolate, which stays a while for the first event. The error has the
// stack, mapped to the source.
func (rt *Runtime) Load(ctx context.Context, p *program.Program) (program.Exports, error) {
	if err := ctx.Err(); err != nil {
		return program.Exports{}, err
	}
	iso, err := rt.acquire(p, nil, nil)
	if err != nil {
		return program.Exports{}, err
	}
	defer rt.trimPreloaded()
	defer rt.release(iso, false)
	err = iso.load()
	return iso.exports, err
}

// Used returns how many bytes all isolates use after a collection of their garbage.
func (rt *Runtime) Used() (n int) {
	for _, iso := range rt.listIsolates() {
		n += iso.used()
	}
	return n
}

// Close closes all isolates. Stop the node first: events in progress fail.
func (rt *Runtime) Close() {
	rt.sessions.endPolls()
	rt.cutAllWork()
	rt.stopRelief()
	defer rt.transport.CloseIdleConnections()
	if t, ok := rt.ai.Next.(*fetchTransport); ok {
		defer t.CloseIdleConnections()
	}
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.closed = true
	if rt.sweeper != nil {
		rt.sweeper.Stop()
	}
	if rt.spare.timer != nil {
		rt.spare.timer.Stop()
	}
	rt.reviewSpare()
	rt.keepLoadedLocked()
	for _, c := range rt.caches {
		c.Close()
	}
	for _, v := range rt.versions {
		rt.sweep(v)
	}
}
