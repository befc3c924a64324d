package runcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/cmd/internal/hook"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// Limits of Foresee. A deployment may be an urgent repair, and waits for it.
const (
	ForeseeTime    = 15 * time.Second // for all Workers of a deployment; the caller applies it
	replayTime     = 5 * time.Second  // of one run, and of the listing
	maxObjectBytes = 8 << 20          // of a run, and of an object that it calls
	maxSampleBytes = 32 << 20
)

// ErrMayNotRead is the error of Foresee for a role that may deploy, but not copy all that a
// replay may reach.
var ErrMayNotRead = errors.New("this token may not read runs for a replay")

var (
	errTooLarge = errors.New("the run stores too much for a deployment to copy")
	errTooSlow  = errors.New("the replay has not ended in time")
)

// Verdict says what new code would do to a run.
type Verdict int

// The verdicts, the most urgent first.
const (
	Repeats   Verdict = iota // a finished step may run again
	Breaks                   // the run would fail, or get stuck
	Strands                  // the code lacks the workflow
	Unchecked                // the replay proves nothing
	Skipped                  // the limits have left no room for a replay
)

// Risk is a verdict on the sampled runs of one workflow that have the same Reason.
type Risk struct {
	Workflow     ops.Workflow
	Verdict      Verdict
	Reason       string
	Doubt        string   // why Repeats may be wrong; empty if it is certain
	Runs         []string // as CLASS/KEY
	Sampled      int      // runs of the workflow
	Listed       int      // unfinished runs of the workflow, as far as a deployment lists them
	NeedsSecrets bool     // it is Unchecked here, but a node may have what the code reads
	IsOld        bool     // the stable version does the same, so the new code adds no harm
}

// Foresee replays the unfinished runs of the Worker's workflows with u, as many as ctx allows.
// Unlike Start, it lets no request out. All that it reads, it reads with the rights of cl and
// p.From. An error means that there may be runs, and none was checked.
func (p *Project) Foresee(ctx context.Context, cl *client.Client, u *deploy.Upload) ([]Risk,
	error) {
	workflows := ListWorkflows(&hook.Outline{Worker: u.Worker, External: u.External},
		p.Deployed)
	sample, err := askForSample(ctx, cl, workflows)
	if err != nil && !HasWorkflows(p.Deployed.Workers[u.Worker]) {
		return nil, nil // the deployed Worker can have no runs
	} else if err != nil || len(sample) == 0 {
		return nil, err
	}

	stranded, sample := splitStranded(u, workflows, sample)
	if len(sample) == 0 {
		return stranded, nil
	}

	// The rest of the time is for markOld, and for other Workers.
	extra := ForeseeTime
	if deadline, ok := ctx.Deadline(); ok {
		extra = time.Until(deadline)
	}
	risks, err := p.replay(ctx, cl, u, workflows, sample, extra/3)
	if slices.ContainsFunc(risks, Risk.IsHarm) {
		p.markOld(ctx, cl, u.Worker, sample, risks)
	}
	return append(stranded, risks...), err
}

// splitStranded returns the risks of the workflows that u lacks, and the runs of the others.
func splitStranded(u *deploy.Upload, workflows []ops.Workflow,
	all []listedRun) (risks []Risk, rest []listedRun) {
	kept := ListWorkflows(&hook.Outline{Worker: u.Worker, External: u.External}, new(plan.Table))
	for _, w := range workflows[len(kept):] {
		r := Risk{Workflow: w, Verdict: Strands, Reason: "the project lacks its workflow"}
		all = slices.DeleteFunc(all, func(run listedRun) bool {
			if run.id.Class == w.Class {
				r.Runs = append(r.Runs, run.id.String())
			}
			return run.id.Class == w.Class
		})
		if r.Listed = len(r.Runs); r.Listed > 0 {
			risks = append(risks, r)
		}
	}
	return risks, all
}

// IsHarm reports whether deploying the code would repeat a step, or break a run.
func (r Risk) IsHarm() bool { return r.Verdict < Unchecked && !r.IsOld }

// markOld sets IsOld. A step that was removed on purpose stays stored in its runs, and would
// otherwise stop each deployment until they have ended. After an error, all risks count as new.
func (p *Project) markOld(ctx context.Context, cl *client.Client, worker string,
	sample []listedRun, risks []Risk) {
	w := p.Deployed.Workers[worker]
	if w == nil || w.Split.Stable == "" {
		return
	}
	u, err := downloadVersion(ctx, cl, worker, w.Version(w.Split.Stable))
	if err != nil {
		return
	}

	workflows := ListWorkflows(&hook.Outline{Worker: worker, External: u.External}, new(plan.Table))
	isHarmed := map[string]bool{}
	for _, r := range risks {
		for _, run := range r.Runs {
			isHarmed[run] = r.IsHarm()
		}
	}
	sample = slices.DeleteFunc(sample, func(r listedRun) bool { return !isHarmed[r.id.String()] })
	old, _ := p.replay(ctx, cl, u, workflows, sample, ForeseeTime)
	for i, r := range risks {
		risks[i].IsOld = slices.ContainsFunc(old, func(o Risk) bool {
			return o.Verdict == r.Verdict && o.Reason == r.Reason && slices.Equal(o.Runs, r.Runs)
		})
	}
}

