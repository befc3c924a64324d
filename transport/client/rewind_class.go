package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// RewindClassOptions are the options of [Client.RewindClass].
type RewindClassOptions struct {
	// Prefix selects only the keys that begin with it.
	Prefix string
	// Version selects only the objects that this version of their Worker has written.
	Version string
	// Undo selects only the objects of the rewind whose undo point is given.
	Undo bool
	// DryRun only lists the keys.
	DryRun bool
	// Confirm, if not nil, sees the counts before anything changes, and may refuse with an error.
	Confirm func(RewoundClass) error
	// Progress is that of [RewindOptions]. It counts objects.
	Progress func(step string, done, total int64)
	// Report, if not nil, gets the result while the cluster still remembers it. If it fails, or the
	// program dies before it has returned, the same call returns the same result again.
	Report func(RewoundClass) error
}

// RewoundClass is the result of [Client.RewindClass].
type RewoundClass struct {
	Moment  string    // the name of the restore point that the data is from
	Time    time.Time // of that restore point
	Version string    // in full
	// Undo is a restore point with all that the objects had before, unless none is selected.
	Undo string
	// IsRepeated says that another call with the same arguments has begun the rewind.
	IsRepeated bool
	// IsDeployed says that Version has not been rolled back, so it may write again.
	IsDeployed bool

	Objects        int // how many are selected
	LaterWrites    int // how many of them other versions have written since; for Undo, anyone
	EarlierWrites  int // how many other versions had written before Version did
	OperatorWrites int // how many have lost or got data otherwise, as by an import
	Skipped        int // how many of them could not be rewound
	// Reasons says why, for up to 100 skipped objects, by their names.
	Reasons map[string]string
	Keys    []string // of a dry run, sorted
	Notes   []string
}

// RewindClass is [Client.Rewind] for all objects of a class that have changed since a restore
// point, with one undo point. opts may be nil.
//
// The error is an *actor.Error, unless it is that of Confirm or Report. If its outcome is
// DidNotRun, all objects are unchanged. Otherwise repeat the call with the same arguments: it
// finishes the rewind, and rewinds nothing twice. Concurrent calls with the same arguments share
// one rewind.
func (c *Client) RewindClass(ctx context.Context, class, at string,
	opts *RewindClassOptions) (RewoundClass, error) {
	r := classRewinder{c: c, began: time.Now()}
	if opts != nil {
		r.opts = *opts
	}
	r.q.RewindSelection = transport.RewindSelection{Class: class, Prefix: r.opts.Prefix,
		Version: r.opts.Version, Undo: r.opts.Undo, At: at}
	r.q.DryRun = r.opts.DryRun
	r.q.Command = rand.Text()
	if !utf8.ValidString(r.opts.Prefix) { // JSON would alter it
		return RewoundClass{}, failure(actor.CodeBadArgument, actor.DidNotRun,
			errors.New("the prefix is not valid UTF-8"))
	}
	err := r.run(ctx)
	return r.result, err
}

// classRewinder is the state of one RewindClass between its requests.
type classRewinder struct {
	c      *Client
	opts   RewindClassOptions
	began  time.Time
	q      transport.ClassRewindRequest
	addr   string // of the node that has answered last
	result RewoundClass
}

func (r *classRewinder) run(ctx context.Context) error {
	if err := r.count(ctx); err != nil {
		return r.failed(err)
	}
	if r.opts.DryRun {
		return r.list(ctx)
	}
	if r.result.Objects == 0 && !r.result.IsRepeated {
		return r.report()
	}
	if r.opts.Confirm != nil && !r.result.IsRepeated {
		if err := r.opts.Confirm(r.result); err != nil {
			return err
		}
	}

	r.q.Begin = !r.result.IsRepeated
	a, err := r.poll(ctx, transport.StepRun)
	if err != nil {
		a, err = r.giveUp(ctx, err)
	}
	switch {
	case err != nil:
		return err
	case a.State == transport.RewindFailed:
		return r.failed(errors.New(a.Error))
	case a.State != transport.RewindDone:
		return r.inDoubt(errors.New(a.Error))
	}

	if err := r.report(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.c.opts.Timeout)
	defer cancel()
	_, _ = r.poll(ctx, transport.StepReport) // without it, the next call gets this result again
	return nil
}

func (r *classRewinder) report() error {
	if r.opts.Report == nil {
		return nil
	}
	return r.opts.Report(r.result)
}

func (r *classRewinder) count(ctx context.Context) error {
	a, err := r.poll(ctx, transport.StepPlan)
	if err != nil {
		return err
	}
	r.q.Repeats = a.Commands
	if r.result.IsRepeated = a.Undo != ""; !r.result.IsRepeated {
		_, err = r.poll(ctx, transport.StepCount)
	}
	return err
}

