package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
)

// A node tries to load each running version once, without waiting for an event, and keeps a record
// of those that load. So after a restart it knows what it has lost, and the other members know what
// they run. Open isolates would not tell: an idle Worker has none.

// recordLoaded is the node's record of the versions that it has loaded, one in a line.
const recordLoaded = "workers-loaded"

// The pause after a version's failure to load doubles between these bounds.
const (
	firstRetry = time.Second
	lastRetry  = 10 * time.Minute
)

// recordKeeper is a Node that has a data directory.
type recordKeeper interface {
	Record(name string) (value []byte, ok bool, err error)
	PutRecord(name string, value []byte) error
}

// trials are a node's attempts to load the running versions.
type trials struct {
	records recordKeeper
	isBusy  atomic.Bool // a goroutine runs tryVersions
	read    sync.Once

	// Only that goroutine uses these two, after readRecord.
	stored   string // the record
	recorded *view  // the last one whose versions were all in the record

	mu       sync.Mutex
	attempts map[*program.Program]attempt
	had      map[string]bool // the versions of the next record
}

func newTrials(records recordKeeper) *trials {
	return &trials{records: records, attempts: map[*program.Program]attempt{},
		had: map[string]bool{}}
}

// attempt is the last one to load a program.
type attempt struct {
	at        time.Time
	pause     time.Duration // until the next, if the program does not run
	isDoubted bool          // see doubt
}

func nameVersion(p *program.Program) string {
	return fmt.Sprintf("version %s of %s", p.Version, p.Worker)
}

// readRecord waits for its first use, because a node opens its directory after it has made its
// Service. An unreadable record counts as an empty one: the node then waits for nothing.
func (t *trials) readRecord() {
	t.read.Do(func() {
		b, _, _ := t.records.Record(recordLoaded)
		t.stored = string(b)

		t.mu.Lock()
		defer t.mu.Unlock()
		for version := range strings.Lines(t.stored) {
			t.had[strings.TrimSuffix(version, "\n")] = true
		}
	})
}

// noteAttempt is called after each load. t is nil in a gateway.
func (t *trials) noteAttempt(p *program.Program) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	pause := min(max(firstRetry, 2*t.attempts[p].pause), lastRetry)
	t.attempts[p] = attempt{at: time.Now(), pause: pause}
}

// doubt has versions loaded again although they have run, because another node fails at them.
func (t *trials) doubt(versions []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p, a := range t.attempts {
		if slices.Contains(versions, nameVersion(p)) {
			a.isDoubted = true
			t.attempts[p] = a
		}
	}
}

func (t *trials) findAttempt(p *program.Program) attempt {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.attempts[p]
}

// runs reports whether this node has loaded a program, and has not failed to do so since.
func (f *Follower) runs(p *program.Program) bool {
	if f.trials == nil || f.trials.findAttempt(p).at.IsZero() {
		return false
	}
	unloadable, _ := f.engine.Faults(p)
	return !unloadable && (p.Engine != program.V8 || f.readNodeJS().problem == "")
}

// watchVersions has start run tryVersions beside the polls, one at a time.
func (f *Follower) watchVersions(ctx context.Context, v *view, start func(func())) {
	if f.trials == nil || f.engine == nil || !f.trials.isBusy.CompareAndSwap(false, true) {
		return
	}
	start(func() {
		defer f.trials.isBusy.Store(false)
		f.trials.readRecord()
		if v != f.trials.recorded || f.needsTrials(v) {
			f.tryVersions(ctx, v)
			f.updateRecord(f.view.Load())
		}
	})
}

func (f *Follower) needsTrials(v *view) bool {
	for _, p := range v.programs {
		if !f.runs(p) || f.trials.findAttempt(p).isDoubted {
			return true
		}
	}
	return false
}

