package js

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/assets"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// Request is a request to the stateless Worker.
type Request struct {
	Method, URL string
	Header      http.Header
	Body        []byte // nil: none
	// Stream takes the place of Body for a body that is still arriving. Length is its length, or
	// negative if that is unknown. If the Worker runs, another goroutine reads Stream, even after
	// Fetch has returned, and closes it when the rest is not wanted.
	Stream io.ReadCloser
	Length int64
	// StreamLarge asks for a complete response above 64 KiB as a Stream, which counts in the memory
	// budget until it is closed. Set it if clients may read slowly.
	StreamLarge bool
	// Logger gets the console's lines, also those after the response. Default: Config.Logger.
	Logger *slog.Logger

	// CF is request.cf as JSON. If it is empty, so is that object, or absent for a service.
	CF string

	service *serviceUse    // nil unless the request comes through a service binding
	pass    *program.Event // nil unless it is the pass of a workflow
}

// Response is what a Worker answers.
type Response struct {
	Status int
	Header http.Header
	Body   []byte  // do not change it
	Stream *Stream // if it is not nil, it has the body, and the caller must close it
	// Encoded says that the body has its Content-Encoding already. Otherwise the caller applies it.
	Encoded bool
	// Socket is set with status 101. The caller must give it to the port's Upgrade.
	Socket handshake.End

	statusText string
	fromCode   bool   // and not from the assets
	asset      string // the hash of the file that Body has, if it is a whole one
}

// IsAsset reports whether the response comes from the Worker's assets.
func (r *Response) IsAsset() bool { return !r.fromCode || r.asset != "" }

// Fetch answers a request from the assets of a Program, or runs the fetch of its default export.
// The text of an exception has the mapped stack. If ctx ends first, the handler is dropped. Calls
// to objects have the values of ctx.
func (rt *Runtime) Fetch(ctx context.Context, p *program.Program, req *Request) (*Response, error) {
	hasAssets := p.Assets != nil && req.service.reachesAssets()
	if a := p.Assets; hasAssets && (len(p.Code) == 0 ||
		!assets.LoadRules(a).WorkerFirst(a, routedRequest(p, req))) {
		return rt.asset(ctx, a, req)
	}
	r, err := rt.newRequest(ctx, p, req)
	if err != nil {
		return nil, err
	}
	in := r.in
	if hasAssets && !slices.Contains(in.iso.exports.Handlers, "fetch") {
		in.end(errRequestEnded)
		return rt.asset(ctx, p.Assets, req)
	}
	defer r.finish()

	body, err := r.openUpload(ctx)
	if err != nil {
		return nil, err
	}
	v, err := r.call(ctx, "request", req.Method, req.URL, headerLines(req.Header), body,
		req.service.describeEntrypoint(), req.CF)
	if err != nil {
		r.abortSignal(ctx)
		r.tellWatchers()
		r.keepUpload(ctx)
		return nil, in.described(err)
	}
	a := readAnswer(v)
	resp := &Response{Status: a.status, Header: parseLines(a.lines), Encoded: a.encoded,
		statusText: a.statusText, fromCode: true}
	if number, ok := a.socket.(float64); ok {
		if resp.Socket, err = r.socket(int(number)); err != nil {
			return nil, err
		}
	}
	if err := r.attachBody(ctx, resp, a); err != nil {
		return nil, err
	}
	return resp, nil
}

// newRequest returns a request with its instance. The caller must call finish.
func (rt *Runtime) newRequest(ctx context.Context, p *program.Program, req *Request) (*request,
	error) {
	in, err := rt.newInstance(p, nil, req)
	if err != nil {
		return nil, err
	}
	if err := in.iso.awaitRoom(ctx); err != nil {
		in.end(errRequestEnded)
		return nil, err
	}
	r := &request{in: in, sc: in.newScope(nil), ctx: context.WithoutCancel(ctx), from: req,
		trace: makeLabel(ctx)}
	r.sc.news = make(chan struct{}, 1)
	if u := req.service; u != nil {
		r.lease = u.caller.leaseOfCaller()
		u.loaded.noteServed(in)
	}
	in.logger, in.request = req.Logger, r
	return r, nil
}

// described returns an error for the sender of a request. Another Worker gets the exception itself.
func (in *instance) described(err error) error {
	if in.findServiceUse() != nil {
		return err
	}
	return in.iso.version.describeError(err)
}

// describeError gives an exception its mapped stack.
func (v *version) describeError(err error) error {
	if t, ok := errors.AsType[*thrown](err); ok {
		text := v.stacks.after(t.Error(), t.stack)
		if e := t.failure(); e.Overloaded { // the port tells its client when to come again
			e.Message, e.Object = text, actor.ID{}
			return e
		}
		return errors.New(text)
	}
	return err
}

var workerFuncs = map[string]stepFunc{
	// linger asks for the handler "linger" at the end of the request.
	"linger": func(s *step, _ engine.Args) (any, error) {
		if r := s.in.request; r != nil {
			r.lingers.Store(true)
		}
		return nil, nil
	},
	// watchRequest asks for the handler "abandon" if the response fails.
	"watchRequest": func(s *step, _ engine.Args) (any, error) {
		if r := s.in.request; r != nil {
			r.watched.Store(true)
		}
		return nil, nil
	},
}
