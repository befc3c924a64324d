package runcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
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
	MayRepeat                // no replay covers the run, and the names of steps have changed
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
	NeedsSecrets bool     // it is unproven here, but a node may have what the code reads
	IsOld        bool     // the stable version does the same, so the new code adds no harm
}

// Foresee replays the unfinished runs of the Worker's workflows with u, as many as ctx allows.
// It judges the others by the names of their steps. Unlike Start, it lets no request out. All that
// it reads, it reads with the rights of cl and p.From. An error means that there may be runs, and
// none was checked.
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

	stable, err := p.downloadStable(ctx, cl, u.Worker)
	if err != nil {
		return stranded, err
	}
	names := compareNames(string(stable.Code), string(u.Code))

	// The rest of the time is for markOld, and for other Workers.
	extra := ForeseeTime
	if deadline, ok := ctx.Deadline(); ok {
		extra = time.Until(deadline)
	}
	risks, err := p.replay(ctx, cl, u, names, workflows, sample, extra/3)
	if slices.ContainsFunc(risks, Risk.isProvenHarm) {
		p.markOld(ctx, cl, stable, sample, risks)
	}
	return append(stranded, dropGuesses(risks)...), err
}

// dropGuesses removes MayRepeat from the workflows in which a replay has shown a repeated step.
func dropGuesses(risks []Risk) []Risk {
	repeats := map[string]bool{}
	for _, r := range risks {
		if r.Verdict == Repeats && !r.IsOld {
			repeats[r.Workflow.Class] = true
		}
	}
	return slices.DeleteFunc(risks, func(r Risk) bool {
		return r.Verdict == MayRepeat && repeats[r.Workflow.Class]
	})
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

// IsHarm reports whether deploying the code may repeat a step, or break a run.
func (r Risk) IsHarm() bool { return r.Verdict < Unchecked && !r.IsOld }

func (r Risk) isProvenHarm() bool { return r.IsHarm() && r.Verdict != MayRepeat }

// markOld sets IsOld. A step that was removed on purpose stays stored in its runs, and would
// otherwise stop each deployment until they have ended. After an error, all risks count as new.
func (p *Project) markOld(ctx context.Context, cl *client.Client, u *deploy.Upload,
	sample []listedRun, risks []Risk) {
	if u.Code == nil {
		return
	}

	workflows := ListWorkflows(&hook.Outline{Worker: u.Worker, External: u.External},
		new(plan.Table))
	isHarmed := map[string]bool{}
	for _, r := range risks {
		for _, run := range r.Runs {
			isHarmed[run] = isHarmed[run] || r.isProvenHarm()
		}
	}
	sample = slices.DeleteFunc(sample, func(r listedRun) bool { return !isHarmed[r.id.String()] })
	old, _ := p.replay(ctx, cl, u, compareNames("", ""), workflows, sample, ForeseeTime)
	for i, r := range risks {
		risks[i].IsOld = slices.ContainsFunc(old, func(o Risk) bool {
			return o.Verdict == r.Verdict && o.Reason == r.Reason && slices.Equal(o.Runs, r.Runs)
		})
	}
}

// downloadStable returns the version that runs use now, or an empty Upload if there is none.
func (p *Project) downloadStable(ctx context.Context, cl *client.Client,
	worker string) (*deploy.Upload, error) {
	w := p.Deployed.Workers[worker]
	if w == nil || w.Split.Stable == "" {
		return new(deploy.Upload), nil
	}
	return downloadVersion(ctx, cl, worker, w.Version(w.Split.Stable))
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
