package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/internal/purge"
	"github.com/ringfence/ringfence/transport"
)

const (
	pollTime = time.Second
	// Until it has a table, and for WaitTime after an announcement, a process asks more often.
	// Nobody can wake a gateway.
	hurryTime = 100 * time.Millisecond
	warnAfter = 30 * time.Second // of failures, which are normal while owners change

	gatewayPrefix = "gateway " // of the name of such a process, in all versions
)

// Engine runs programs. *js.Runtime is one.
type Engine interface {
	Load(context.Context, *program.Program) (program.Exports, error)
	Keep([]*program.Program)
	Faults(*program.Program) (unloadable, breaking bool)
	Broken() uint64
}

// secretHider is an Engine that keeps secrets out of the records of its process.
type secretHider interface{ HideSecrets([]*program.Program) }

// Follower keeps a process on the newest table. It is a program.Source, and safe for concurrent
// use.
type Follower struct {
	log     *slog.Logger
	engine  Engine
	born    time.Time
	acme    bool   // see AnnounceACME
	console string // see AnnounceConsole
	web     string // see AnnounceWeb
	dev     bool   // see AnnounceDev

	emailDomains []string // see AnnounceLMTP

	asker   *asker        // set before started is closed
	started chan struct{} // closed by run
	first   chan struct{} // closed once there is a table
	woken   chan struct{}
	view    atomic.Pointer[view]      // nil before the first table; written under mu
	polled  atomic.Pointer[time.Time] // when a poll last succeeded, or run began

	deletions *purge.Relay // of the Cache API

	history forgetter // see Service.SetTail; nil in a gateway
	trials  *trials   // set by NewService; nil in a gateway

	nodeJS    atomic.Pointer[nodeJS] // see watchV8
	searching atomic.Bool
	sandbox   atomic.Pointer[sandboxCheck] // see watchSandbox

	refreshing chan struct{} // holds a value while a goroutine reads the table for Refresh
	refreshes  atomic.Uint64 // that have begun
	refreshed  uint64        // the last of them that has succeeded; guarded by refreshing

	mu       sync.Mutex
	programs map[programKey]*program.Program // that run, or are announced
	loaded   map[string]string               // as in plan.Report
	// retired has the programs that prune has dropped, while instances may still run them.
	retired map[programKey]weak.Pointer[program.Program]
}

var _ interface {
	program.Source
	program.Workers
	program.Addresses
	program.Updates
} = (*Follower)(nil)

// NewFollower returns a Follower that has no table until Run has read one.
func NewFollower(log *slog.Logger) *Follower {
	if log == nil {
		log = slog.Default()
	}
	f := &Follower{log: log, started: make(chan struct{}), first: make(chan struct{}),
		born: time.Now(), woken: make(chan struct{}, 1),
		refreshing: make(chan struct{}, 1), programs: map[programKey]*program.Program{},
		loaded: map[string]string{}, retired: map[programKey]weak.Pointer[program.Program]{}}
	f.deletions = purge.NewRelay(engineCaches{f})
	return f
}

// SetEngine must be called once, before Run.
func (f *Follower) SetEngine(e Engine) { f.engine = e }

// AnnounceACME tells deployments that this node orders certificates for the Sites. Call it before
// the node is made.
func (f *Follower) AnnounceACME() { f.acme = true }

// AnnounceConsole tells deployments the URL of the console, whose scheme and port the Workers' own
// hosts share. Call it before the node is made.
func (f *Follower) AnnounceConsole(url string) { f.console = url }

// AnnounceWeb tells the console and deployments a URL of the node's web port, for their links to
// the Workers' sites. Call it before the node is made.
func (f *Follower) AnnounceWeb(url string) { f.web = url }

// Run follows the table until ctx ends. Call it once, in a gateway. A node is given the Follower as
// wiring.Config.Workers, and runs it itself.
func (f *Follower) Run(ctx context.Context, s Sender) {
	var forwarding sync.WaitGroup
	defer forwarding.Wait()
	forwarding.Go(func() { f.forwardDay(ctx, s) })
	forwarding.Go(func() { f.deletions.RunGateway(ctx, s) })
	machine, _ := os.Hostname() // it is only for people
	f.run(ctx, s, gatewayPrefix+fmt.Sprintf("%.6s on %.64s", strings.ToLower(rand.Text()), machine))
}

