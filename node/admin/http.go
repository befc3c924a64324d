package admin

import (
	"context"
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

	"github.com/ringfence/ringfence/node/admin/console"
	"github.com/ringfence/ringfence/ring"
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

const (
	// turnTime is how long the driver's loop may take for one iteration. It normally iterates at
	// least once a tick, so its leases have long expired by then.
	turnTime = 5 * time.Second
	turnLook = 5 * time.Millisecond
)

// ServeHTTP serves [Admin.Handler] on ln until ctx ends; then it closes ln. With a nil ln it does
// nothing. draining is closed when the node begins to stop, which is before ctx ends: from then on
// the node is healthy but not ready.
func (a *Admin) ServeHTTP(ctx context.Context, ln net.Listener, draining <-chan struct{}) error {
	if ln == nil {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	srv := &http.Server{
		Handler:                      a.Handler(draining),
		ErrorLog:                     a.quietLog(),
		ConnState:                    (&connLimit{most: httpConns}).watch,
		BaseContext:                  func(net.Listener) context.Context { return ctx },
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
	a.log.Info("serving HTTP", "addr", ln.Addr().String())
	err := srv.Serve(ln)
	cancel()
	<-stopped
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("--http %s: %w", ln.Addr(), err)
}

// quietLog logs at debug level, so that untrusted clients cannot flood the log.
func (a *Admin) quietLog() *log.Logger {
	return slog.NewLogLogger(a.log.Handler(), slog.LevelDebug)
}

// Handler serves /healthz, /readyz, /metrics, the operators' API at /v1/admin/, and the console at
// /ui/.
func (a *Admin) Handler(draining <-chan struct{}) http.Handler {
	healthy := func(w http.ResponseWriter, r *http.Request) {
		answerProbe(w, "ok", a.sick(r.Context()))
	}
	ready := func(w http.ResponseWriter, _ *http.Request) {
		answerProbe(w, a.ready(), a.unready(draining))
	}
	mux := http.NewServeMux() // a pattern with GET answers HEAD too, and 405 to the others
	mux.HandleFunc("GET /healthz", healthy)
	mux.HandleFunc("GET /readyz", ready)
	mux.Handle("GET /metrics", a.metrics())
	g := &gate{a.cfg.AdminToken, a.cfg.Origins}
	mux.Handle("/v1/admin/{name}", a.administer(g))
	mux.Handle("GET "+console.Path, g.guard(console.Handler()))
	mux.HandleFunc("GET /{$}", toConsole)
	mux.HandleFunc("GET "+strings.TrimSuffix(console.Path, "/"), toConsole)
	return mux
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

// answerProbe answers 200 with good, or 503 with the reason.
func answerProbe(rw http.ResponseWriter, good string, err error) {
	rw.Header().Set("Content-Type", "text/plain; charset=utf-8")
	rw.Header().Set("Cache-Control", "no-store")
	if err != nil {
		rw.WriteHeader(http.StatusServiceUnavailable)
		good = err.Error()
	}
	_, _ = io.WriteString(rw, good+"\n")
}

// sick returns the reason why this process is unhealthy, or nil. A node that only waits for other
// nodes is healthy.
func (a *Admin) sick(ctx context.Context) error {
	if err := a.cfg.Failure(); err != nil {
		return fmt.Errorf("the node ends: %w", err)
	}
	groups := a.cfg.Groups()
	if groups == nil {
		return nil // it runs nothing yet
	}
	if t := groups.DiskStall(); t > 0 {
		return fmt.Errorf(
			"the disk has not finished a write for %v: other nodes take over this node's shards",
			t.Round(time.Second),
		)
	}
	return turns(ctx, func() uint64 { return groups.Stats().Rounds })
}

// turns waits for the next iteration of the driver's loop. It polls a counter instead of sending a
// request, because the probes' requests would pile up if the loop hangs.
func turns(ctx context.Context, count func() uint64) error {
	first, began := count(), time.Now()
	ctx, cancel := context.WithTimeout(ctx, turnTime)
	defer cancel()
	look := time.NewTicker(turnLook)
	defer look.Stop()
	for count() == first {
		select {
		case <-look.C:
		case <-ctx.Done():
			return fmt.Errorf(
				"the driver's loop has not turned for %v: the disk or the processor is stuck",
				time.Since(began).Round(10*time.Millisecond),
			)
		}
	}
	return nil
}

// ready returns the text of a successful readiness probe. A node with problems lists them but stays
// ready: it serves as well as before, so sending its callers away would not help.
func (a *Admin) ready() string {
	if s := a.trouble(); s != "" {
		return "ready, but " + s
	}
	return "ready"
}

// unready returns the reason why calls should not be sent to this node, or nil.
func (a *Admin) unready(draining <-chan struct{}) error {
	if d := a.cfg.Data.Disk(); d.Stalled >= stalledTime {
		return errors.New(diskTrouble(d))
	}
	select {
	case <-draining:
		return errors.New("the node is stopping: its shards go to other nodes")
	default:
	}
	r, groups, alone := a.cfg.Ring(), a.cfg.Groups(), a.cfg.Data.Identity().Cluster.IsZero()
	if r != nil {
		if me, ok := r.Member(a.cfg.Node); ok && me.State == ring.Leaving {
			return errors.New("the node is leaving the cluster: its replicas move to other nodes")
		}
	}
	if a.serving() {
		return nil
	}
	switch {
	case alone && a.cfg.Expect > 0:
		return fmt.Errorf("no cluster yet: waiting until %d nodes list each other", a.cfg.Expect)
	case alone:
		return errors.New(
			"no cluster yet: waiting for one of the nodes of --join to take this node in",
		)
	case r == nil || groups == nil:
		return errors.New("no ring yet: waiting for the system shard, or for a node that has one")
	}
	c := countShards(a.cfg.Node, r, groups)
	return fmt.Errorf("waiting for the owners of %d of the %d shards that have a replica here",
		c.replicas-c.known, c.replicas)
}

func (a *Admin) serving() bool {
	select {
	case <-a.cfg.Serving:
		return true
	default:
		return false
	}
}
