package js

import (
	"cmp"
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// workflowModule implements the binding of a workflow in env.
const workflowModule = "./workflow.js"

// maxUnreported is how many bytes of results a pass gathers before its code waits for storage.
const maxUnreported = 1 << 20

// pass is a request that runs a workflow's run(): see program.Pass and runtime/workflow-run.js.
// Only the request's goroutine uses it.
type pass struct {
	r       *request
	link    *program.Pass
	report  program.Report // the next one
	bytes   int            // of its results
	isNews  bool           // it differs from the last one
	ended   bool           // run() has
	failure error          // of run()
	memory  passMemory
}

// drivePass runs a pass until ctx ends. It has no limit of time, because the run's object has the
// timeouts of the steps. An error says that the isolate has ended.
func (r *request) drivePass(ctx context.Context, e *program.Event) (failure, err error) {
	p := &pass{r: r, link: e.Pass, isNews: true}
	r.trigger.pass = p
	defer r.endStall()
	defer p.uncount()
	err = p.runHandler(ctx, r.trace, "workflow", e.Pass.Export, e.Name, e.Pass.Instance,
		float64(e.Pass.Created), []byte(e.Pass.Params), e.Pass.Rollbacks)
	for waited := time.Duration(0); err == nil && ctx.Err() == nil; {
		waited, err = p.takeTurn(ctx, waited)
	}
	for err == nil && p.ended && len(e.Pass.Orders) > 0 { // steps that run() has not awaited
		err = p.obey(ctx, <-e.Pass.Orders)
	}
	if err != nil || !p.ended { // no catch or finally may run: the code goes on in the next pass
		r.in.end(errRequestEnded)
	}
	return p.failure, err
}

var alwaysReady = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// takeTurn runs at most one callback, and then reports, obeys or waits. waited is for how long the
// code has been idle.
func (p *pass) takeTurn(ctx context.Context, waited time.Duration) (time.Duration, error) {
	r := p.r
	var more <-chan struct{} = r.sc.news
	c, ok, idle := r.next()
	if ok {
		more = alwaysReady
		if c.export == released.export {
			r.holds.Add(-1)
		} else if c.export != expired.export {
			if err := p.runWithRoom(ctx, func() error { return r.run(c, nil) }); err != nil {
				return 0, err
			}
		}
	}
	if !idle {
		r.endStall()
		waited = 0
	}
	hung := waited > 0 && (p.report.Hung || r.hangs(waited))
	dormant := !ok && !idle && r.isDormant()
	if idle != p.report.Idle || hung != p.report.Hung || dormant != p.report.Dormant {
		p.report.Idle, p.report.Hung, p.report.Dormant = idle, hung, dormant
		p.isNews = true
	}
	var reports chan<- program.Report
	var again <-chan time.Time
	switch {
	case p.isNews:
		reports = p.link.Reports
		if p.bytes > maxUnreported {
			more = nil
		}
	case idle && !hung:
		again = time.After(sharedEvery)
	}
	select {
	case reports <- p.report:
		p.clearReport()
	case orders := <-p.link.Orders:
		return 0, p.obey(ctx, orders)
	case <-again:
		waited += sharedEvery
	case <-more:
	case <-ctx.Done():
	case <-r.in.life.Done():
		return 0, context.Cause(r.in.life)
	}
	return waited, nil
}

// dormantTime is how far ahead a timer may be a leftover, such as the timeout of a finished request.
const dormantTime = 10 * time.Second

// isDormant decides program.Report.Dormant.
func (r *request) isDormant() bool {
	in := r.in
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.loop.Operations() > 0 || r.sc.HasNext() || r.holds.Load() > 0 {
		return false
	}

	soon := time.Since(in.born) + dormantTime
	for at := range in.loop.Timers {
		if time.Duration(at) < soon {
			return false
		}
	}
	return true
}

func (p *pass) clearReport() {
	p.report.Asks, p.report.Ends, p.report.Outcome = nil, nil, nil
	p.report.Senders = nil
	p.bytes, p.isNews = 0, false
}

// obey gives each order a step of its own. So the code has done all that follows from one result
// before it gets the next, in the first pass as in a replay.
func (p *pass) obey(ctx context.Context, orders []program.Order) error {
	p.r.endStall()
	for _, o := range orders {
		if p.bytes > maxUnreported { // a list may begin a thousand attempts
			select {
			case p.link.Reports <- p.report:
			case <-ctx.Done():
				if !p.ended {
					return nil
				}
			}
			p.clearReport()
		}
		label := p.r.trace
		if o.Trace != nil {
			label = makeLabel(tracing.With(context.Background(), o.Trace))
		}
		label = label.withAttempt(o.Attempt)
		if err := p.runHandler(ctx, label, "workflowOrder", []any{string(o.Action), o.Ask,
			o.Attempt, o.Count, o.Try, o.Given, float64(o.Time), listResult(o.Result),
			listResult(o.Cause), o.Excused}); err != nil {
			return err
		}
	}
	p.report.Obeyed++
	p.isNews = true
	return nil
}

func listResult(r program.Result) []any {
	var encoded any
	if len(r.Value) > 0 {
		encoded = []byte(r.Value)
	}
	return []any{encoded, r.JSON, r.Name, r.Message}
}

// runHandler runs a handler that returns no promise.
//
// A pass that was dropped obeys no further order, even one that has been waiting for the isolate.
// Otherwise an attempt could begin after its retry. Once run() has ended, there is no retry.
func (p *pass) runHandler(ctx context.Context, label traceLabel, name string, args ...any) error {
	c, w := p.r.in.handler(name, args...)
	defer p.r.in.abandon(w)
	c.trace = label
	if !p.ended {
		c.wanted = ctx
	}

	err := p.runWithRoom(ctx, func() error { return p.r.sc.run(p.r.ctx, c, w) })
	p.r.sc.startOutward(err)
	if err == nil && w.settled() {
		return w.err // such as a lack of memory for a result
	}
	return err
}

var errOtherPass = engine.Throw("Error", "cannot use the steps of a workflow outside of its run()")

// findPass returns the pass of the context a[0], if the step belongs to it.
func (s *step) findPass(a engine.Args) (*pass, error) {
	if r := s.in.request; r != nil && r.trigger != nil && r.trigger.pass != nil &&
		s.in.number == a.Int(0) {
		return r.trigger.pass, nil
	}
	return nil, errOtherPass
}

func readStepConfig(a engine.Args) *program.StepConfig {
	if a == nil {
		return nil
	}
	return &program.StepConfig{Retries: a.Int(0), Delay: int64(a.Number(1)), Backoff: a.Text(2),
		Timeout: int64(a.Number(3)), Given: a.Text(4)}
}

func (s *step) askStep(a engine.Args) (any, error) {
	p, err := s.findPass(a)
	if err != nil {
		return nil, err
	}
	p.report.Asks = append(p.report.Asks, program.Ask{ID: a.Int(1), Parent: a.Int(2),
		Kind: a.Text(3), Name: strings.ToValidUTF8(a.Text(4), "\uFFFD"),
		Config: readStepConfig(a.List(5)), Rollback: readStepConfig(a.List(6)),
		Duration: int64(a.Number(7)), IsTime: a.Bool(8), Type: a.Text(9)})
	p.isNews = true
	return nil, nil
}

// maxErrorText is how many bytes of an exception's name and message are kept beside its value.
const maxErrorText = 64 << 10

func cutErrorText(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxErrorText)], "\uFFFD")
}

