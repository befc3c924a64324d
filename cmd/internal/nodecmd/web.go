package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd/acme"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/hedge"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/ports"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/web"
	"github.com/ringfence/ringfence/transport/web/drain"
)

// WebPort is the port for applications. It is nil if the port is off.
type WebPort struct {
	a      *shell.App
	flags  WebFlags
	site   *secure.Site  // nil without --web-tls
	acme   *acme.Manager // nil without --acme
	ln     net.Listener
	plain  net.Listener // of --web-redirect, or nil
	log    *slog.Logger
	events *tail.Hub // of the node; nil in a gateway

	console     http.Handler // nil without --console-host
	consoleHost string
	hasProxy    bool // --trusted-proxies is given
	// leaveEnded, if not nil, is Stopping of a node with --leave-on-stop. The port stays open
	// during the leave, as it does after the command leave.
	leaveEnded <-chan struct{}
	delay      *stopDelay // set before serve
	// dial connects the port's client. It reaches the port's own node in memory. nil in a gateway.
	dial func(ctx context.Context, addr string) (net.Conn, error)

	drain   *drain.Drain
	metrics *admin.WebMetrics
	client  atomic.Pointer[client.Client] // nil until a node has answered
	files   atomic.Pointer[secure.Files]  // of --tls, for certificates; nil until they can be read
}

// NewWebPort returns a web port that does not listen yet.
func NewWebPort(a *shell.App, f WebFlags, log *slog.Logger) *WebPort {
	return &WebPort{a: a, flags: f, log: log, metrics: admin.NewWebMetrics(), drain: drain.New()}
}

// openWeb opens the port at once, so that the command fails at its start if the address is in use.
func openWeb(a *shell.App, f WebFlags, log *slog.Logger) (*WebPort, error) {
	if f.addr == "" {
		return nil, nil
	}
	log = log.With("component", "web")
	var site *secure.Site
	if f.secure != "" {
		var err error
		if site, err = secure.OpenSite(secure.KindWeb, f.secure, log); err != nil {
			return nil, fmt.Errorf("--web-tls: %w", err)
		}
	}
	ln, err := net.Listen("tcp", f.addr)
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w; %s", err, adviseOnPort(err))
	}
	if err != nil {
		return nil, fmt.Errorf("--web %s: %w", cli.Shown(f.addr), err)
	}
	p := NewWebPort(a, f, log)
	p.site, p.ln = site, ln
	if err := p.openHTTPS(); err != nil {
		return nil, errors.Join(err, p.close())
	}
	return p, nil
}

// certificates returns the states of all certificates of a gateway.
func (p *WebPort) certificates() []secure.State {
	if p.flags.tls != "" && p.files.Load() == nil {
		// The client reads the same files, and logs their defects.
		files, err := secure.Open(p.flags.tls, slog.New(slog.DiscardHandler))
		if err != nil {
			return append(p.describeSites(),
				secure.State{Kind: secure.KindOwn, Path: p.flags.tls, Failed: err.Error()})
		}
		p.files.CompareAndSwap(nil, files)
	}
	return append(p.files.Load().States(), p.describeSites()...)
}

// hold keeps the sockets of Workers away from the port: see package ports.
func (p *WebPort) hold() (release func()) {
	switch {
	case p == nil:
		return func() {}
	case p.plain != nil:
		return ports.Hold(p.ln.Addr().String(), p.plain.Addr().String())
	}
	return ports.Hold(p.ln.Addr().String())
}

func (p *WebPort) close() error {
	if p == nil {
		return nil
	}
	if p.plain != nil {
		return errors.Join(p.plain.Close(), p.ln.Close())
	}
	return p.ln.Close()
}

// runner is a *node.Node. With that type, package cmd would compile the host's generic types too.
type runner interface {
	Run(context.Context) error
	LocalAddr() string
	Pipe(addr string) (net.Conn, bool)
}

// beside runs a node and serves the port at the same time. If one of them ends, so does the other.
// The port has its own client, which outlives the node's. So requests in progress can end while the
// node stops.
//
// The visitors of a cluster's only node have nowhere else to go. So that one goes on serving until
// the requests in progress have ended, and closes its port last.
func (p *WebPort) beside(ctx context.Context, n runner, newestRing func() *ring.Ring,
	grace time.Duration) error {
	if p == nil {
		return n.Run(ctx)
	}

	running, stopNode := context.WithCancel(context.WithoutCancel(ctx))
	defer stopNode()
	serving, stopPort := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stopPort(nil)
	defer context.AfterFunc(ctx, func() {
		if r := newestRing(); r != nil && len(r.Members()) == 1 {
			waiting, cancel := context.WithTimeout(running, grace*4/5) // the node needs the rest
			defer cancel()
			p.drain.Wait(waiting)
			stopPort(drain.ErrDrained)
			if p.delay.length > 0 {
				sleep.For(running, lastRequestTime) // the last requests need the node too
			}
		}
		if p.leaveEnded != nil {
			stopNode()
			<-p.leaveEnded
		}
		stopPort(nil)
		stopNode()
	})()

	p.dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if nc, ok := n.Pipe(addr); ok {
			return nc, nil
		}
		return hedge.Dial(ctx, addr)
	}
	ended := make(chan error, 1)
	go func() {
		defer stopNode()
		err := p.serve(serving, []string{n.LocalAddr()}, grace)
		if ctx.Err() != nil && errors.Is(err, drain.ErrUnfinished) {
			p.log.Warn("the stop has cut responses off", "error", err)
			err = nil // a visitor who never leaves is no failure of the service
		}
		ended <- err
	}()
	err := n.Run(running)
	stopPort(nil)
	return errors.Join(err, <-ended)
}

