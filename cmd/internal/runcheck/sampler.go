package runcheck

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// Reasons of the verdict MayRepeat.
const (
	reasonChanged = "the code changes the name of a finished step, and no replay shows that this " +
		"is harmless"
	reasonUnread = "the code lacks a step of the deployed version, which unchecked runs may have " +
		"finished"
)

// replay checks at least minSample runs, and more until the time extra has passed. If a step has
// lost its name, it then searches the other runs for that step, for as long again.
func (p *Project) replay(ctx context.Context, cl *client.Client, u *deploy.Upload,
	names *nameChanges, workflows []ops.Workflow, sample []listedRun,
	extra time.Duration) ([]Risk, error) {
	s := sampler{cluster: ops.New(cl, append(slices.Clone(p.From.Servers), ""), replayTime),
		names: names, risks: map[string][]Risk{}, sampled: map[string]int{},
		listed: map[string]int{}, stalled: map[string]bool{}}
	if !p.mayNotReplay {
		engine, stop, err := p.startOffline(ctx, u, &s.gaps)
		if err != nil {
			return nil, err
		}
		defer stop()
		s.engine = engine
	}

	began := time.Now()
	for i, run := range sample {
		class, spent := run.id.Class, time.Since(began)
		s.listed[class]++
		hasRoom := ctx.Err() == nil && s.bytes < maxSampleBytes
		switch {
		case hasRoom && !s.stalled[class] && (i < minSample || spent <= extra):
			s.check(ctx, run.id, true)
		case hasRoom && names.hasLost() && spent <= 2*extra && !s.hasFoundRepeat(class):
			s.check(ctx, run.id, false)
		default:
			s.add(run.id, noTime)
			s.suspectUnread(run.id)
		}
	}

	for _, run := range sample {
		if run.hidesOthers {
			s.suspectUnread(run.id)
		}
	}
	return s.listRisks(workflows), nil
}

var noTime = Risk{Verdict: Skipped, Reason: "a deployment has no time for more"}

// sampler replays runs one at a time. Its maps are by class.
type sampler struct {
	cluster *ops.Client
	engine  hook.Process // nil if runs may only be read
	names   *nameChanges
	gaps    gaps
	bytes   int64 // read so far

	risks   map[string][]Risk
	sampled map[string]int
	listed  map[string]int
	stalled map[string]bool // a replay has timed out; more would take the time of other workflows
}

// check reads a run, and replays it if hasTime is set or the changed names concern it.
func (s *sampler) check(ctx context.Context, id actor.ID, hasTime bool) {
	ctx, cancel := context.WithTimeout(ctx, replayTime)
	defer cancel()
	storage, err := s.read(ctx, id)
	if err != nil {
		s.sampled[id.Class]++
		s.add(id, s.explain(ctx, id, err))
		s.suspectUnread(id)
		return
	}

	isSuspect := slices.ContainsFunc(finishedSteps(storage), s.names.mayRepeat)
	risk, found := noTime, true
	if !s.stalled[id.Class] && (hasTime || isSuspect) {
		s.sampled[id.Class]++
		risk, found = s.replay(ctx, id, storage)
	}
	if found {
		s.add(id, risk)
	}
	if found && risk.Verdict >= Unchecked && isSuspect {
		s.add(id, Risk{Verdict: MayRepeat, Reason: reasonChanged, NeedsSecrets: risk.NeedsSecrets})
	}
}

func (s *sampler) replay(ctx context.Context, id actor.ID,
	storage map[string][]byte) (_ Risk, found bool) {
	if storage["flow"] == nil {
		return Risk{}, false
	} else if s.engine == nil {
		return Risk{Verdict: Unchecked, Reason: ErrMayNotRead.Error()}, true
	}

	got := replayUntilDone(ctx, s.engine, id, storage)
	if err := ctx.Err(); err != nil {
		return s.explain(ctx, id, err), true
	}
	return judge(got, &s.gaps)
}

// explain returns the risk of a run whose check has failed, and notes a timeout.
func (s *sampler) explain(ctx context.Context, id actor.ID, err error) Risk {
	if ctx.Err() != nil {
		err = errTooSlow
		s.stalled[id.Class] = true
	}
	return Risk{Verdict: Unchecked, Reason: err.Error()}
}