// endAttempt ends a callback, or run() itself if the attempt is 0.
func (s *step) endAttempt(a engine.Args) (any, error) {
	p, err := s.findPass(a)
	if err != nil {
		return nil, err
	}
	end := program.End{Attempt: a.Int(1), Verdict: program.Verdict(a.Text(2)),
		Delay: int64(a.Number(3))}
	if end.Result.Value, err = value.Encode(a.Any(4)); err != nil &&
		end.Verdict == program.Returned {
		return nil, err
	}
	if end.Verdict != program.Returned {
		t := s.in.iso.version.thrown(a, 4)
		end.Result.Value = s.in.iso.version.redactThrown(end.Result.Value, a.Text(5))
		end.Result.Name = cmp.Or(cutErrorText(t.name), "Error")
		end.Result.Message = cutErrorText(t.message)
		end.Stack = s.in.iso.version.stacks.firstFrames(t.stack)
		end.IsTransient = t.isTransient()
		if end.Attempt == 0 {
			p.failure = t
		} else {
			s.in.logThrown(s.findContext(), slog.LevelWarn, t)
		}
	}
	if end.Attempt == 0 {
		p.report.Outcome, p.ended = &end, true
		p.noteOutcome(&end)
	} else {
		p.report.Ends = append(p.report.Ends, end)
	}
	p.bytes, p.isNews = p.bytes+end.Result.Size(), true
	return nil, nil
}

// noteOutcome notes the end of run() for doctor, unless the pass will be repeated.
func (p *pass) noteOutcome(end *program.End) {
	if end.IsTransient {
		return
	}

	iso := p.r.in.iso
	var failure string
	if p.failure != nil {
		failure = p.failure.Error()
	}
	iso.rt.traffic.NoteRun(iso.version.Program, p.link.Export, p.link.Instance, failure)
}

// noteOutage sets program.Report.Outage.
func (s *step) noteOutage(a engine.Args) (any, error) {
	p, err := s.findPass(a)
	if err != nil {
		return nil, err
	}

	p.report.Outage = cutErrorText(s.in.iso.version.redactor.Replace(a.Text(1)))
	return nil, nil
}

var workflowFuncs = map[string]stepFunc{
	"noteOutage": (*step).noteOutage,
	"askStep":    (*step).askStep,
	"endAttempt": (*step).endAttempt,
	"parseDuration": func(_ *step, a engine.Args) (any, error) {
		if ms, ok := binding.ParseDuration(a.Text(0)); ok {
			return float64(ms), nil
		}
		return nil, nil
	},
}