// serve answers requests until ctx ends. After that, requests in progress have the time grace to
// end.
func (p *WebPort) serve(ctx context.Context, servers []string, grace time.Duration) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h := lateHandler{given: make(chan struct{}), meter: p.metrics}
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		ctx, ln := p.delay.closeFirst(ctx, p.ln)
		ended <- web.Serve(ctx, ln, p.configureTLS(), p.addOwnPaths(&h), grace, p.log)
	}()
	context.AfterFunc(ctx, p.drain.Close)
	wg.Go(func() { p.site.Watch(ctx) })
	wg.Go(func() { p.servePlain(ctx) })
	cl, err := awaitCluster(ctx, servers,
		client.Options{TLS: p.flags.tls, Logger: p.log, Net: p.dial})
	if err != nil { // ctx has ended
		return <-ended
	}
	defer cl.Close()
	p.certificates()                            // opens p.files
	wg.Go(func() { p.files.Load().Watch(ctx) }) // to take each renewal that the client takes
	if p.a.Workers != nil && p.events == nil {  // a node follows the deployments itself
		// The requests that end during a stop have records and counts too.
		sending, stop := context.WithCancel(context.WithoutCancel(ctx))
		var senders sync.WaitGroup
		senders.Go(func() { p.a.Workers.Follower().Run(sending, cl) })
		senders.Go(func() { p.a.Workers.Relay(sending, cl) })
		defer senders.Wait() // the caller closes the engine, into which the follower loads Workers
		defer stop()
	}
	var ordering sync.WaitGroup
	ordering.Go(func() { p.acme.Run(ctx, cl) })
	defer ordering.Wait() // it needs the client to release its locks
	handler, err := p.Handler(cl)
	if err != nil {
		cancel()
		return errors.Join(err, <-ended)
	}
	h.is = handler
	close(h.given)
	if p.events == nil { // a node decides this itself
		p.delay.hasServed.Store(true)
	}
	p.client.Store(cl)
	fmt.Fprintf(p.a.Out, "web port at %s\n", p.ln.Addr())
	<-ctx.Done()
	draining, stop := context.WithTimeout(context.WithoutCancel(ctx), grace)
	defer stop()
	err = <-ended
	p.awaitWorkers(draining)
	return err
}

// addOwnPaths puts what the port answers by itself before the application. A CA follows a proxy's
// redirect to HTTPS (RFC 8555, section 8.3), so its challenges arrive here too.
func (p *WebPort) addOwnPaths(app *lateHandler) http.Handler {
	next := p.addConsole(p.drain.Track(app))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.delay.closeConnection(w, r)
		if r.URL.Path == checkPath {
			answerCheck(w, r, app)
		} else if !p.acme.AnswerChallenge(w, r) {
			next.ServeHTTP(w, r)
		}
	})
}

// awaitWorkers waits for the waitUntil of requests that have responded. They need the client.
func (p *WebPort) awaitWorkers(ctx context.Context) {
	for p.a.Workers != nil && p.a.Workers.Requests() > 0 {
		if sleep.For(ctx, 20*time.Millisecond) != nil {
			return
		}
	}
}

func (p *WebPort) Handler(cl *client.Client) (http.Handler, error) {
	c := web.Config{Client: cl, Classes: describeClasses(p.a),
		Authenticate: p.a.Program.Authenticate,
		Open:         p.flags.Open, Loopback: p.flags.loopback, Origins: p.flags.Origins,
		Insecure: p.flags.insecure, Logger: p.log}
	if p.metrics != nil { // a nil pointer would not be a nil Meter
		c.Meter = p.metrics
	}
	c.Hidden = p.a.Program.HiddenStock()
	if !p.flags.Bench {
		c.Hidden = append(c.Hidden, p.a.BenchNames()...)
	}
	if p.a.Program.Web != nil {
		c.Pages = p.a.Program.Web(cl)
	}
	if p.a.Workers != nil {
		p.a.Workers.Web(&c, p.events, p.drain)
	}
	return web.NewHandler(c)
}

// describeClasses returns the classes that callers may see: all except those for benchmarks.
func describeClasses(a *shell.App) []actor.Class {
	hidden := a.BenchNames()
	return slices.DeleteFunc(slices.Clone(a.Classes),
		func(c actor.Class) bool { return slices.Contains(hidden, c.Name()) })
}

// lateHandler makes requests wait, for a limited time, until it has its handler.
type lateHandler struct {
	given chan struct{}
	is    http.Handler // set before given is closed
	meter web.Meter
}

const lateTime = 5 * time.Second

func (l *lateHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case <-l.given:
		l.is.ServeHTTP(w, r)
		return
	default:
	}
	late := time.NewTimer(lateTime)
	defer late.Stop()
	select {
	case <-l.given:
		l.is.ServeHTTP(w, r)
	case <-r.Context().Done():
	case <-late.C:
		l.meter.Request("other", http.StatusServiceUnavailable, lateTime)
		w.Header().Set("Retry-After", "1")
		http.Error(w, "no node of the cluster answers yet", http.StatusServiceUnavailable)
	}
}

// redialPause is the time between two attempts to reach the cluster.
const redialPause = 500 * time.Millisecond

// awaitCluster connects as soon as a node answers. It fails only if ctx ends.
func awaitCluster(ctx context.Context, servers []string, o client.Options) (*client.Client, error) {
	for {
		cl, err := shell.DialServers(ctx, servers, o)
		if err == nil {
			return cl, nil
		}
		o.Logger.Warn("the web port is waiting for the cluster", "error", err)
		if sleep.For(ctx, redialPause) != nil {
			return nil, ctx.Err()
		}
	}
}
