package preview

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/inmem"
	"github.com/ringfence/ringfence/transport/web"
)

// The addresses in the preview's network. RFC 5737 reserves the host, so no real node has it.
const (
	ownHost  = "192.0.2.1"
	nodeAddr = ownHost + ":7420"
	webAddr  = ownHost + ":80"
)

// A preview shares the memory of a node that has real work.
const (
	shards     = 4
	storeBytes = 8 << 20 // of the cache, and of a memtable
	graceTime  = 100 * time.Millisecond
)

// session is one preview.
type session struct {
	ctx    context.Context // its cause says why the preview has ended
	end    context.CancelCauseFunc
	ends   time.Time
	done   chan struct{} // closed when nothing is left of it
	info   atomic.Pointer[deploy.PreviewInfo]
	events *events
	bound  map[string]boundWorker // by name; only Start uses it

	ready  chan struct{} // closed when the next two are set
	client *client.Client
	http   *http.Client

	mu      sync.Mutex
	sockets map[int]*socket // nil once the preview ends
	readers sync.WaitGroup  // of the sockets
}

// within returns a context that also ends with the preview. It has none of ctx's values: the caller
// of an operator's request means nothing here.
func (s *session) within(ctx context.Context, d time.Duration) (context.Context, func()) {
	own, cancel := context.WithTimeout(s.ctx, d)
	stop := context.AfterFunc(ctx, cancel)
	return own, func() {
		stop()
		cancel()
	}
}

// run runs the node until the preview ends, or until it fails.
func (s *session) run(c *Config) error {
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return err
	}
	host, err := inmem.New(1).Host(ownHost)
	if err != nil {
		return err
	}
	defer host.PowerOff()
	log := slog.New(&logHandler{events: s.events})
	engine := c.Engine(log.With("component", "workers"))
	defer engine.Close()
	cfg := node.Config{Data: c.Dir, Listen: nodeAddr, Shards: shards, Replicas: 1,
		DrainTimeout: graceTime, Authorize: c.Authorize, Logger: log}
	*wiring.ConfigOf(&cfg) = wiring.Config{From: &c.From, Workers: engine.Follower(),
		Machine: machine(host)}
	n, err := node.New(cfg, slices.Concat(c.Classes, engine.Classes())...)
	if err != nil {
		return err
	}
	events := wiring.Of(n).Tail()
	engine.Node(n.Client(), events)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.end(n.Run(s.ctx)) })
	s.end(s.serve(n.Serving(), host, func(w *web.Config) { engine.Web(w, events, nil) }))
	return nil
}

// serve serves the Worker's requests until the preview ends.
func (s *session) serve(serving <-chan struct{}, host *inmem.Host,
	addWorker func(*web.Config)) error {
	select {
	case <-serving:
	case <-s.ctx.Done():
		return nil
	}
	cl, err := client.Dial(s.ctx, []string{nodeAddr}, &client.Options{Net: host.Dial})
	if err != nil {
		return err
	}
	defer cl.Close()
	c := web.Config{Client: cl, Open: true}
	addWorker(&c)
	handler, err := web.NewHandler(c)
	if err != nil {
		return err
	}
	ln, err := host.Listen(webAddr)
	if err != nil {
		return err
	}
	s.client, s.http = cl, &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return host.Dial(ctx, webAddr)
			}}}
	close(s.ready)
	defer s.awaitSockets()
	err = web.Serve(s.ctx, ln, nil, handler, graceTime, slog.New(slog.DiscardHandler))
	s.end(errors.Join(errors.New("it cannot serve requests"), err)) // unless it has ended
	return nil
}

// machine has the real disk, and the network in memory. Only the overlay dials other addresses.
func machine(host *inmem.Host) *wiring.Machine {
	began := time.Now()
	return &wiring.Machine{
		Listen: host.Listen,
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			if addr == nodeAddr {
				return host.Dial(ctx, addr)
			}
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		},
		Gossip: func(addr string) (memberlist.NodeAwareTransport, error) {
			ln, err := host.Listen(addr)
			if err != nil {
				return nil, err
			}
			return gossip.OverConnections(gossip.Connections{Listener: ln, Dial: host.Dial,
				Accept: func(c net.Conn) (net.Conn, error) { return c, nil },
				Logger: slog.New(slog.DiscardHandler)}), nil
		},
		Store: store.Options{MemTableBytes: storeBytes, CacheBytes: storeBytes},
		Now:   func() time.Duration { return time.Since(began) },
	}
}