func (f *Follower) run(ctx context.Context, s Sender, process string) {
	f.asker = &asker{sender: s}
	f.polled.Store(new(time.Now()))
	close(f.started)
	var loading sync.WaitGroup
	defer loading.Wait()
	begun := map[string]time.Time{} // when the loading of each announcement began
	for good, warned := time.Now(), false; ctx.Err() == nil; {
		before := f.view.Load()
		switch err := f.poll(ctx, process, time.Since(good)); {
		case err == nil:
			good, warned = time.Now(), false
			f.polled.Store(new(good))
		case time.Since(good) > warnAfter && !warned && ctx.Err() == nil:
			warned = true
			f.log.Warn("cannot follow the deployments of Workers", "error", err,
				"effect", "this process runs what it has until it can")
		}
		v, pause := f.view.Load(), pollTime
		if v == nil {
			f.pause(ctx, hurryTime)
			continue
		}
		f.watchV8(v, loading.Go)
		f.watchSandbox(v, loading.Go)
		f.watchVersions(ctx, v, loading.Go)
		maps.DeleteFunc(begun, func(id string, _ time.Time) bool {
			return v.table.Announced(id) == nil
		})
		for _, p := range v.table.Pending {
			if begun[p.ID].IsZero() {
				begun[p.ID] = time.Now()
				loading.Go(func() { f.load(ctx, p) })
			}
			if time.Since(begun[p.ID]) < WaitTime {
				pause = hurryTime
			}
		}
		if v == before { // otherwise the new number is reported at once
			f.pause(ctx, pause)
		}
	}
}

func (f *Follower) pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-f.woken:
	case <-ctx.Done():
	}
}

// wake makes f ask for the table now. f may be nil.
func (f *Follower) wake() {
	if f != nil {
		select {
		case f.woken <- struct{}{}:
		default:
		}
	}
}

// poll reports, and takes a newer table if there is one.
func (f *Follower) poll(ctx context.Context, process string, failing time.Duration) error {
	q := request{Revision: anyRevision, Report: &plan.Report{Process: process},
		Traffic: f.recentTraffic(), EmailDomains: f.emailDomains}
	if q.Traffic != nil && strings.HasPrefix(process, gatewayPrefix) {
		q.Traffic.Outcomes = f.outcomes()
		q.Traffic.Outcomes.RelayProblem = f.describeEmail().RelayProblem
		q.Traffic.Outcomes.NoSandbox = f.readSandboxProblem()
	}
	f.mu.Lock()
	v := f.view.Load()
	q.Report.Loaded = maps.Clone(f.loaded)
	if v != nil {
		q.Revision, q.Report.Number = v.table.Head.Revision, v.table.Head.Number
	}
	f.mu.Unlock()
	q.Progress = f.reportProgress() // only now, so that it is not older than the Number
	r, err := askTable(transport.WithAttemptTimeout(ctx, min(failing/4, 10*time.Second)),
		f.asker.once, &q, v)
	if transport.UnknownRequest(err) && (v == nil || v.table.Head.Number == 0) {
		// Nothing is deployed to a cluster with such a node. Without a table, calls of unknown
		// classes would wait for the end of a rolling update.
		return f.adopt(ctx, new(plan.Table))
	}
	if err != nil {
		return err
	}
	return f.adopt(ctx, r.Table)
}

