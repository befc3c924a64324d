package js

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// Each use of a service binding is a request to the other Worker, in this process. This file has
// the parts that fetch (service_fetch.go) and RPC (service_call.go) share.

const (
	maxServiceDepth = 32
	// serviceOverhead is about the memory that Go needs for a request. Most of it is the stack.
	serviceOverhead  = 16 << 10
	versionKeyHeader = "Cloudflare-Workers-Version-Key"
)

var errServiceDepth = engine.Throw("Error", "Subrequest depth limit exceeded: calls of services "+
	"nest at most %d deep; look for Workers that call each other in a loop", maxServiceDepth)

// ServiceEvent describes a request or an RPC call that arrives through a service binding, or
// a run of Runtime.Event.
type ServiceEvent struct {
	Worker string
	Caller string // a Worker, or the ID of an object
	RPC    bool
	Method string
	Host   string // only for a request
	Path   string // for RPC, a slash and the entrypoint; for Runtime.Event, the cron or the queue
	Batch  int    // the number of a queue's messages

	EmailSize int64 // in bytes
}

// Tracer returns the logger of an event, and a function that takes its HTTP status or its error.
// Only a request has a status.
type Tracer func(ServiceEvent) (log *slog.Logger, end func(context.Context, int, error))

// serviceUse is one use of a service binding.
type serviceUse struct {
	binding.Binding
	caller     *instance
	target     *program.Program
	isLoopback bool
	depth      int
	versionKey string
	counted    atomic.Bool // as an error of the target
	// account is that of the outermost caller, so that one tree of calls cannot use up the budget.
	account *budget.Account
	charge  int
	turn    *serviceTurn // nil if the use is not ordered
	loaded  *loadedCall  // nil unless a loader gives the target, which is then known only in start
}

func (u *serviceUse) release() {
	u.account.Release(u.charge)
	if u.loaded != nil {
		u.loaded.hold.release()
	}
}

// openService resolves a binding, and charges size bytes. The caller must call start or release.
// Without a versionKey it inherits one, so a visitor or an object stays on one side of a split.
func (s *step) openService(name, versionKey string, size int) (*serviceUse, error) {
	in, rt, own := s.in, s.in.iso.rt, s.in.iso.version.Program
	b, isLoopback, ok := findService(own, name)
	loaded := in.iso.findLoadedCall(name)
	if loaded != nil {
		b = loaded.binding
	} else if !ok {
		return nil, engine.Throw("TypeError", "%s is not a service binding", name)
	}
	u := &serviceUse{Binding: b, isLoopback: isLoopback, caller: in, depth: 1,
		versionKey: cmp.Or(versionKey, in.findVersionKey()),
		account:    &in.calls, charge: serviceOverhead + size + len(name)}
	if outer := in.findServiceUse(); outer != nil {
		u.depth, u.account = outer.depth+1, outer.account
	}
	if u.depth > maxServiceDepth {
		return nil, errServiceDepth
	}
	if loaded != nil {
		return u, u.openLoaded(loaded)
	}
	if u.Target == own.Worker {
		u.target = own
	} else if workers, ok := rt.cfg.Source.(program.Workers); ok {
		u.target = workers.ForWorker(u.Target, u.versionKey)
	}
	if g := in.iso.version.grants; g != nil {
		g.confine(u, name)
	}
	if u.target == nil {
		return nil, explainAbsence(u.Binding)
	}
	return u, u.account.Take(u.charge)
}

// explainAbsence returns an error of the system, so that a message waits for the deployment.
func explainAbsence(b binding.Binding) error {
	cause := "is not running"
	if b.Kind == binding.Object {
		cause += ", or has no class " + b.Export
	}
	return &actor.Error{Code: actor.CodeUnreachable, Outcome: actor.DidNotRun,
		Message: fmt.Sprintf("cannot use the binding %s: the Worker %s %s; deploy it, or add its "+
			"--config to dev", b.Name, b.Target, cause)}
}

// listExternal returns the bindings to other Workers and to stores, for runtime/env.js.
func (v *version) listExternal() (all []any) {
	for _, b := range v.External {
		switch {
		case b.Kind == binding.Service:
			all = append(all, []any{b.Name, "service"})
		case b.Kind == binding.Object && v.Bindings[b.Name] == "":
			all = append(all, []any{b.Name, "absent", failureOf(explainAbsence(b))})
		case b.Kind == binding.Workflow:
			kind := "store"
			if b.Name == "" {
				kind = "export" // for ctx.exports
			}
			all = append(all, []any{cmp.Or(b.Name, b.Export), kind,
				[]any{workflowModule, binding.NameWorkflowClass(b.Target), b.Target, "{}"}})
		case storeModules[b.Kind] != "":
			all = append(all, []any{b.Name, "store",
				[]any{storeModules[b.Kind], b.Kind.Class(), b.Target, cmp.Or(b.Props, "{}")}})
		}
	}
	return all
}

// findServiceUse returns the use that the instance serves, or nil.
func (in *instance) findServiceUse() *serviceUse {
	if in.request == nil {
		return nil
	}
	return in.request.from.service
}

