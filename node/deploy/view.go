package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// view is a table with its programs. It never changes.
type view struct {
	table       *plan.Table
	programs    map[programKey]*program.Program // that run
	keys        map[programKey]bool             // of those, and of the announced ones
	classes     map[string]*route
	workers     map[string]*route
	stable      []*program.Program          // see ListStable
	declared    map[string]program.Declared // workflows, by their classes
	router      *plan.Router                // finds a key of workers
	coming      map[string]bool             // classes of announcements
	updates     map[string]program.Update   // by Worker; see findUpdates
	sites       func() *plan.Sites          // computed at the first call
	usesV8      bool                        // one of programs does
	usesLoaders bool                        // one of programs binds one

	recipients plan.EmailRouter // finds a key of workers
}

// route is what a Worker runs.
type route struct {
	split        plan.Split
	stable, next *program.Program
	private      bool
}

func (r *route) pick(bucket func() int) *program.Program {
	if r.next != nil && r.split.TakesNext(bucket()) {
		return r.next
	}
	return r.stable
}

// bucketOf returns the bucket of a request with a version key, or a random one without a key.
func bucketOf(versionKey string) int {
	if versionKey != "" {
		return plan.Bucket(versionKey)
	}
	return rand.IntN(100)
}

// programKey is equal for equal programs.
type programKey struct {
	worker, manifest string
	at               int64 // a version keeps it when it is deployed again, so that resets no object
	rest             uint64
}

var keySeed = maphash.MakeSeed()

// keyOf runs for each Worker at each change of the table. It adds hashes up, so it sorts no map.
func keyOf(w *plan.Worker, v *plan.Version, n plan.Names) programKey {
	key := programKey{worker: w.Name, manifest: v.Manifest, at: v.At}
	add := func(entry [6]string) { key.rest += maphash.Comparable(keySeed, entry) }
	for name, value := range w.Secrets {
		add([6]string{"secret", name, value})
	}
	for _, name := range w.Omitted {
		add([6]string{"omitted", name})
	}
	for name, class := range v.Bindings {
		add([6]string{"binding", name, class})
	}
	for name, c := range classesOf(v, n) {
		add([6]string{"class", name, c.Export, string(c.Secret), c.Worker,
			strconv.FormatBool(c.OldIDs)})
	}
	for _, b := range v.External {
		key.rest += maphash.Comparable(keySeed, b)
	}
	return key
}

func classesOf(v *plan.Version, n plan.Names) map[string]program.Class {
	all := map[string]program.Class{}
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(v.Classes)),
		maps.Values(v.Bindings)) {
		all[name] = program.Class{Export: v.Classes[name], Secret: n.Classes[name].Secret}
	}
	for _, b := range v.External {
		if name := v.Bindings[b.Name]; name != "" {
			all[name] = program.Class{Export: v.Classes[name], Secret: n.Classes[name].Secret,
				Worker: b.Target}
		}
	}
	for _, name := range n.OldIDs {
		if c, bound := all[name]; bound && !c.IsGo() { // a Go class cannot check an old ID
			c.OldIDs = true
			all[name] = c
		}
	}
	return all
}

// fetchers is how many programs a process fetches at once. It needs all when it starts.
const fetchers = 4

// build returns the programs of some Workers. It fetches those that the process lacks.
func (f *Follower) build(ctx context.Context, n plan.Names,
	workers ...*plan.Worker) (map[programKey]*program.Program, error) {
	built := make(map[programKey]*program.Program, len(workers)) // guarded by f.mu
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(fetchers)
	for _, w := range workers {
		for _, v := range w.Running() {
			key := keyOf(w, v, n)
			f.mu.Lock()
			known := f.findProgram(key)
			built[key] = known
			f.mu.Unlock()
			if known != nil {
				continue
			}

			g.Go(func() error {
				p, err := f.fetch(ctx, w, v, n)
				f.mu.Lock()
				defer f.mu.Unlock()
				built[key] = p
				return err
			})
		}
	}

	if err := g.Wait(); err != nil {
		return nil, err
	}
	return built, nil
}

func (f *Follower) fetch(ctx context.Context, w *plan.Worker, v *plan.Version,
	n plan.Names) (*program.Program, error) {
	p, err := f.asker.code(ctx, v.Manifest)
	if err != nil {
		return nil, fmt.Errorf("version %s of %s: %w", v.ID, w.Name, err)
	}

	p.Worker, p.Version, p.Secrets = w.Name, v.ID, w.Secrets
	p.Omitted = w.Omitted
	p.Created = time.UnixMilli(v.At)
	p.Bindings, p.Classes = v.Bindings, classesOf(v, n)
	maps.DeleteFunc(p.Vars, func(name string, _ json.RawMessage) bool {
		_, hidden := w.Secrets[name]
		return hidden || slices.Contains(w.Omitted, name)
	})
	return p, nil
}

