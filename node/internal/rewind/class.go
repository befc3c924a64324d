package rewind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/transport"
)

// roundTime bounds the wait for the owners of all shards. It is far below ticketLife, so that the
// others still hear of the command while one shard has no owner.
const roundTime = 2500 * time.Millisecond

// classStep is one step of the rewind of a class. It runs on any node.
type classStep struct {
	s *Service
	*transport.ClassRewindRequest
	out transport.ClassRewindResponse
}

// AnswerClass takes a step of the rewind of a class.
func (s *Service) AnswerClass(ctx context.Context,
	q *transport.ClassRewindRequest) (transport.ClassRewindResponse, error) {
	c := &classStep{s: s, ClassRewindRequest: q}
	err := c.take(ctx)
	if err != nil && ctx.Err() != nil {
		err = transport.Refuse(transport.CodeBusy, "%v", err)
	}
	return c.out, err
}

// maxName bounds the names in a plan, which become part of each closed object's record.
const maxName = 128

func (c *classStep) take(ctx context.Context) error {
	p := &c.Plan
	switch {
	case c.s.cfg.Backup.Bucket() == nil:
		return errors.New("the node has no backup, " + withoutBackup)
	case c.Undo && c.Version != "":
		return errors.New("an undo selects its objects itself; leave out the version")
	case c.Step == transport.StepPlan && p.Job == "":
		return c.plan(ctx)
	case c.Step == transport.StepPlan && len(p.Job) <= maxName:
		return c.completePlan(ctx)
	case plan.KeyOfJob(p.Job) != plan.JobKey(c.RewindSelection) || !isName(p.Moment) ||
		!isName(p.Until) || (p.Version == "") != (c.Version == "") ||
		max(len(p.Job), len(p.Moment), len(p.Until), len(p.Follows), len(c.Command)) > maxName:
		return errors.New(`invalid plan: pass that of the step "plan", with the same selection`)
	case c.Step == transport.StepCount:
		return c.count(ctx)
	case c.Step == transport.StepList:
		return c.list(ctx)
	case c.DryRun:
	case c.Step == transport.StepRun:
		return c.run(ctx)
	case c.Step == transport.StepCancel:
		return c.cancel(ctx)
	case c.Step == transport.StepReport:
		return c.report(ctx)
	}
	return fmt.Errorf("invalid step %.40q", c.Step)
}

// isName reports whether a text means the same restore point at any time.
func isName(at string) bool {
	first, err := backup.ParseWhen(at, time.Unix(1<<32, 0))
	second, _ := backup.ParseWhen(at, time.Unix(1<<33, 0))
	return err == nil && first == second && first != backup.When{} && !first.IsEnd()
}

// plan finds the restore points, or the rewind that an interrupted command has left.
func (c *classStep) plan(ctx context.Context) (err error) {
	asked := time.Now().Add(-time.Duration(max(c.WaitedMillis, 0)) * time.Millisecond)
	old, err := c.s.loadJob(ctx, plan.JobKey(c.RewindSelection))
	if err != nil {
		return err
	}
	if old.job.IsPending() && !c.DryRun {
		c.describe(transport.RewindFound, old.job)
		c.out.Commands = old.job.Commands
		return nil
	}

	p := transport.RewindPlan{Job: plan.JobName(c.RewindSelection, rand.Uint64())}
	if old.job != nil && old.job.IsReported {
		p.Follows = old.job.Plan.Job
	}
	if c.Version != "" {
		if p.Version, err = c.s.cfg.ResolveVersion(ctx, c.Class, c.Version); err != nil {
			return err
		}
	}
	at := c.At
	if old.job.KeepsMoment(time.Since(old.written)) {
		at = old.job.Plan.Moment
	}
	from, err := findPoint(ctx, c.s.cfg.Backup.Bucket(), c.s.cfg.Cluster(), at, asked,
		(*backup.Backup).Find)
	if err != nil {
		return err
	}
	p.Moment, p.Time = from.Bookmark, from.Time.UTC()
	c.Plan, c.out.Notes = p, from.Notes
	return c.completePlan(ctx)
}

// completePlan adds a new restore point, so that the newest writes count.
func (c *classStep) completePlan(ctx context.Context) error {
	if isReady, err := c.awaitVersion(ctx); !isReady {
		return err
	}

	until, err := c.s.pollMoment(ctx, c.Plan.Job)
	if err != nil {
		return fmt.Errorf("the backup has no new restore point (%v); run doctor", err)
	}
	c.out.State, c.out.Plan = transport.RewindFound, c.Plan
	c.out.Plan.Until = until
	if until == "" {
		c.out.State = transport.RewindWaiting
	}
	return nil
}

