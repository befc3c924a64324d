package web

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/edge"
	"github.com/ringfence/ringfence/transport/web/handshake"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// Config configures the port for applications.
type Config struct {
	Client *client.Client
	// Classes are described in /v1/openapi.json. The port answers 404 for what [actor.Internal]
	// covers in them. Other classes can be called too.
	Classes []actor.Class
	// Hidden names classes for which the port answers 404, as if they did not exist.
	Hidden []string
	// Pages serves every path outside /v1/. If it is nil, these paths return 404.
	Pages http.Handler
	// IsPage reports whether Pages also serves a request below /v1/, without any check of its
	// sender. It is never asked about /v1/objects/, /v1/openapi.json and /v1/ringfence.js. Default:
	// no.
	IsPage func(*http.Request) bool
	// Authenticate identifies the sender of a request to /v1/. Its error text is sent to the
	// caller.
	Authenticate func(*http.Request) (actor.Principal, error)
	// Open allows all requests to /v1/. Loopback allows requests from this machine, and on Linux
	// only those of this process's user and root.
	Open, Loopback bool
	// Insecure extends Loopback to all users. So does RINGFENCE_INSECURE=1 in the environment.
	Insecure bool
	// Origins lists other origins whose pages may call, such as https://shop.example.com.
	Origins []string
	// TrustedProxies are the peers that may name the visitor's address and scheme for a WebSocket
	// to a Worker's object.
	TrustedProxies []netip.Prefix
	// ProxyHeaders are the other headers of Cloudflare's edge that TrustedProxies may set.
	ProxyHeaders []string
	// Logger gets failed calls at info level. Default: nothing is logged.
	Logger *slog.Logger
	// Meter counts requests and WebSockets. Default: nothing is counted.
	Meter Meter
}

// maxBody is the maximum size of a call's JSON argument.
const maxBody = 8 << 20

// handler serves all requests on the port. It does not use http.ServeMux, whose path cleaning would
// alter keys.
type handler struct {
	Config
	gate    *gate
	budget  budget
	sockets *sockets
	edge    edge.Filter
	// open asks an object to accept a WebSocket, see gateway.Gateway.
	open func(context.Context, actor.ID, subscription.Open,
		func(*subscription.Action)) (events, error)
	port    *port
	openAPI func() (*file, error)
}

// NewHandler returns the handler of a port for applications, or an error if c is invalid.
func NewHandler(c Config) (http.Handler, error) {
	if c.Client == nil {
		return nil, errors.New("web: Config.Client is missing")
	}
	if c.Pages == nil {
		c.Pages = http.NotFoundHandler()
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	g, err := newGate(c)
	if err != nil {
		return nil, err
	}
	openAPI := sync.OnceValues(func() (*file, error) {
		return c.openAPIFile(c.visibleClasses())
	})
	sockets := gateway.New(c.Client)
	open := func(ctx context.Context, id actor.ID, r subscription.Open,
		deliver func(*subscription.Action)) (events, error) {
		if bad := c.refuseHidden(id, ""); bad != nil {
			return nil, bad
		}
		s, answer, err := sockets.Ask(ctx, id, r, deliver)
		if err == nil && s == nil {
			err = &gateway.Refused{Status: answer.Status, Text: answer.Text}
		}
		if err != nil {
			return nil, err
		}
		return accepted{s, answer.Header}, nil
	}
	held := memory.Pool(maxHeld, maxHeld/4) // the largest argument and result fit
	h := &handler{Config: c, gate: g, budget: budget{most: held}, open: open,
		sockets: newSockets(c.Pages), openAPI: openAPI,
		edge: edge.Filter{Proxies: c.TrustedProxies, ProxyHeaders: c.ProxyHeaders,
			Logger: c.Logger}}
	if limits := memory.ReadLimits(); limits.IsSmall() {
		h.budget.spare = limits.Spare
	}
	h.port = &port{h, sockets}
	if c.Meter != nil {
		h.sockets.meter = c.Meter
	}
	return h, nil
}

func (h *handler) route(w http.ResponseWriter, r *http.Request) {
	original, path := r, r.URL.EscapedPath()
	r = withTrace(origin.HideLoopback(r))
	isPage := h.isPage(r, path)
	if isPage { // its calls are a visitor's: see gate.admit
		r = r.WithContext(handshake.WithPort(actor.WithCaller(r.Context(), Caller(r)), h.port))
	}
	if r.ContentLength != 0 {
		if _, paced := r.Body.(*streamBody); !paced {
			r = steady(w, r)
		}
		copied := r
		// net/http removes a form's temporary files only if the original request has the form.
		defer func() { original.MultipartForm = copied.MultipartForm }()
	}
	if isPage {
		h.Pages.ServeHTTP(w, r)
		return
	}
	if f := scriptFiles[path]; f != nil {
		// These files hold no secret, and an import can send no token.
		if !h.gate.pages.AnswerPreflight(w, r) {
			f.ServeHTTP(w, r)
		}
		return
	}
	r, done := h.gate.admit(w, keyInPath(r))
	if done {
		return
	}
	for _, route := range gatedRoutes {
		if path == route.path ||
			strings.HasSuffix(route.path, "/") && strings.HasPrefix(path, route.path) {
			route.serve(h, w, r)
			return
		}
	}
	writeProblem(w, http.StatusNotFound,
		refusal(actor.CodeUnknownMethod, "there is nothing at %.200q", r.URL.Path))
}

// gatedRoutes are for callers that the gate has admitted. A path that ends in a slash also matches
// every path below it.
var gatedRoutes = []struct {
	path  string
	serve func(*handler, http.ResponseWriter, *http.Request)
}{
	{objectsPath, (*handler).serveObject},
	{"/v1/openapi.json", (*handler).serveOpenAPI},
}

func (h *handler) serveObject(w http.ResponseWriter, r *http.Request) {
	if isUpgrade(r) || r.Method == http.MethodGet && strings.HasSuffix(r.URL.EscapedPath(), "/") {
		h.connectTarget(w, r)
	} else {
		h.call(w, r)
	}
}

// isPage reports whether Pages serves r, whose escaped path is path.
func (h *handler) isPage(r *http.Request, path string) bool {
	switch {
	case !strings.HasPrefix(path, "/v1/"):
		return true
	case h.IsPage == nil, strings.HasPrefix(path, objectsPath), path == "/v1/openapi.json",
		path == "/v1/ringfence.js":
		return false
	}
	return h.IsPage(r)
}

// allow reports whether r uses one of the methods. If not, it responds with 405.
func allow(w http.ResponseWriter, r *http.Request, methods ...string) bool {
	for _, m := range methods {
		if r.Method == m {
			return true
		}
	}
	w.Header().Set("Allow", strings.Join(methods, ", "))
	writeProblem(w, http.StatusMethodNotAllowed,
		refusal(actor.CodeBadArgument, "the HTTP method %.20q is not allowed here: want %s",
			r.Method, strings.Join(methods, " or ")))
	return false
}
