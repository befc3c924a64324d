package js

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/loader"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// Each service in the field tails gets one event after each call of a loaded entrypoint, once the
// call's streams and promises of waitUntil have ended. For a facet, whose later work belongs to no
// call, the event follows the reply. Nobody waits for that, and nothing is repeated.

// loadedTrace gathers the event of one call.
type loadedTrace struct {
	began time.Time

	mu  sync.Mutex // nothing is locked under it
	cpu time.Duration
	loader.Trace
}

// noteServed notes the instance that serves the call. c may be nil.
func (c *loadedCall) noteServed(in *instance) {
	if c == nil {
		return
	}
	c.served, c.trace = in, c.worker.newTrace()
}

// newTrace returns nil if the Worker has no tails.
func (w *loadedWorker) newTrace() *loadedTrace {
	if len(w.code.Tails) == 0 {
		return nil
	}
	return &loadedTrace{began: time.Now()}
}

// findTrace returns nil unless a tail watches the step. s may be nil.
func (s *step) findTrace() *loadedTrace {
	if s == nil || s.in.iso.version.loaded == nil {
		return nil
	}
	if c := s.in.findLoadedCall(); c != nil {
		return c.trace
	}
	if u := s.findFacetUse(); u != nil {
		return u.trace
	}
	return nil
}

func (t *loadedTrace) addCPU(spent time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cpu += spent
}

// addLine takes the arguments of host.log. t may be nil.
func (t *loadedTrace) addLine(a engine.Args) {
	if t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.AddLog(time.Now().UnixMilli(), a.Text(0), a.Text(1), a.Text(2))
	}
}

// addUncaught takes the text of an exception. t may be nil.
func (t *loadedTrace) addUncaught(v *version, text, stack string) {
	if t == nil {
		return
	}
	text = strings.TrimPrefix(strings.TrimPrefix(text, "Uncaught "), "(in promise) ")
	name, message, _ := strings.Cut(text, ": ")
	e := loader.Exception{At: time.Now().UnixMilli(), Name: name, Message: message,
		Stack: v.stacks.firstFrames(stack)}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.AddException(e)
}

// sendTails follows the response or the result of a call.
func (u *serviceUse) sendTails(req *Request, e ServiceEvent, status int, err error) {
	c := u.loaded
	if c.trace == nil {
		return
	}

	event := loader.Event{Method: req.Method}
	if !e.RPC {
		event = loader.Event{Request: loader.NewRequest(req.Method, req.URL, req.Header)}
		if err == nil {
			event.Response = &loader.Response{Status: status}
		}
	}
	in := c.served
	outcome := c.trace.noteEnd(in.iso.version, event, err)

	context.AfterFunc(in.life, func() {
		s := tailSender{ctx: in.request.ctx, iso: in.iso, log: in.log(), caller: in, depth: u.depth,
			versionKey: u.versionKey, account: u.account}
		s.send(c.trace.finish(u.Export, outcome, event, nil))
	})
}

// noteEnd takes the error of a call, and returns its outcome.
func (t *loadedTrace) noteEnd(v *version, event loader.Event, err error) string {
	switch e, isThrown := errors.AsType[*thrown](err); {
	case err == nil:
		return "ok"
	case isThrown && event.Request == nil: // as in workerd, a method's exception is its result
		return "ok"
	case isThrown:
		t.addUncaught(v, e.Error(), e.stack)
	case errors.Is(err, engine.ErrTime):
		return "exceededCpu"
	case errors.Is(err, engine.ErrMemory):
		return "exceededMemory"
	case errors.Is(err, context.Canceled):
		return "canceled"
	default:
		t.addUncaught(v, describeFailure(err), "")
	}
	return "exception"
}

// describeFailure returns the text of the exception that stands for an error.
func describeFailure(err error) string {
	if e, ok := errors.AsType[*actor.Error](err); ok && e.App != "" {
		return e.App + ": " + e.Message
	}
	return "Error: " + err.Error()
}

// finish returns the argument of the tails in JSON. id is nil unless it is that of a facet.
func (t *loadedTrace) finish(export, outcome string, event loader.Event, id *string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if export != "default" {
		t.Entrypoint = export
	}
	t.Outcome, t.Event, t.ObjectID = outcome, event, id
	t.Began = t.began.UnixMilli()
	t.WallTime = time.Since(t.began).Milliseconds()
	t.CPUTime = t.cpu.Milliseconds()
	return t.Encode()
}

// tailSender is what the tails inherit from a call of loaded code.
type tailSender struct {
	ctx context.Context
	iso *isolate // of the loaded code
	log *slog.Logger

	caller     *instance
	depth      int
	versionKey string
	account    *budget.Account
}

func (s tailSender) send(events string) {
	for _, address := range s.iso.version.loaded.code.Tails {
		go s.sendTo(address, events)
	}
}

// sendTo runs the handler of one tail. It counts as a further level of the call, which bounds
// tails that load code with tails.
func (s tailSender) sendTo(address, events string) {
	host := s.iso.version.loaded.host
	b, isLoopback, _ := findService(host, address)
	tail := &serviceUse{Binding: b, isLoopback: isLoopback, caller: s.caller, depth: s.depth + 1,
		versionKey: s.versionKey, account: s.account, charge: serviceOverhead + len(events)}
	if b.Target == host.Worker {
		tail.target = host
	} else if workers, ok := s.iso.rt.cfg.Source.(program.Workers); ok {
		tail.target = workers.ForWorker(b.Target, s.versionKey)
	}

	var err error
	switch {
	case tail.target == nil:
		err = explainAbsence(b)
	case tail.depth > maxServiceDepth:
		err = errServiceDepth
	default:
		err = tail.account.Take(tail.charge)
	}
	if err != nil {
		if text, ok := s.iso.admitLine(nil, "a tail gets no event: "+err.Error()); ok {
			s.log.WarnContext(s.ctx, s.iso.version.cleanLine(text))
		}
		return
	}
	defer tail.release()

	ctx, cancel := context.WithTimeout(s.ctx, lingerTime)
	defer cancel()
	path := "/" + tail.nameExport()
	req := &Request{Method: "tail", URL: path, service: tail}
	ctx, end := tail.observe(ctx, req, ServiceEvent{RPC: true, Method: req.Method, Path: path})
	end(http.StatusOK, nil, tail.serveTail(ctx, req, events))
}

func (u *serviceUse) serveTail(ctx context.Context, req *Request, events string) error {
	r, err := u.caller.iso.rt.newRequest(ctx, u.target, req)
	if err != nil {
		return err
	}
	defer r.finish()

	if _, err := r.call(ctx, "entrypoint", u.describeEntrypoint()); err != nil {
		return err
	}
	_, err = r.call(ctx, "tail", events)
	return err
}