// tryVersions loads the programs that do not run, one after another, unless their pause lasts.
func (f *Follower) tryVersions(ctx context.Context, v *view) {
	for _, p := range v.programs {
		last := f.trials.findAttempt(p)
		runs := f.runs(p)
		if runs && !last.isDoubted || !runs && time.Since(last.at) < last.pause {
			continue
		}
		if p.Engine == program.V8 && f.findV8().problem != "" { // watchV8 logs that
			continue
		}
		if f.view.Load() != v { // p may have been replaced, and the next round has its successor
			return
		}

		_, err := f.engine.Load(ctx, p)
		if ctx.Err() != nil {
			return
		}
		f.trials.noteAttempt(p)
		if err != nil && (runs || last.at.IsZero()) {
			f.log.Error("cannot load a running version of a Worker", "worker", p.Worker,
				"version", p.Version, "error", err, "effect", "its events fail on this node",
				"advice", "compare --workers-memory and Node.js with those of the other nodes")
		}
	}
}

// updateRecord adds the versions that run, and drops those that are no longer deployed. One that
// fails stays until ForgetMissing, or a second restart would end the wait for it.
func (f *Follower) updateRecord(v *view) {
	t, runs := f.trials, map[string]bool{}
	for _, p := range v.programs {
		runs[nameVersion(p)] = f.runs(p)
	}

	t.mu.Lock()
	var lines []string
	for version, isRunning := range runs {
		if isRunning || t.had[version] {
			t.had[version] = true
			lines = append(lines, version+"\n")
		}
	}
	maps.DeleteFunc(t.had, func(version string, _ bool) bool {
		_, isDeployed := runs[version]
		return !isDeployed
	})
	t.mu.Unlock()

	slices.Sort(lines)
	record := strings.Join(lines, "")
	if record != t.stored && t.records.PutRecord(recordLoaded, []byte(record)) != nil {
		return // the next round tries again, and the node reports its disk
	}
	t.stored = record
	t.recorded = nil
	if len(lines) == len(runs) {
		t.recorded = v
	}
}

// keep forgets the attempts at all programs but these. t is nil in a gateway.
func (t *trials) keep(programs []*program.Program) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	kept := map[*program.Program]attempt{}
	for _, p := range programs {
		if a, ok := t.attempts[p]; ok {
			kept[p] = a
		}
	}
	t.attempts = kept
}

// Missing returns the running versions that this node has not loaded, although it had before its
// restart, or is new. isKnown is false while a new node has no table.
func (s *Service) Missing(isNew bool) (versions []string, isKnown bool) {
	f := s.follower
	if f == nil || f.trials == nil || f.engine == nil {
		return nil, true
	}
	t, v := f.trials, f.view.Load()
	t.readRecord()
	t.mu.Lock()
	had := maps.Clone(t.had)
	t.mu.Unlock()
	if v == nil {
		return slices.Sorted(maps.Keys(had)), !isNew
	}

	for _, p := range v.programs {
		if version := nameVersion(p); (isNew || had[version]) && !f.runs(p) {
			versions = append(versions, version)
		}
	}
	slices.Sort(versions)
	return versions, true
}

// Failed returns the running versions that this node has tried to load in vain, or lacks V8 for.
func (s *Service) Failed() (versions []string) {
	f := s.follower
	v := f.view.Load()
	if v == nil {
		return nil
	}

	for _, p := range v.programs {
		lacksV8 := p.Engine == program.V8 && f.readNodeJS().problem != ""
		if lacksV8 || !f.runs(p) && !f.trials.findAttempt(p).at.IsZero() {
			versions = append(versions, nameVersion(p))
		}
	}
	return versions
}

// Doubt asks all members to load versions again. An idle member may have loaded one long ago that
// fails everywhere by now.
func (s *Service) Doubt(ctx context.Context, versions []string) {
	s.askMembers(ctx, &request{Doubted: versions})
}

// ForgetMissing takes the missing versions out of the record, so that the next start does not wait
// for what this one has not had.
func (s *Service) ForgetMissing() {
	missing, _ := s.Missing(false)
	for _, version := range missing {
		t := s.follower.trials
		t.mu.Lock()
		delete(t.had, version)
		t.mu.Unlock()
	}
}