func (r *classRewinder) list(ctx context.Context) error {
	for r.result.Objects > 0 {
		a, err := r.poll(ctx, transport.StepList)
		if err != nil {
			return r.failed(err)
		}
		r.result.Keys = append(r.result.Keys, a.Keys...)
		if a.Next == nil {
			break
		}
		r.q.Next = *a.Next
	}
	slices.Sort(r.result.Keys)
	return nil
}

// poll repeats a step until it has ended.
func (r *classRewinder) poll(ctx context.Context,
	step transport.RewindStep) (*transport.ClassRewindResponse, error) {
	for moving := time.Now(); ; sleep.For(ctx, pollPause) {
		a, err := r.ask(ctx, step)
		if err != nil {
			return nil, err
		}
		switch a.State {
		case transport.RewindFound, transport.RewindDone, transport.RewindFailed,
			transport.RewindUnknown:
			return a, nil
		case transport.RewindStuck:
			if time.Since(moving) > r.c.opts.Timeout {
				return nil, errors.New(a.Error)
			}
		default:
			moving = time.Now()
		}

		if r.opts.Progress != nil {
			done, total := 0, 0
			if a.State == transport.RewindWriting {
				total = a.Objects - a.Skipped
				done = total - a.Left
			}
			r.opts.Progress(string(a.State), int64(done), int64(total))
		}
	}
}

// giveUp tries to fail the rewind, so that its objects open at once. It returns the response if the
// rewind has ended anyway.
func (r *classRewinder) giveUp(ctx context.Context,
	cause error) (*transport.ClassRewindResponse, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*transport.MinAttemptTimeout)
	defer cancel()
	switch a, err := r.ask(ctx, transport.StepCancel); {
	case err == nil && a.State == transport.RewindDone:
		return a, nil
	case err == nil && a.State == transport.RewindFailed:
		return nil, r.failed(cause)
	}
	return nil, r.inDoubt(cause)
}

func (r *classRewinder) failed(cause error) *actor.Error {
	return failure(operatorCode(cause), actor.DidNotRun,
		fmt.Errorf("cannot rewind class %s: %w", r.q.Class, adviseUnchanged(cause)))
}

func (r *classRewinder) inDoubt(cause error) *actor.Error {
	err := fmt.Errorf("cannot tell how the rewind of class %s ends: %w", r.q.Class, cause)
	if r.result.Undo != "" {
		err = fmt.Errorf("the rewind of class %s has not ended: %w; its owners continue it, and "+
			"its undo point is %s", r.q.Class, cause, r.result.Undo)
	}
	return failure(operatorCode(cause), actor.MayHaveRun,
		fmt.Errorf("%w; repeat the command to finish it", err))
}

// ask takes a step, and adds its response to the result.
func (r *classRewinder) ask(ctx context.Context,
	step transport.RewindStep) (*transport.ClassRewindResponse, error) {
	b, err := r.c.askPatiently(ctx, &r.addr, transport.RequestClassRewind, func() []byte {
		q := r.q
		q.Step, q.WaitedMillis = step, time.Since(r.began).Milliseconds()
		body, _ := json.Marshal(&q) // it has no value that could fail
		return body
	})
	if err != nil {
		return nil, err
	}
	a := new(transport.ClassRewindResponse)
	if err := json.Unmarshal(b, a); err != nil {
		return nil, fmt.Errorf("cannot read the response: %w", err)
	}
	r.q.Begin = false
	if step != transport.StepReport {
		r.note(a)
	}
	return a, nil
}

func (r *classRewinder) note(a *transport.ClassRewindResponse) {
	out := &r.result
	if p := a.Plan; p.Job != "" {
		out.IsRepeated = out.IsRepeated || r.q.Plan.Job != "" && p.Job != r.q.Plan.Job
		r.q.Plan = p
		out.Moment, out.Time, out.Version, out.Undo = p.Moment, p.Time, p.Version, a.Undo
		out.IsDeployed = p.IsDeployed
	}
	if a.Objects > 0 {
		out.Objects, out.LaterWrites, out.Skipped = a.Objects, a.LaterWrites, a.Skipped
		out.EarlierWrites, out.OperatorWrites = a.EarlierWrites, a.OperatorWrites
		out.Reasons = map[string]string{}
		for _, one := range a.Reasons {
			out.Reasons[one.Object] = one.Error
		}
	}
	for _, note := range a.Notes {
		if !slices.Contains(out.Notes, note) {
			out.Notes = append(out.Notes, note)
		}
	}
}