func (in *instance) findVersionKey() string {
	if in.object != nil {
		return in.object.id.String()
	}
	if u := in.findServiceUse(); u != nil {
		return u.versionKey
	}
	return in.request.from.Header.Get(versionKeyHeader)
}

// findObject returns the reference with which a request calls an object.
func (r *request) findObject(id actor.ID) actor.Ref {
	cfg := &r.in.iso.rt.cfg
	if cfg.NodeObjects != nil && handshake.PortOf(r.ctx) == nil {
		return cfg.NodeObjects(id)
	}
	return cfg.Objects(id)
}

// start calls run after the step, or fail if the request must not leave. The context of run ends
// with life, and has the values of the step: the visitor, the web port and the chain of objects.
//
// A request leaves an object only when its earlier writes are durable and its lease is valid. The
// other Worker has no output gate, and could tell the world of a write that is lost.
func (u *serviceUse) start(life context.Context, s *step, run func(context.Context),
	fail func(error)) {
	values := context.WithoutCancel(s.findContext())
	s.leave(func(err error) {
		defer u.release()
		defer u.turn.pass()
		if err != nil {
			fail(err)
			return
		}
		ctx, cancel := context.WithCancel(values)
		defer cancel()
		defer context.AfterFunc(life, cancel)()
		defer u.caller.watchCall()()
		u.turn.await(ctx)
		if err := u.awaitLoaded(ctx); err != nil {
			fail(err)
			return
		}
		run(ctx)
	})
}

// describeEntrypoint returns the entrypoint as runtime/entrypoint.js takes it. u may be nil.
func (u *serviceUse) describeEntrypoint() any {
	if u == nil {
		return nil
	}
	return []any{u.nameExport(), u.Props}
}

func (u *serviceUse) nameExport() string { return cmp.Or(u.Export, "default") }

// observe gives req its logger, and returns its context. Call the function at the end, which counts
// and traces the request.
func (u *serviceUse) observe(ctx context.Context, req *Request,
	e ServiceEvent) (context.Context, func(status int, header http.Header, err error)) {
	rt, began := u.caller.iso.rt, time.Now()
	e.Worker, e.Caller = hostOf(u.target).Worker, u.caller.iso.version.Worker
	if u.caller.object != nil {
		e.Caller = u.caller.name()
	}
	e.Path = u.caller.iso.version.redactor.Replace(e.Path)
	end := func(context.Context, int, error) {}
	if rt.cfg.Trace != nil {
		req.Logger, end = rt.cfg.Trace(e)
	} else {
		req.Logger = rt.cfg.Logger.With("worker", e.Worker)
	}
	begin := traffic.BeginRequest
	if e.RPC {
		begin = traffic.BeginCall
	}
	ctx, span := begin(ctx, hostOf(u.target), u.caller.iso.version.redactor.Replace(e.Method))
	return ctx, func(status int, header http.Header, err error) {
		span.Finish(status, err)
		if loadedOf(u.target) != nil {
			end(ctx, status, u.endLoaded(req, e, status, err))
			return
		}
		failed := status >= http.StatusInternalServerError || err != nil && ctx.Err() == nil
		rt.traffic.Count(u.target, traffic.Request, time.Since(began), failed)
		u.counted.Store(failed)
		if err != nil {
			err = rt.viewVersion(u.target).describeError(err)
		}
		if !e.RPC && (err == nil || failed) { // a method's exception may be an ordinary result
			u.noteResponse(e.Path, status, header, err)
		}
		end(ctx, status, err)
	}
}

func (u *serviceUse) noteResponse(path string, status int, header http.Header, err error) {
	rt := u.caller.iso.rt
	if traffic.IsMaintenance(status, header) {
		rt.traffic.NoteMaintenance(u.target, time.Now())
		return
	}

	var failure string
	if err != nil {
		// Secrets are hidden when an exception is thrown. Readers see doctor's findings too.
		failure = tail.FindPathTokens(path).Hide(err.Error())
	}
	rt.traffic.NoteResponse(u.target, time.Now(), status, failure)
}

// encodeFailure returns the reply for an exception of the other Worker, or else the caller's error.
func (u *serviceUse) encodeFailure(err error) ([]byte, error) {
	if t, ok := errors.AsType[*thrown](err); ok {
		b, err := wrapContent(string(threw), callMethod, t.tree)
		if err != nil || t.tree == nil {
			return nil, t.failure()
		}
		return u.caller.screenReply(u.target, b), nil
	}
	if _, ok := errors.AsType[*actor.Error](err); ok {
		return nil, err
	}
	if blamed := u.blameLoaded(err); blamed != nil {
		return nil, blamed
	}
	// A neighbour may have broken the isolate. Without a code, that would end a message for good.
	return nil, &actor.Error{Code: actor.CodeAborted, Outcome: actor.MayHaveRun,
		Message: fmt.Sprintf("the Worker %s (version %s) has failed: %v", u.Target,
			u.target.Version, err)}
}
