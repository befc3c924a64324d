package httpport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringfence/ringfence/node/admin/console"
	"github.com/ringfence/ringfence/transport/peercred"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// Bounds of the HTTP port. It is for probes and a scraper: a few small requests at a time.
const (
	httpConns       = 64
	httpHeaderBytes = 16 << 10
	httpHeaderTime  = 5 * time.Second
	httpAnswerTime  = 30 * time.Second
	httpIdleTime    = 2 * time.Minute
	httpStopTime    = time.Second // for the requests under way when the node ends
	scrapes         = 4           // concurrent scrapes; each visits every shard
)

// Config is the node behind the port.
type Config struct {
	// Token returns the newest token. With "", only local requests reach API and console.
	Token  func() string
	Tokens Tokens // of the cluster; may be nil
	// IsPublic says that the routes are served to the internet, and not on --http.
	IsPublic bool
	TLS      *tls.Config // nil: HTTP
	Origins  *origin.Rules
	Logger   *slog.Logger
	Metrics  prometheus.Gatherer
	// The probes. Each returns the text of a success, or the reason for a failure.
	Healthy, Ready func(context.Context) (string, error)
	Operations     map[string]Operation // by name
	Tails          Tails
	// If Ready succeeds, Serving may still fail /readyz?serving, and Rollout plain /readyz. Either
	// may be nil.
	Serving, Rollout func() error
}

// Operation is served at /v1/admin/NAME. The transport.Code of an error decides the status.
type Operation struct {
	Changes bool // false: GET is allowed too
	Answer  func(ctx context.Context, body []byte) ([]byte, error)
	Time    time.Duration // the timeout, if it is longer than usual
}

// Handler serves all routes of the port.
func (c *Config) Handler() http.Handler {
	mux := http.NewServeMux() // a pattern with GET answers HEAD too, and 405 to the others
	for pattern, h := range c.listRoutes() {
		mux.Handle(pattern, h)
	}
	return refuseWorkers(mux)
}

// listRoutes returns the handlers of the port by their patterns.
func (c *Config) listRoutes() map[string]http.Handler {
	routes := map[string]http.Handler{
		"GET /healthz": probe(c.Healthy),
		"GET /readyz":  http.HandlerFunc(c.serveReady),
		"GET /metrics": promhttp.HandlerFor(c.Metrics,
			promhttp.HandlerOpts{ErrorLog: c.quietLog(), MaxRequestsInFlight: scrapes}),
	}
	if c.IsPublic {
		delete(routes, "GET /healthz") // their errors describe the node
		delete(routes, "GET /readyz")
		delete(routes, "GET /metrics")
	}
	if c.Operations == nil { // a gateway has neither API nor console
		return routes
	}
	pages := console.Handler()
	routes["/v1/admin/{name}"] = c.guarded(c.api)
	routes["GET "+console.Path] = c.guarded(func(g *guard) http.Handler { return g.protect(pages) })
	routes["GET /{$}"] = http.HandlerFunc(toConsole)
	routes["GET "+strings.TrimSuffix(console.Path, "/")] = http.HandlerFunc(toConsole)
	return routes
}

// quietLog logs at debug level, so that untrusted clients cannot flood the log.
func (c *Config) quietLog() *log.Logger {
	return slog.NewLogLogger(c.Logger.Handler(), slog.LevelDebug)
}

// Serve serves the port on ln until ctx ends; then it closes ln.
func (c *Config) Serve(ctx context.Context, ln net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	srv := &http.Server{
		Handler:                      c.Handler(),
		ErrorLog:                     c.quietLog(),
		ConnState:                    (&connLimit{most: httpConns}).watch,
		BaseContext:                  func(net.Listener) context.Context { return ctx },
		ConnContext:                  peercred.ConnContext,
		ReadHeaderTimeout:            httpHeaderTime,
		ReadTimeout:                  httpHeaderTime,
		WriteTimeout:                 httpAnswerTime,
		IdleTimeout:                  httpIdleTime,
		MaxHeaderBytes:               httpHeaderBytes - 4<<10, // net/http adds 4 KiB
		DisableGeneralOptionsHandler: true,
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		<-ctx.Done()
		grace, done := context.WithTimeout(context.WithoutCancel(ctx), httpStopTime)
		defer done()
		if srv.Shutdown(grace) != nil {
			_ = srv.Close() // aborts the remaining requests
		}
	}()
	c.Logger.Info("serving HTTP", "addr", ln.Addr().String(), "tls", c.TLS != nil)
	if c.TLS != nil {
		ln = tls.NewListener(ln, c.TLS)
	}
	err := srv.Serve(ln)
	cancel()
	<-stopped
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("--http %s: %w", ln.Addr(), err)
}

// toConsole redirects with a relative address, which keeps the path prefix of a proxy. The
// redirects of net/http are absolute.
func toConsole(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Location", "."+console.Path)
	w.WriteHeader(http.StatusFound)
}

// connLimit bounds the connections, so that untrusted clients cannot use up the file descriptors
// that calls need. A new one takes the place of the oldest idle one, or else of the oldest one: a
// probe must always get an answer.
type connLimit struct {
	most int

	mu   sync.Mutex
	open []*limited // the oldest first
}

type limited struct {
	conn   net.Conn
	active bool // a request is being read or answered
}

func (l *connLimit) watch(c net.Conn, s http.ConnState) {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn() // closing t would send an alert, which can hold the lock for seconds
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.open, func(o *limited) bool { return o.conn == c })
	switch {
	case s == http.StateNew:
		if len(l.open) >= l.most {
			k := max(0, slices.IndexFunc(l.open, func(o *limited) bool { return !o.active }))
			_ = l.open[k].conn.Close() // the server notices
			l.open = slices.Delete(l.open, k, k+1)
		}
		l.open = append(l.open, &limited{conn: c})
	case i < 0:
	case s == http.StateClosed, s == http.StateHijacked:
		l.open = slices.Delete(l.open, i, i+1)
	default:
		l.open[i].active = s == http.StateActive
	}
}

// probe answers 200 with the text of check, or 503 with its error.
func probe(check func(context.Context) (string, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		text, err := check(r.Context())
		if err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			text = err.Error()
		}
		_, _ = io.WriteString(w, text+"\n")
	}
}

// serveReady serves /readyz for rollouts, and /readyz?serving for load balancers.
func (c *Config) serveReady(w http.ResponseWriter, r *http.Request) {
	check := c.Rollout
	if r.URL.Query().Has("serving") {
		check = c.Serving
	}
	probe(func(ctx context.Context) (string, error) {
		text, err := c.Ready(ctx)
		if err == nil && check != nil {
			err = check()
		}
		return text, err
	})(w, r)
}
