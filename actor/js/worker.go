package js

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/js/internal/assets"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// Request is a request to the stateless Worker.
type Request struct {
	Method, URL string
	Header      http.Header
	Body        []byte // nil: none
	// Logger gets the console's lines, also those after the response. Default: Config.Logger.
	Logger *slog.Logger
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
}

// heldBody is the size from which a request's body stays in Go until the Worker reads it. Otherwise
// a few uploads that nobody wants would fill the isolate's memory.
const heldBody = 64 << 10

// Fetch answers a request from the assets of a Program, or runs the fetch of its default export.
// The text of an exception has the mapped stack. If ctx ends first, the handler is dropped. Calls
// to objects have the values of ctx.
func (rt *Runtime) Fetch(ctx context.Context, p *program.Program, req *Request) (*Response, error) {
	if a := p.Assets; a != nil && (len(p.Code) == 0 || !assets.WorkerFirst(a, assetRequest(req))) {
		return rt.asset(ctx, a, req)
	}
	in, err := rt.newInstance(p, forWorker, nil)
	if err != nil {
		return nil, err
	}
	if p.Assets != nil && !slices.Contains(in.iso.exports.Handlers, "fetch") {
		in.end(errRequestEnded)
		return rt.asset(ctx, p.Assets, req)
	}
	r := &request{in: in, sc: in.newScope(nil), ctx: context.WithoutCancel(ctx), from: req}
	r.sc.news = make(chan struct{}, 1)
	in.logger, in.request = req.Logger, r
	defer r.finish()

	var body any
	if len(req.Body) >= heldBody {
		body = true
	} else if req.Body != nil {
		body = req.Body
	}
	v, err := r.call(ctx, "request", req.Method, req.URL, headerLines(req.Header), body)
	if err != nil {
		return nil, in.described(err)
	}
	a := readAnswer(v)
	resp := &Response{Status: a.status, Header: parseLines(a.lines), Body: bodyOf(a.body),
		Encoded: a.encoded}
	if number, ok := a.socket.(float64); ok {
		if resp.Socket, err = r.socket(int(number)); err != nil {
			return nil, err
		}
	}
	if number, ok := a.rest.(float64); ok {
		r.pipe = in.newPipe(int(number), nil)
		resp.Stream = &Stream{r: r, release: r.hold()}
	}
	return resp, nil
}

// described gives an exception its mapped stack.
func (in *instance) described(err error) error {
	if t, ok := errors.AsType[*thrown](err); ok {
		text := in.iso.version.stacks.after(t.Error(), t.stack)
		if e := t.failure(); e.Overloaded { // the port tells its client when to come again
			e.Message, e.Object = text, actor.ID{}
			return e
		}
		return errors.New(text)
	}
	return err
}

// Stream is a body that the Worker is still making. It makes little more than Next has returned.
// One goroutine may use it.
type Stream struct {
	r       *request
	release func()
}

// Next waits for the next piece. At the end it returns io.EOF, possibly with a last piece.
func (s *Stream) Next(ctx context.Context) ([]byte, error) {
	for p := s.r.pipe; ; {
		piece, end := p.take()
		if len(piece) > 0 || end == io.EOF {
			return piece, end
		} else if end != nil {
			return nil, p.in.described(end)
		}
		s.r.resume()
		select {
		case <-p.news:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// Close cancels the stream unless it has ended, and lets the request end.
func (s *Stream) Close() {
	if p := s.r.pipe; p.close() {
		s.r.post(p.pump(false))
	}
	s.release()
}

var workerFuncs = map[string]stepFunc{
	"requestBody": func(s *step, a engine.Args) (any, error) {
		if s.in.number != a.Int(0) {
			return nil, errOtherContext
		}
		return s.in.request.from.Body, nil
	},
	// linger asks for the handlers "linger" and "leave" at the end of the request.
	"linger": func(s *step, _ engine.Args) (any, error) {
		if r := s.in.request; r != nil {
			r.lingers.Store(true)
		}
		return nil, nil
	},
}
