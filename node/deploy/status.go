package deploy

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// budgeted is an Engine that has a memory budget.
type budgeted interface{ Memory() program.Memory }

// isolateReporter is an Engine that describes its isolates.
type isolateReporter interface{ Isolates() program.Isolates }

// cutCounter is an Engine that counts the work that it has cut off.
type cutCounter interface {
	CutOff() (promises, streams uint64)
}

// loadJudge is an Engine that knows which programs compute much.
type loadJudge interface{ IsHeavy(*program.Program) bool }

// Status returns the facts for doctor and the metrics, or nil if f is nil.
func (f *Follower) Status() *ops.WorkersStatus { return f.describe(nil) }

// describe is Status for a process that owns shards.
func (f *Follower) describe(owned []shard.Reader) *ops.WorkersStatus {
	if f == nil {
		return nil
	}
	polled, v := f.polled.Load(), f.view.Load()
	s := &ops.WorkersStatus{Behind: polled != nil && time.Since(*polled) > warnAfter}
	if v != nil {
		s.Deployment, s.Exposed = v.table.Head.Number, findExposed(v.table)
		s.Uploaded = uploadedClasses(v.table.Names)
		s.Progress = f.readProgress()
		s.MissingSecrets = findMissingSecrets(v.table)
	}
	if e, ok := f.engine.(budgeted); ok {
		s.Memory = ops.WorkersMemory(e.Memory())
	}
	if e, ok := f.engine.(isolateReporter); ok {
		s.Isolates = ops.WorkersIsolates(e.Isolates())
	}
	if e, ok := f.engine.(cutCounter); ok {
		s.WaitUntilCut, s.StreamsCut = e.CutOff()
	}
	if e, ok := f.engine.(triggerReporter); ok {
		s.Triggers = e.DescribeTriggers(owned)
	}
	s.Email = f.describeEmail()
	if v == nil || f.engine == nil {
		return s
	}
	s.IsolatesBroken = f.engine.Broken()
	found := f.readNodeJS()
	s.NodeJS, s.NoV8 = found.version, found.problem
	s.NoSandbox = f.readSandboxProblem()
	for _, p := range v.programs {
		if e, ok := f.engine.(loadJudge); ok && v.table.FindEngine(p.Worker) != program.V8 &&
			p.Engine != program.V8 && e.IsHeavy(p) {
			s.Heavy = append(s.Heavy, p.Worker)
		}
		name := nameVersion(p)
		if f.runs(p) {
			s.Loaded = append(s.Loaded, name)
		}
		if unloadable, breaking := f.engine.Faults(p); unloadable {
			s.Unloadable = append(s.Unloadable, name)
		} else if breaking {
			s.Breaking = append(s.Breaking, name)
		}
	}
	slices.Sort(s.Loaded)
	slices.Sort(s.Unloadable)
	slices.Sort(s.Breaking)
	s.Heavy = slices.Compact(slices.Sorted(slices.Values(s.Heavy)))
	return s
}

func findMissingSecrets(t *plan.Table) (missing map[string][]string) {
	for name, w := range t.Workers {
		if len(w.Omitted) == 0 {
			continue
		}
		if missing == nil {
			missing = map[string][]string{}
		}
		missing[name] = w.Omitted
	}
	return missing
}

// Status is that of the node's Follower, with what only the table's owner knows.
func (s *Service) Status() *ops.WorkersStatus {
	if s.follower == nil {
		return nil
	}
	status := s.follower.describe(s.listOwned())
	if status.Behind {
		return status
	}

	if v := s.follower.view.Load(); v != nil {
		status.InterruptedRemovals = s.removals.interrupted(v.table)
		status.UnservedEmail = s.email.unserved(v.recipients)
	}
	return status
}

func (s *Service) listOwned() (owned []shard.Reader) {
	if r := s.node.Ring(); r != nil {
		for at := range ring.ShardID(r.Shards()) {
			if reader, _, ok := s.node.Stored(at); ok {
				owned = append(owned, reader)
			}
		}
	}
	return owned
}

// Unserved reports whether the node runs without --workers, and owns a table with a deployment. If
// no node has the flag, nothing else shows that it is needed.
func (s *Service) Unserved() (is bool) {
	r := s.node.Ring()
	if s.follower != nil || r == nil {
		return false
	}
	// An error means that another node owns the table, or that doctor has worse to report.
	_ = s.read(r.ShardOf(TableID.Class, TableID.Key), func(r shard.Reader) error {
		b, err := value(r, TableID, keyHead)
		if err != nil {
			return err
		}
		head, err := decodeHead(b)
		is = err == nil && head.Number > 0
		return err
	})
	return is
}