// downloadVersion returns a stored version as Foresee needs it.
func downloadVersion(ctx context.Context, s deploy.Sender, worker string,
	v *plan.Version) (*deploy.Upload, error) {
	u, err := deploy.DownloadCode(ctx, s, worker, v)
	if err != nil {
		return nil, err
	}
	u.Exports.Classes = slices.Sorted(maps.Values(v.Classes))
	return u, nil
}

// replay begins no more than minSample runs once the time extra has passed.
func (p *Project) replay(ctx context.Context, cl *client.Client, u *deploy.Upload,
	workflows []ops.Workflow, sample []listedRun, extra time.Duration) ([]Risk, error) {
	s := sampler{cluster: ops.New(cl, append(slices.Clone(p.From.Servers), ""), replayTime),
		risks: map[string][]Risk{}, sampled: map[string]int{}, listed: map[string]int{},
		stalled: map[string]bool{}}
	engine, stop, err := p.startOffline(ctx, u, &s.gaps)
	if err != nil {
		return nil, err
	}
	defer stop()

	began := time.Now()
	for i, run := range sample {
		s.listed[run.id.Class]++
		if ctx.Err() != nil || s.bytes >= maxSampleBytes || s.stalled[run.id.Class] ||
			i >= minSample && time.Since(began) > extra {
			s.add(run.id, Risk{Verdict: Skipped, Reason: "a deployment has no time for more"})
		} else {
			s.check(ctx, engine, run.id)
		}
	}
	return s.listRisks(workflows), nil
}

func askForSample(ctx context.Context, cl *client.Client, all []ops.Workflow) ([]listedRun, error) {
	if token, ok := cl.DescribeToken(); ok && !access.See.Allows(token.Role) {
		return nil, ErrMayNotRead
	}
	ctx, cancel := context.WithTimeout(ctx, replayTime)
	defer cancel()
	return chooseSample(ctx, cl, all)
}

// HasWorkflows reports whether a running version declares a workflow. w may be nil.
func HasWorkflows(w *plan.Worker) bool {
	return w != nil && slices.ContainsFunc(w.Running(), func(v *plan.Version) bool {
		return slices.ContainsFunc(v.External, binding.Binding.DeclaresWorkflow)
	})
}

// startOffline runs u as a preview that reaches nothing but copies of its own objects and stores.
func (p Project) startOffline(ctx context.Context, u *deploy.Upload,
	g *gaps) (engine hook.Process, stop func(), _ error) {
	u, withheld := withhold(*u)
	u.Engine = cmp.Or(u.Engine, p.Deployed.FindEngine(u.Worker))
	if u.Engine == program.V8 {
		if err := hook.Workers.CheckNodeJS(p.NodeJS); err != nil {
			return nil, nil, fmt.Errorf("this machine %w", err)
		}
	}

	secrets, _, err := p.collectSecrets(u, offlineStandIn)
	if err != nil {
		return nil, nil, err
	}
	if p.Secrets != nil {
		g.known = maps.Clone(p.Secrets(u.Worker))
		maps.Copy(secrets[u.Worker], g.known)
	}
	for _, name := range withheld { // as secrets, they report that the code reads them
		secrets[u.Worker][name] = offlineStandIn
	}

	p.Classes = nil
	p.From.CopyLimit = maxObjectBytes
	p.From.CopyFailed = g.noteCopy
	return p.startPreview(ctx, u, secrets, g)
}

// sampler replays runs one at a time. Its maps are by class.
type sampler struct {
	cluster *ops.Client
	gaps    gaps
	bytes   int64 // read so far

	risks   map[string][]Risk
	sampled map[string]int
	listed  map[string]int
	stalled map[string]bool // a replay has timed out; more would take the time of other workflows
}

func (s *sampler) check(ctx context.Context, engine hook.Process, id actor.ID) {
	s.sampled[id.Class]++
	ctx, cancel := context.WithTimeout(ctx, replayTime)
	defer cancel()
	var got hook.Replay
	storage, err := s.read(ctx, id)
	if err == nil && storage["flow"] != nil {
		got = replayUntilDone(ctx, engine, id, storage)
	}
	if ctx.Err() != nil {
		err = errTooSlow
		s.stalled[id.Class] = true
	}

	if err != nil {
		s.add(id, Risk{Verdict: Unchecked, Reason: err.Error()})
	} else if risk, found := judge(got, &s.gaps); found {
		s.add(id, risk)
	}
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
	i := slices.IndexFunc(all, func(other Risk) bool { return other.Reason == r.Reason })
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