func newView(t *plan.Table, programs map[programKey]*program.Program) *view {
	out := &view{table: t, programs: programs, keys: map[programKey]bool{},
		classes: map[string]*route{}, router: plan.NewRouter(t), coming: map[string]bool{},
		workers: map[string]*route{}}
	for _, w := range t.Workers {
		r := &route{split: w.Split, private: w.Private}
		out.workers[w.Name] = r
		for _, v := range w.Running() {
			key := keyOf(w, v, t.Names)
			out.keys[key] = true
			if r.stable == nil {
				r.stable = programs[key]
			} else {
				r.next = programs[key]
			}
			for name := range v.Classes {
				out.classes[name] = r
			}
		}
	}
	for _, p := range programs {
		out.usesV8 = out.usesV8 || p.Engine == program.V8
		out.usesLoaders = out.usesLoaders || binding.HasLoader(p.Local)
	}
	for _, name := range slices.Sorted(maps.Keys(out.workers)) {
		if p := out.workers[name].stable; p != nil {
			out.stable = append(out.stable, p)
		}
	}
	out.declared = mapWorkflows(out.workers)
	out.recipients = t.EmailRouter()
	for _, p := range t.Pending {
		for _, v := range p.Worker.Running() {
			out.keys[keyOf(p.Worker, v, p.Names)] = true
			for name := range v.Classes {
				out.coming[name] = true
			}
		}
	}
	return out
}

// Serves implements program.Source. An announced class counts: a process that has switched may call
// it before this one has. The owner then finds no Program, and must Refresh.
func (f *Follower) Serves(class string) bool {
	v := f.view.Load()
	return v == nil || v.classes[class] != nil || v.coming[class]
}

// Classes implements program.Source.
func (f *Follower) Classes() []string {
	if v := f.view.Load(); v != nil {
		return slices.Sorted(maps.Keys(v.classes))
	}
	return nil
}

// ForObject implements program.Source.
func (f *Follower) ForObject(id actor.ID) *program.Program {
	if v := f.view.Load(); v != nil {
		if r := v.classes[id.Class]; r != nil {
			return r.pick(func() int { return plan.Bucket(id.Class, id.Key) })
		}
	}
	return nil
}

// VersionOf returns the ID of the version that a Durable Object, a workflow's run, a queue or a cron
// trigger would run now. It is empty if the process knows none. It takes no lock.
func (f *Follower) VersionOf(id actor.ID) string {
	p := cmp.Or(f.ForObject(id), f.FindWorkflow(id.Class).Program, f.triggeredBy(id))
	if p == nil {
		return ""
	}
	return p.Version
}

// ForWorker implements program.Workers.
func (f *Follower) ForWorker(name, versionKey string) *program.Program {
	if v := f.view.Load(); v != nil && v.workers[name] != nil {
		return v.workers[name].pick(func() int { return bucketOf(versionKey) })
	}
	return nil
}

// IsPrivate implements program.Addresses.
func (f *Follower) IsPrivate(class string) bool {
	v := f.view.Load()
	return v != nil && v.classes[class] != nil && v.classes[class].private
}

// firstTime is how long after its start a process lets requests wait for the first table. They
// would get a 404, or the pages of the program.
const firstTime = 10 * time.Second

// Pick returns the Program that serves a request of the web port, or nil if no Worker does.
func (f *Follower) Pick(r *http.Request) *program.Program { return f.pick(r, true) }

// PickByHost is Pick for a program with pages of its own: a Worker gets only its routes.
func (f *Follower) PickByHost(r *http.Request) *program.Program { return f.pick(r, false) }

func (f *Follower) pick(r *http.Request, others bool) *program.Program {
	if f.view.Load() == nil {
		select {
		case <-f.first:
		case <-time.After(firstTime - time.Since(f.born)):
		case <-r.Context().Done():
		}
	}
	v := f.view.Load()
	if v == nil {
		return nil
	}
	to := v.workers[v.router.Find(describeRequest(r, others))]
	if to == nil {
		return nil
	}
	return to.pick(func() int { return bucketOf(r.Header.Get("Cloudflare-Workers-Version-Key")) })
}

// Secrets returns those of a Worker in the process's table, for a preview. Do not change them.
func (f *Follower) Secrets(worker string) map[string]string {
	if v := f.view.Load(); v != nil && v.table.Workers[worker] != nil {
		return v.table.Workers[worker].Secrets
	}
	return nil
}

// Sites returns the hosts of the routes, or nil before the first table. The result is the same
// until the table changes, and must not be modified.
func (f *Follower) Sites() *plan.Sites {
	if v := f.view.Load(); v != nil {
		return v.sites()
	}
	return nil
}
