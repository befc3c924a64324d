package js

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/compose"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

var errEventTime = fmt.Errorf("the handler or its waitUntil has run for more than %.0f minutes",
	program.EventTime.Minutes())

// triggered is what a request has if it runs an Event.
type triggered struct {
	outcome program.Outcome // instance.mu guards it
	pass    *pass           // nil unless it is that of a workflow

	received  *compose.Received // nil unless it is that of an email
	rejection *email.Rejection
	turn      *emailTurn // nil unless the email is large
}

// Event runs the handler that e names, and waits for its promises of waitUntil. An error says
// that the run has not begun, or was interrupted through no fault of its own, so the caller should
// repeat it. The Outcome then has the decisions so far, which are nil if the run has not begun.
//
// The pass of a workflow has reported its exceptions already, so they are not in the Outcome.
func (rt *Runtime) Event(ctx context.Context, p *program.Program,
	e *program.Event) (program.Outcome, error) {
	req := &Request{Method: e.Handler, URL: "/" + e.Name}
	if e.Pass != nil {
		req.pass = e
	}
	end, began := func(context.Context, int, error) {}, time.Now()
	if rt.cfg.Trace != nil {
		traced := ServiceEvent{Worker: p.Worker, Caller: e.Origin,
			Method: req.Method, Path: e.Name, Batch: len(e.Messages)}
		if e.Email != nil {
			traced.EmailSize = e.Email.Size
		}
		req.Logger, end = rt.cfg.Trace(traced)
	}
	ctx, span := traffic.BeginEvent(ctx, p, e)
	out, reported, err := rt.runEvent(ctx, p, req, e)
	failure := errors.Join(out.Failure, reported, err)
	rt.traffic.Count(p, e.Handler, time.Since(began),
		reported != nil || failure != nil && ctx.Err() == nil)
	if err == nil && len(e.Messages) > 0 {
		rt.noteBatch(p, e, out)
	}
	if err == nil && e.Email != nil {
		out.Failure = rt.noteReceived(p, e.Email, out)
	}
	span.Finish(0, failure)
	if reported != nil { // each pass ends with its context, so that does not explain the failure
		ctx = context.WithoutCancel(ctx)
	}
	end(ctx, http.StatusOK, failure)
	return out, err
}

// noteBatch notes the end of a batch for doctor, unless the system has made it fail.
func (rt *Runtime) noteBatch(p *program.Program, e *program.Event, out program.Outcome) {
	if out.IsTransient || out.IsCrowded {
		return
	}

	var failure string
	if out.Failure != nil {
		failure = out.Failure.Error()
	}
	rt.traffic.NoteBatch(p, e.Name, e.Messages[0].ID, failure)
}

func (rt *Runtime) runEvent(ctx context.Context, p *program.Program, req *Request,
	e *program.Event) (out program.Outcome, reported, _ error) {
	r, err := rt.newRequest(ctx, p, req)
	if err != nil {
		return out, nil, err
	}
	defer r.finish()
	r.lease = leaseOfEvent(e)
	// As an exception, this mistake would use up the retries of all messages.
	if e.Handler == program.Queue && !slices.Contains(r.in.iso.exports.Handlers, e.Handler) {
		return out, nil, fmt.Errorf("the Worker %s has no handler queue; add one to its default "+
			"export", p.Worker)
	}
	r.trigger = &triggered{outcome: program.Outcome{Decisions: map[int]program.Decision{}}}
	if e.Pass == nil {
		err = r.callTrigger(ctx, e)
	} else if reported, err = r.drivePass(ctx, e); reported != nil {
		reported = r.in.described(reported)
	}
	r.in.mu.Lock()
	out.Decisions, out.NoRetry = maps.Clone(r.trigger.outcome.Decisions), r.trigger.outcome.NoRetry
	r.in.mu.Unlock()
	switch {
	case err == nil:
		out.Rejection = r.trigger.rejection
	case ctx.Err() != nil || r.in.isBlameless(err):
		if e.Email != nil {
			r.in.end(errEmailDeferred)
		}
		r.in.end(errRequestEnded) // or it could go on beside its repetition
		if ctx.Err() == nil && errors.Is(err, engine.ErrBroken) {
			err = fmt.Errorf("other code has broken its isolate: %w", err)
		}
		return out, reported, err
	default:
		out.Failure = r.in.described(err)
		iso := r.in.iso
		if e.Handler == program.Email && !slices.Contains(iso.exports.Handlers, e.Handler) {
			out.Failure = errors.Join(out.Failure, email.ErrNoHandler)
		}
		out.IsCrowded = errors.Is(err, context.Cause(iso.life)) &&
			(iso.culprit.Load() == nil || errors.Is(err, errOverdrawn))
		t, ok := errors.AsType[*thrown](err)
		out.IsTransient = ok && t.isTransient()
	}
	return out, reported, nil
}

func (r *request) callTrigger(ctx context.Context, e *program.Event) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, program.EventTime, errEventTime)
	defer cancel()
	switch e.Handler {
	case program.Email:
		err = r.callEmail(ctx, e.Email)
	case program.Scheduled:
		_, err = r.call(ctx, "scheduled", e.Name, float64(e.Time.UnixMilli()))
	default:
		messages, size := []any{}, 0
		for _, m := range e.Messages {
			size += m.Size()
			messages = append(messages,
				[]any{m.ID, float64(m.Sent), m.Attempts, m.Type, m.Text, m.Data})
		}
		r.in.iso.rt.budget.Add(budget.Calls, size)
		defer r.in.iso.rt.budget.Add(budget.Calls, -size)
		b := e.Backlog
		name := binding.QueueName(r.in.iso.version.External, e.Name)
		_, err = r.call(ctx, "queue", name, messages, b.Count, float64(b.Bytes), float64(b.Oldest))
	}
	if err == errEventTime {
		r.in.end(err)
	}
	return err
}

// isBlameless reports whether err says that the process stops, that the shard is lost, or that
// another request has broken the isolate. A call of a service does not count as another request:
// the instance may have made it, and would then be repeated forever.
func (in *instance) isBlameless(err error) bool {
	if errors.Is(err, errClosed) || in.findCause() == error(errDropped) {
		return true
	}
	culprit := in.iso.culprit.Load()
	return errors.Is(err, context.Cause(in.iso.life)) &&
		culprit != nil && culprit != in && culprit.findServiceUse() == nil
}

// changeOutcome does nothing in a step of another instance than the one whose number is a[0].
func (s *step) changeOutcome(a engine.Args, change func(*program.Outcome)) (any, error) {
	if r := s.in.request; r != nil && r.trigger != nil && s.in.number == a.Int(0) {
		s.in.mu.Lock()
		defer s.in.mu.Unlock()
		change(&r.trigger.outcome)
	}
	return nil, nil
}

var triggerFuncs = map[string]stepFunc{
	// Go keeps each decision, so that it holds if a later message breaks the isolate.
	"decideMessage": func(s *step, a engine.Args) (any, error) {
		return s.changeOutcome(a, func(o *program.Outcome) {
			if _, decided := o.Decisions[a.Int(1)]; !decided {
				o.Decisions[a.Int(1)] = program.Decision{Retry: a.Bool(2), Delay: a.Int(3)}
			}
		})
	},
	"declineRetry": func(s *step, a engine.Args) (any, error) {
		return s.changeOutcome(a, func(o *program.Outcome) { o.NoRetry = true })
	},
	"encodeMessage": func(_ *step, a engine.Args) (any, error) { return value.Encode(a.Any(0)) },
	"decodeMessage": func(_ *step, a engine.Args) (any, error) { return value.Decode(a.Bytes(0)) },
}
