package serve

import (
	"cmp"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/redact"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/web/drain"
	"github.com/ringfence/ringfence/transport/web/edge"
	"github.com/ringfence/ringfence/transport/web/handshake"
	"github.com/ringfence/ringfence/transport/web/location"
)

// Config configures the handler.
type Config struct {
	Runtime *js.Runtime // its Source has the assets
	// Pick returns the Program that serves a request. If that is nil, Next does.
	Pick func(*http.Request) *program.Program
	Next http.Handler // default: 404
	// ShowErrors sends the error and its stack with status 500. It is for development.
	ShowErrors bool
	// Logger gets the console's lines and the errors. Default: slog.Default.
	Logger *slog.Logger
	// Record gets a record of each request that fails, with keep set, of each that logs an error or
	// has a status of 500 or more, and of each other one while Watched reports true. They fit Add
	// and On of tail.Hub. Default: no records, and always.
	Record  func(r *tail.Record, keep bool)
	Watched func() bool
	// Secrets are hidden in a text before it is cut. Logger and Record must hide them in the rest.
	Secrets *redact.Secrets
	// TrustedProxies are the peers that may name the visitor's address and scheme.
	TrustedProxies []netip.Prefix
	// ProxyHeaders are the other headers of Cloudflare's edge that TrustedProxies may set.
	ProxyHeaders []string
	// Locate finds the location of a visitor. Default: a trusted proxy names it.
	Locate func(netip.Addr) location.Location
	// Assumed is the location of a visitor who has no other. It is for development.
	Assumed location.Location
	// DevWorkers lets any visitor fire the cron triggers of these Workers. It is for development.
	DevWorkers program.Workers
	// DevPaths may answer a request instead of its Worker, and reports whether it has.
	DevPaths func(http.ResponseWriter, *http.Request, *program.Program) bool
	// Drain ends event streams when the port stops. Default: they get its grace period.
	Drain *drain.Drain
}

type handler struct {
	Config
	edge edge.Filter
	held atomic.Int64 // bytes of the small bodies of requests

	compressing atomic.Int32 // streams that hold a compressor
}

// New returns the handler.
func New(c Config) http.Handler {
	if c.Next == nil {
		c.Next = http.NotFoundHandler()
	}
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return &handler{Config: c,
		edge: edge.Filter{Proxies: c.TrustedProxies, ProxyHeaders: c.ProxyHeaders,
			Logger: c.Logger, Database: c.Locate}}
}

var _ handshake.Budget = (*handler)(nil)

// OpenAccount implements handshake.Budget.
func (h *handler) OpenAccount() handshake.Account { return h.Runtime.OpenAccount() }

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p := h.Pick(r)
	if p == nil {
		h.Next.ServeHTTP(w, r)
		return
	}
	if parent := tracing.FromHeader(r.Header); parent != nil && tracing.From(r.Context()) == nil {
		r = r.WithContext(tracing.With(r.Context(), parent))
	}
	if h.DevPaths != nil && h.DevPaths(w, r, p) { // first, because it may refuse a trigger
		return
	}
	if h.DevWorkers != nil && isScheduledPath(r.URL.Path) {
		h.serveScheduled(w, r, p)
		return
	}
	req := h.newRequest(r)
	u, ok := h.openBody(w, r, req)
	if !ok {
		return
	}
	t, r := h.newTrace(p, r)
	req.Logger = slog.New(t)
	resp, err := h.fetch(r, p, req)
	if u != nil {
		if err == nil && resp.Socket != nil {
			u.awaitDrain() // the socket takes the connection
		} else {
			defer u.finish()
			u.prepareResponse(w, err == nil && resp.Stream != nil)
			if failure := u.failure(); failure != nil { // whatever the Worker has made of that
				if err == nil && resp.Stream != nil {
					resp.Stream.Close()
				}
				t.end(r.Context(), refuse(w, r, failure), nil)
				return
			}
		}
	}
	if err != nil {
		t.end(r.Context(), findStatus(err), err)
		h.fail(w, err)
		return
	}
	t.isAsset = resp.IsAsset()
	t.isMaintenance = traffic.IsMaintenance(resp.Status, resp.Header)
	t.end(r.Context(), resp.Status, nil)
	if resp.Socket != nil {
		upgrade(w, r, resp)
		return
	}
	if resp.Stream != nil && h.Drain != nil &&
		drain.IsEventStream(r, resp.Header.Get("Content-Type")) {
		var release func()
		r, release = h.Drain.Bind(r)
		defer release()
	}
	if err := h.respond(w, r, resp, u); err != nil {
		if r.Context().Err() == nil {
			slog.New(t).ErrorContext(tail.WithUncaught(r.Context()),
				"the response has ended early: "+err.Error())
			t.countBrokenStream(resp.Status, err)
		}
		panic(http.ErrAbortHandler) // the client must not take a part for the whole
	}
}

func (h *handler) fetch(r *http.Request, p *program.Program,
	req *js.Request) (*js.Response, error) {
	defer h.held.Add(-int64(len(req.Body)))
	return h.Runtime.Fetch(r.Context(), p, req)
}

// upgrade connects the client to the WebSocket of a response.
func upgrade(w http.ResponseWriter, r *http.Request, resp *js.Response) {
	if port := handshake.PortOf(r.Context()); port != nil {
		port.Upgrade(w, r, resp.Header, resp.Socket)
		return
	}
	go resp.Socket.Closed(1006, "")
	http.Error(w, "cannot open a WebSocket: the request has not come through a web port",
		http.StatusNotImplemented)
}

// findStatus returns the status for a request that has no response. If the Worker has run, it is
// 500 even under overload: proxies would repeat the request after 503.
func findStatus(err error) int {
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Overloaded &&
		e.Outcome == actor.DidNotRun {
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

func (h *handler) fail(w http.ResponseWriter, err error) {
	status := findStatus(err)
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Overloaded {
		w.Header().Set("Retry-After", transport.FormatRetryAfter(e.RetryAfter))
	}
	text := http.StatusText(status)
	if h.ShowErrors {
		text += "\n\n" + err.Error() + "\n"
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text) // the client may have left
}

// newRequest returns a request as a Worker sees it, without its body.
func (h *handler) newRequest(r *http.Request) *js.Request {
	header := h.edge.CleanHeader(r)
	header["Host"] = []string{r.Host}
	where := cmp.Or(h.edge.Locate(r, header), h.Assumed)
	return &js.Request{Method: r.Method, URL: urlOf(r, header), Header: header, StreamLarge: true,
		CF: where.AddTo(h.edge.DescribeConnection(r))}
}

// urlOf returns the URL that the client has asked for, with the scheme from the edge's filter.
func urlOf(r *http.Request, cleaned http.Header) string {
	scheme, target := "http://", r.RequestURI
	if cleaned.Get("X-Forwarded-Proto") == "https" {
		scheme = "https://"
	}
	if !strings.HasPrefix(target, "/") {
		target = "/" + strings.TrimPrefix(r.URL.RequestURI(), "/")
	}
	return scheme + cmp.Or(r.Host, "localhost") + target
}