func (c *classStep) describe(state transport.RewindState, job *plan.Job) {
	c.out.State, c.out.Plan, c.out.Undo = state, job.Plan, job.Undo
	c.out.RewindCounts, c.out.Error = job.Counts, job.Error
}

func (c *classStep) request(in int, step shardStep) *ShardRequest {
	return &ShardRequest{Shard: ring.ShardID(in), Step: step, Job: c.Plan.Job,
		Query: query{Selection{c.Class, c.Prefix, c.Plan.Version}, c.Undo, c.Plan.Moment,
			c.Plan.Until}}
}

// round is what the owners of all shards have answered.
type round struct {
	responses []ShardResponse
	sum       ShardResponse // IsReady: of all; HasClass: of any
	refusal   error         // asking again will not help
}

// askAll asks the owners of all shards.
func (c *classStep) askAll(ctx context.Context, step shardStep) round {
	ctx, cancel := context.WithTimeout(ctx, max(roundTime, transport.AttemptTimeout(ctx)/2))
	defer cancel()
	r := round{responses: make([]ShardResponse, c.s.cfg.Shards())}
	errs := make([]error, len(r.responses))
	var wg sync.WaitGroup
	for i := range r.responses {
		wg.Go(func() { r.responses[i], errs[i] = c.s.cfg.AtOwner(ctx, c.request(i, step)) })
	}
	wg.Wait()

	r.sum.IsReady = true
	for i, one := range r.responses {
		if err := errs[i]; err != nil {
			one = ShardResponse{Error: err.Error()}
			if transport.CodeOf(err) != transport.CodeBusy && ctx.Err() == nil {
				r.refusal = cmp.Or(r.refusal, err)
			}
		}
		r.sum.IsReady = r.sum.IsReady && one.IsReady
		r.sum.HasClass = r.sum.HasClass || one.HasClass
		r.sum.Left += one.Left
		r.sum.Error = cmp.Or(r.sum.Error, one.Error)
		r.sum.Notes = plan.AddNotes(r.sum.Notes, one.Notes)
		plan.AddCounts(&r.sum.Counts, one.Counts)
	}
	return r
}

// await reports whether all shards are ready. Otherwise the response says what they are doing.
func (c *classStep) await(r *round, state transport.RewindState) bool {
	if !r.sum.IsReady {
		c.out.State = state
		c.out.Error = r.sum.Error
		if r.sum.Error != "" {
			c.out.State = transport.RewindStuck
		}
	}
	return r.sum.IsReady
}

func (c *classStep) count(ctx context.Context) error {
	r := c.askAll(ctx, stepSelect)
	if !c.await(&r, transport.RewindReading) {
		return r.refusal
	}
	// A class that the code no longer has may still get its data back. With neither, the name is
	// probably mistyped, and success would tell the operator that the real objects are back.
	if !r.sum.HasClass && r.sum.Counts.Objects == 0 {
		return fmt.Errorf("the nodes have no class %q, and no such object has changed; %s",
			c.Class, plan.AdviseClass(c.s.cfg.Classes(ctx)))
	}
	c.out.State, c.out.RewindCounts = transport.RewindFound, r.sum.Counts
	return nil
}

func (c *classStep) list(ctx context.Context) error {
	next := c.Next
	if next.Shard < 0 || next.Shard >= c.s.cfg.Shards() || next.Offset < 0 {
		return errors.New(`invalid "next": pass that of the last response`)
	}
	q := c.request(next.Shard, stepList)
	q.Offset = next.Offset
	one, err := c.s.cfg.AtOwner(ctx, q)
	if err != nil {
		return err
	}

	c.out.State, c.out.Keys = transport.RewindFound, one.Keys
	next.Offset += len(one.Keys)
	if !one.IsReady {
		c.out.State = transport.RewindReading
	} else if next.Offset >= one.Counts.Objects {
		next = transport.RewindCursor{Shard: next.Shard + 1}
	}
	if next.Shard < c.s.cfg.Shards() {
		c.out.Next = &next
	}
	return nil
}

// run takes the job as far as it can go now.
func (c *classStep) run(ctx context.Context) error {
	r, err := c.join(ctx, c.Command)
	if err == nil && r.job.IsOpen(c.Plan.Job) {
		r, err = c.decide(ctx, r)
		// If another job has replaced this one, the next request joins that.
		if err == nil && (r.job.IsOpen(c.Plan.Job) || !r.job.Is(c.Plan.Job)) {
			c.out.State = cmp.Or(c.out.State, transport.RewindWaiting)
			return nil
		}
	}
	if err == nil {
		c.conclude(ctx, r.job)
	}
	return err
}