// Refresh implements program.Source.
//
// A new owner calls it before the first event. Without that, an object could go back to an older
// table: its last owner may have been the only process that had heard of a deployment.
func (f *Follower) Refresh(ctx context.Context) error {
	if err := f.awaitStart(ctx); err != nil {
		return err
	}
	earlier := f.refreshes.Load()
	select {
	case f.refreshing <- struct{}{}:
		defer func() { <-f.refreshing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if f.refreshed > earlier { // it began after this call: many shards arrive together
		return nil
	}
	n := f.refreshes.Add(1)
	ctx, cancel := detached(ctx)
	defer cancel()
	q := request{Revision: anyRevision, Fresh: true}
	v := f.view.Load()
	if v != nil {
		q.Revision = v.table.Head.Revision
	}
	r, err := askTable(ctx, f.asker.ask, &q, v)
	if transport.UnknownRequest(err) && (q.Revision == 0 || q.Revision == anyRevision) { // see poll
		r, err = &response{Table: new(plan.Table)}, nil
	}
	if err == nil {
		err = f.adopt(ctx, r.Table)
	}
	if err != nil {
		return fmt.Errorf("cannot read the deployments of Workers: %w", err)
	}
	f.refreshed = n
	return nil
}

// File implements program.Source. It keeps nothing.
func (f *Follower) File(ctx context.Context, hash string) ([]byte, error) {
	if err := f.awaitStart(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := detached(ctx)
	defer cancel()
	return f.asker.file(ctx, hash)
}

func (f *Follower) awaitStart(ctx context.Context) error {
	select {
	case <-f.started:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// detached returns a context that ends with ctx, but has none of its values. A request is the
// process's own, and not that of the event or user that waits for it.
func detached(ctx context.Context) (context.Context, context.CancelFunc) {
	own, cancel := context.WithCancelCause(context.Background())
	stop := context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })
	return own, func() {
		stop()
		cancel(nil)
	}
}

// adopt fetches what a table runs, and makes it the process's. It does nothing if t is nil.
func (f *Follower) adopt(ctx context.Context, t *plan.Table) error {
	if t == nil || !f.isNewer(t) {
		return nil
	}
	built, err := f.build(ctx, t.Names, slices.Collect(maps.Values(t.Workers))...)
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	// Responses overtake each other, and a node that has lost the shard may still answer. With
	// their tables, objects would go back to older code.
	if !f.isNewer(t) {
		return nil
	}
	f.share(built)
	old, next := f.view.Load(), newView(t, built)
	next.updates, next.sites = findUpdates(t, old), sync.OnceValue(t.ListSites)
	f.forgetUndeployed(old, t)
	f.clearNewPreviews(old, t)
	f.view.Store(next)
	f.stopRemoved(old, t)
	f.prune()
	if old == nil {
		close(f.first)
	}
	if n := t.Head.Number; n != 0 && (old == nil || old.table.Head.Number != n) {
		f.log.Debug("switched to a table of Workers", "number", n)
	}
	return nil
}

func (f *Follower) isNewer(t *plan.Table) bool {
	v := f.view.Load()
	return v == nil || t.Head.Revision > v.table.Head.Revision
}

// findProgram returns nil unless the process has the program. A retired one counts: otherwise the
// rollback of a deferred update would cut off the work on the very code that it returns to. Call it
// with mu held.
func (f *Follower) findProgram(key programKey) *program.Program {
	return cmp.Or(f.programs[key], f.retired[key].Value())
}

// share adds programs to f.programs. Where the process has one already, it replaces the caller's:
// another pointer would reset all its objects. Call it with mu held.
func (f *Follower) share(built map[programKey]*program.Program) {
	before := len(f.programs)
	for key, p := range built {
		built[key] = cmp.Or(f.findProgram(key), p)
		f.programs[key] = built[key]
	}
	// Keep would be too late: by then the programs have been loaded, or get requests.
	if e, ok := f.engine.(secretHider); ok && len(f.programs) > before {
		e.HideSecrets(slices.Collect(maps.Values(f.programs)))
	}
}

// prune forgets what the table neither runs nor announces. Call it with mu held, so that the engine
// hears of the tables in their order.
func (f *Follower) prune() {
	v := f.view.Load()
	maps.DeleteFunc(f.loaded, func(id, _ string) bool { return v.table.Announced(id) == nil })
	maps.DeleteFunc(f.retired, func(_ programKey, p weak.Pointer[program.Program]) bool {
		return p.Value() == nil
	})
	for key, p := range f.programs {
		if !v.keys[key] {
			f.retired[key] = weak.Make(p)
			delete(f.programs, key)
		}
	}
	if f.engine != nil {
		kept := slices.Collect(maps.Values(f.programs))
		f.engine.Keep(kept)
		f.trials.keep(kept)
	}
}

// load loads an announcement, and reports at once.
func (f *Follower) load(ctx context.Context, p *plan.Pending) {
	built, err := f.build(ctx, p.Names, p.Worker)
	f.mu.Lock()
	f.share(built)
	running := f.view.Load().programs
	f.mu.Unlock()
	for key, code := range built {
		if err == nil && f.engine != nil {
			err = f.loadProgram(ctx, p, code, running[key] != nil)
		}
	}
	if ctx.Err() != nil { // a process that stops has no say
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.loaded[p.ID] = ""
	if err != nil {
		f.loaded[p.ID] = transport.Clip(program.Redactor(p.Worker.Secrets).Replace(err.Error()))
	}
	f.prune()
	f.wake()
}
