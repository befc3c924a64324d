package js

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/egress"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/js/internal/assets"
	"github.com/ringfence/ringfence/actor/js/internal/budget"
	"github.com/ringfence/ringfence/actor/js/internal/ids"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/actor/js/traffic"
)

// Limits of isolates.
const (
	DefaultMemory = 128 << 20 // bytes of one
	maxIsolates   = 8         // of one version, for objects; as many for the Worker
	stepTime      = 30 * time.Second
	loadTime      = 10 * time.Second
)

// Config configures a Runtime. Zero fields mean the defaults.
type Config struct {
	Source program.Source
	// Objects makes the references with which the stateless Worker calls objects.
	Objects  func(actor.ID) actor.Ref
	Memory   int // bytes of one isolate
	Isolates int // default: one for each processor, 8 at most
	Logger   *slog.Logger
	// ShowSecrets leaves the values of secrets in logs and errors, as a developer expects.
	ShowSecrets bool
	FetchAllow  *egress.Rules // the addresses that fetch may reach
	// Budget is how many bytes all isolates and their data in flight may use. The default follows
	// the memory that the process may use.
	Budget int
	// Parent is another Runtime of the process, whose budget this one shares in place of Budget.
	Parent *Runtime
}

// Runtime has the isolates of one process. It is safe for concurrent use.
type Runtime struct {
	cfg       Config
	transport *fetchTransport
	files     *assets.Cache
	traffic   traffic.Meter
	budget    *budget.Budget
	arrivals  arrivals
	work      workTable

	mu       sync.Mutex
	versions map[*program.Program]*version
	kept     map[*program.Program]bool // nil: all
	closed   bool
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
	// redactor gets each text of the code on its way to a log, or to a caller that is no
	// JavaScript. Otherwise the roles reader and client would learn the secrets that it has.
	redactor *strings.Replacer
	// isolates has those for objects, and then those for the Worker. Each is nil until it is
	// needed. Runtime.mu guards it.
	isolates []*isolate
}

// New returns a Runtime. It makes isolates when they are needed.
func New(cfg Config) *Runtime {
	cfg.Memory = cmp.Or(cfg.Memory, DefaultMemory)
	cfg.Isolates = cmp.Or(cfg.Isolates, min(runtime.GOMAXPROCS(0), maxIsolates))
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	b := newBudget(cfg)
	files := newAssetCache(cfg.Source, b)
	return &Runtime{cfg: cfg, transport: newTransport(cfg.FetchAllow, b), files: files,
		budget:   b,
		versions: map[*program.Program]*version{}, fresh: map[int]uint64{}}
}

var errClosed = errors.New("the process is stopping")

// forWorker is the place of an isolate for the stateless Worker.
const forWorker = -1

// acquire returns an isolate of a Program, which may not have loaded it yet. place is the hash of
// an object, or forWorker. The caller must call release.
func (rt *Runtime) acquire(p *program.Program, place int) (*isolate, error) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.closed {
		return nil, errClosed
	}
	v, n := rt.version(p), rt.cfg.Isolates
	if place == forWorker {
		place = v.freeWorker(n)
	} else {
		place %= n
	}
	if v.isolates[place] == nil {
		v.isolates[place] = newIsolate(rt, v, place)
	}
	v.isolates[place].users++
	return v.isolates[place], nil
}

// freeWorker returns the place of the Worker's first isolate in which no step runs, or else of that
// with the fewest requests. So a Worker with little to do keeps its variables in one.
func (v *version) freeWorker(n int) int {
	best := n
	for i := n; i < 2*n; i++ {
		switch iso := v.isolates[i]; {
		case iso == nil || !iso.stepping.Load():
			return i
		case iso.users < v.isolates[best].users:
			best = i
		}
	}
	return best
}

func (rt *Runtime) version(p *program.Program) *version {
	v := rt.versions[p]
	if v == nil {
		v = &version{Program: p, module: &engine.Module{Name: bundleName, Source: p.Code},
			ids: map[string]*ids.Class{}, stacks: newStacks(p.Map),
			isolates: make([]*isolate, 2*rt.cfg.Isolates), redactor: program.Redactor(p.Secrets)}
		if rt.cfg.ShowSecrets {
			v.redactor = program.Redactor(nil)
		}
		for name, c := range p.Classes {
			v.ids[name] = ids.New(c.Secret)
		}
		rt.versions[p] = v
		rt.budget.Add(budget.Programs, programSize(p))
	}
	return v
}

// release undoes acquire. If sweep is set, an isolate that nobody needs any more closes.
func (rt *Runtime) release(iso *isolate, sweep bool) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if iso.users--; iso.users == 0 && sweep {
		rt.sweep(iso.version)
	}
}

// sweep closes the unused isolates of a version that is not kept. Call it with the lock held.
func (rt *Runtime) sweep(v *version) {
	if !rt.closed && (rt.kept == nil || rt.kept[v.Program]) {
		return
	}
	left := false
	for i, iso := range v.isolates {
		if iso != nil && (iso.users == 0 || rt.closed) {
			v.isolates[i] = nil
			iso.end(errClosed)
			go iso.close() // a step may still run
		}
		left = left || v.isolates[i] != nil
	}
	if !left && rt.versions[v.Program] == v {
		delete(rt.versions, v.Program)
		rt.budget.Add(budget.Programs, -programSize(v.Program))
	}
}

// forget lets the next event make a new isolate in the place of one that has broken.
func (rt *Runtime) forget(iso *isolate) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if iso.version.isolates[iso.place] == iso {
		iso.version.isolates[iso.place] = nil
	}
}

// Keep names the Programs that are in use. The isolates of all others close when their last object
// or request has left.
func (rt *Runtime) Keep(programs []*program.Program) {
	defer rt.reviewWork()
	rt.traffic.Keep(programs)
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.kept = map[*program.Program]bool{}
	for _, p := range programs {
		rt.kept[p] = true
	}
	for _, v := range rt.versions {
		rt.sweep(v)
	}
}

// Load loads a Program into an isolate, which stays at least until the next Keep. The error has the
// stack, mapped to the source.
func (rt *Runtime) Load(ctx context.Context, p *program.Program) (program.Exports, error) {
	if err := ctx.Err(); err != nil {
		return program.Exports{}, err
	}
	iso, err := rt.acquire(p, forWorker)
	if err != nil {
		return program.Exports{}, err
	}
	defer rt.release(iso, false)
	err = iso.load()
	return iso.exports, err
}

// Used returns how many bytes all isolates use after a collection of their garbage.
func (rt *Runtime) Used() (n int) {
	var all []*isolate
	rt.mu.Lock()
	for _, v := range rt.versions {
		all = append(all, v.isolates...)
	}
	rt.mu.Unlock()
	for _, iso := range all {
		if iso != nil {
			n += iso.used()
		}
	}
	return n
}

// Close closes all isolates. Stop the node first: events in progress fail.
func (rt *Runtime) Close() {
	rt.cutAllWork()
	defer rt.transport.CloseIdleConnections()
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.closed = true
	for _, v := range rt.versions {
		rt.sweep(v)
	}
}