// join begins the request's job, or adopts that of another command with the same selection. The job
// then keeps its result for the named command.
func (c *classStep) join(ctx context.Context, command string) (jobRecord, error) {
	r, err := c.s.loadJob(ctx, plan.KeyOfJob(c.Plan.Job))
	for err == nil && c.Begin && r.job.YieldsTo(c.Plan) {
		r, err = c.s.swapJob(ctx, r, plan.Job{Cluster: c.s.cfg.Cluster(),
			Selection: c.RewindSelection, Plan: c.Plan, Commands: []string{c.Command}})
	}
	if err != nil || r.job == nil || r.job.Is(c.Plan.Follows) {
		return r, err
	}

	c.Plan = r.job.Plan
	return c.s.updateJob(ctx, r, c.Plan.Job,
		func(j *plan.Job) bool { return j.AddCommand(command) })
}

// decide has the owners of an open job close its objects, and then takes the undo point.
func (c *classStep) decide(ctx context.Context, open jobRecord) (jobRecord, error) {
	// No object closes until all shards have their data, so none waits for a slow read.
	r := c.askAll(ctx, stepRead)
	if !c.await(&r, transport.RewindReading) {
		return c.s.loadJob(ctx, open.key)
	}
	r = c.askAll(ctx, stepClose)
	if !c.await(&r, transport.RewindClosing) {
		return c.s.loadJob(ctx, open.key)
	}

	// The undo must begin after all shards have settled. An earlier one would lack what the last
	// events have acknowledged, and that would be lost forever. So a new owner means a new undo.
	next := *open.job
	for _, one := range r.responses {
		next.Tokens = append(next.Tokens, one.Token)
	}
	undo, err := c.s.pollMoment(ctx, fmt.Sprint(c.Plan.Job, next.Tokens))
	if err != nil {
		next.Error = fmt.Sprintf("the backup has no restore point for the undo (%.2000v); "+
			"run doctor", err)
		return c.s.swapJob(ctx, open, next)
	} else if undo == "" {
		c.out.State = transport.RewindClosing
		return open, nil
	}

	next.Undo, next.Counts = undo, r.sum.Counts
	now, err := c.s.swapJob(ctx, open, next)
	if err == nil && now.job.Is(c.Plan.Job) && now.job.Undo == undo {
		caller := actor.Caller(ctx)
		c.s.cfg.Logger.Warn("objects of a class are being rewound", "class", c.Class,
			"objects", next.Counts.Objects-next.Counts.Skipped, "moment", c.Plan.Moment,
			"undo", undo, "caller", cmp.Or(caller.Name, caller.Role))
	}
	return now, err
}

// conclude tells the owners that the job is no longer open, and describes how far they are.
func (c *classStep) conclude(ctx context.Context, job *plan.Job) {
	r := c.askAll(ctx, stepFinish)
	switch {
	case !job.Is(c.Plan.Job):
		c.out.State = transport.RewindUnknown
		c.out.Error = "the cluster no longer has its record"
	case job.Undo == "":
		c.describe(transport.RewindFailed, job)
	default:
		c.describe(transport.RewindDone, job)
		for i, token := range job.Tokens { // a deposed owner knows of no closed object
			r.sum.IsReady = r.sum.IsReady && r.responses[i].Token >= token
		}
		c.await(&r, transport.RewindWriting)
		c.out.Left, c.out.Notes = r.sum.Left, r.sum.Notes
		plan.AddCounts(&c.out.RewindCounts, r.sum.Counts)
	}
}

// cancel fails an open job, unless other commands run it too. With Begin it first stores the job,
// so that a late request cannot begin it.
func (c *classStep) cancel(ctx context.Context) error {
	// The sender will advise a repetition. Under the new name, the result waits for that even if a
	// running command has taken the sender for dead, and reports for it.
	r, err := c.join(ctx, plan.Cancelled(c.Command))
	if err != nil {
		return err
	}
	if r.job.IsOpen(c.Plan.Job) && r.job.IsShared(c.Command) {
		c.out.State = transport.RewindWaiting
		return nil
	}

	job, err := c.s.failJob(ctx, c.Plan.Job, errInterrupted)
	if err == nil {
		c.conclude(ctx, job)
	}
	return err
}

func (c *classStep) report(ctx context.Context) error {
	r, err := c.s.loadJob(ctx, plan.KeyOfJob(c.Plan.Job))
	if err != nil {
		return err
	}
	if r.job.Is(c.Plan.Job) && r.job.IsPending() {
		c.conclude(ctx, r.job)
		if c.out.State != transport.RewindDone {
			return nil // owners still need the record, so no new job may replace it
		}
		shown := append([]string{c.Command, plan.Cancelled(c.Command)}, c.Repeats...)
		_, err := c.s.updateJob(ctx, r, c.Plan.Job,
			func(j *plan.Job) bool { return j.Report(shown) })
		if err != nil {
			return err
		}
	}
	c.out.State = transport.RewindDone
	c.s.pruneJobs(ctx)
	return nil
}