// suspectUnread assumes that a run whose steps are unknown has finished all of them. Otherwise a
// rare branch among many runs would repeat its renamed step.
func (s *sampler) suspectUnread(id actor.ID) {
	if s.names.hasLost() {
		s.add(id, Risk{Verdict: MayRepeat, Reason: reasonUnread})
	}
}

func (s *sampler) hasFoundRepeat(class string) bool {
	return slices.ContainsFunc(s.risks[class], func(r Risk) bool {
		return r.Verdict == Repeats || r.Verdict == MayRepeat
	})
}

// finishedSteps returns the names that the code has given to the finished steps of a run.
func finishedSteps(storage map[string][]byte) (labels []string) {
	for key, value := range storage {
		var step struct {
			Label string `json:"label"`
			Ended int64  `json:"ended"`
		}
		if strings.HasPrefix(key, "step/") && actor.Unmarshal(value, &step) == nil && step.Ended != 0 {
			labels = append(labels, step.Label)
		}
	}
	return labels
}

// replayUntilDone hides the deadline of ctx from the code. Otherwise one of its calls could time
// out just before ctx ends, and the exception would count as the code's own.
func replayUntilDone(ctx context.Context, engine hook.Process, id actor.ID,
	storage map[string][]byte) hook.Replay {
	own, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	return engine.ReplayRun(own, id, storage)
}

// read returns the storage of a run, or nil if it has been deleted.
func (s *sampler) read(ctx context.Context, id actor.ID) (map[string][]byte, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	before := s.bytes
	count := func(p ops.ExportProgress) {
		s.bytes = before + p.Bytes
		if p.Bytes > maxObjectBytes {
			cancel(errTooLarge)
		}
	}

	o := ops.ExportOptions{Class: id.Class, Key: id.Key, Progress: count}
	for run, err := range readRuns(ctx, s.cluster, o) {
		return run.storage, cmp.Or(context.Cause(ctx), err)
	}
	return nil, nil
}

// judge blames the code only if the check cannot be the cause. A false alarm would make users roll
// a sound deployment back, and ignore the next warning.
//
// A missing step counts despite a stand-in, with that doubt. Most code hands its key to a library
// outside of steps, and would otherwise never be warned of a step that charges twice.
func judge(got hook.Replay, g *gaps) (_ Risk, found bool) {
	breaks := got.Problem != "" && !got.WasStuck
	refusal, standIn := g.refusal.Load(), g.standIn.Load()
	switch {
	case !breaks && len(got.Warnings) == 0:
		return Risk{}, false
	case refusal != nil:
		return Risk{Verdict: Unchecked, Reason: *refusal}, true
	case (breaks || got.Renamed == "") && standIn != nil:
		return Risk{Verdict: Unchecked, Reason: *standIn, NeedsSecrets: true}, true
	case breaks:
		return Risk{Verdict: Breaks, Reason: g.hide(got.Problem)}, true
	case got.Renamed == "":
		return Risk{Verdict: Unchecked, Reason: g.hide(got.Warnings[0])}, true
	case standIn != nil:
		return Risk{Verdict: Repeats, Reason: got.Renamed, Doubt: *standIn}, true
	}
	return Risk{Verdict: Repeats, Reason: got.Renamed}, true
}

func (s *sampler) add(id actor.ID, r Risk) {
	all := s.risks[id.Class]
	i := slices.IndexFunc(all, func(other Risk) bool {
		return other.Reason == r.Reason && other.NeedsSecrets == r.NeedsSecrets
	})
	if i < 0 {
		i = len(all)
		all = append(all, r)
	}
	all[i].Runs = append(all[i].Runs, id.String())
	s.risks[id.Class] = all
}

// listRisks returns the risks by workflow, and those of one by urgency.
func (s *sampler) listRisks(workflows []ops.Workflow) (all []Risk) {
	for _, w := range workflows {
		own := s.risks[w.Class]
		slices.SortStableFunc(own, func(a, b Risk) int { return cmp.Compare(a.Verdict, b.Verdict) })
		for _, r := range own {
			r.Workflow = w
			r.Sampled, r.Listed = s.sampled[w.Class], s.listed[w.Class]
			all = append(all, r)
		}
	}
	return all
}
