package js

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/loader"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// Each service in the field tails gets one event after each call of a loaded entrypoint, once the
// call's streams and promises of waitUntil have ended. Nobody waits for that, and nothing is
// repeated.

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
	c.served = in
	if len(c.worker.code.Tails) > 0 {
		c.trace = &loadedTrace{began: time.Now()}
	}
}

// findTrace returns nil unless a tail watches the step. s may be nil.
func (s *step) findTrace() *loadedTrace {
	if s == nil || s.in.iso.version.loaded == nil {
		return nil
	}
	if c := s.in.findLoadedCall(); c != nil {
		return c.trace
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

	event, outcome := loader.Event{Method: req.Method}, "ok"
	if !e.RPC {
		event = loader.Event{Request: loader.NewRequest(req.Method, req.URL, req.Header)}
		if err == nil {
			event.Response = &loader.Response{Status: status}
		}
	}
	switch t, isThrown := errors.AsType[*thrown](err); {
	case err == nil, isThrown && e.RPC: // as in workerd, a method's exception is its result
	case isThrown:
		outcome = "exception"
		c.trace.addUncaught(c.served.iso.version, t.Error(), t.stack)
	case errors.Is(err, engine.ErrTime):
		outcome = "exceededCpu"
	case errors.Is(err, engine.ErrMemory):
		outcome = "exceededMemory"
	case errors.Is(err, context.Canceled):
		outcome = "canceled"
	default:
		outcome = "exception"
		c.trace.addUncaught(c.served.iso.version, "Error: "+err.Error(), "")
	}

	context.AfterFunc(c.served.life, func() {
		text := c.trace.finish(u.Export, outcome, event)
		for _, address := range c.worker.code.Tails {
			go u.sendTail(address, text)
		}
	})
}

// finish returns the argument of the tails in JSON.
func (t *loadedTrace) finish(export, outcome string, event loader.Event) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if export != "default" {
		t.Entrypoint = export
	}
	t.Outcome, t.Event = outcome, event
	t.Began = t.began.UnixMilli()
	t.WallTime = time.Since(t.began).Milliseconds()
	t.CPUTime = t.cpu.Milliseconds()
	return t.Encode()
}

// sendTail runs the handler of one tail. It counts as a further level of the call, which bounds
// tails that load code with tails.
func (u *serviceUse) sendTail(address, events string) {
	from, host := u.loaded.served, u.loaded.worker.host
	b, isLoopback, _ := findService(host, address)
	tail := &serviceUse{Binding: b, isLoopback: isLoopback, caller: from, depth: u.depth + 1,
		versionKey: u.versionKey, account: u.account, charge: serviceOverhead + len(events)}
	if b.Target == host.Worker {
		tail.target = host
	} else if workers, ok := from.iso.rt.cfg.Source.(program.Workers); ok {
		tail.target = workers.ForWorker(b.Target, u.versionKey)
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
		from.logLoaded(from.request.ctx, slog.LevelWarn, "a tail gets no event: "+err.Error())
		return
	}
	defer tail.release()

	ctx, cancel := context.WithTimeout(from.request.ctx, lingerTime)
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
