package nodetest

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
)

// App is an application. A cmd.App is one.
type App interface {
	// Hosted returns the classes that the application's nodes run, and its Authorize or nil.
	Hosted() ([]actor.Class, func(context.Context, actor.Access) error)
	// ServeWeb serves the application's web port on ln until ctx ends. It closes ln.
	ServeWeb(ctx context.Context, ln net.Listener, c *client.Client, log *slog.Logger) error
}

// StartApp is [Start] for an application. The nodes have its classes, the stock classes and its
// Authorize. Its web port runs outside of all nodes, as "ringfence gateway" does: see
// [Cluster.Web].
func StartApp(t testing.TB, n int, app App) *Cluster {
	t.Helper()
	c := &Cluster{t: t}
	c.classes, c.authorize = app.Hosted()
	c.appClasses = c.classes
	c.form(n, shards)
	c.openWeb(app)
	return c
}

// withApp adds those classes of the application whose names are free.
func (c *Cluster) withApp(classes []actor.Class) []actor.Class {
	all := slices.Clone(classes)
	for _, other := range c.appClasses {
		if !slices.ContainsFunc(classes, func(o actor.Class) bool {
			return o.Name() == other.Name()
		}) {
			all = append(all, other)
		}
	}
	return all
}

// webPort is the web port of the application.
type webPort struct {
	transport *http.Transport // leads to it
	log       logBuffer
	stop      context.CancelFunc
	done      chan struct{}
}

func (c *Cluster) openWeb(app App) {
	c.t.Helper()
	addr := net.JoinHostPort(c.outside.IP(), "80")
	ln, err := c.outside.Listen(addr)
	if err != nil {
		c.t.Fatalf("nodetest: %v", err)
	}
	users := c.newHost("10.0.1.2")
	ctx, stop := context.WithCancel(context.Background())
	p := &webPort{stop: stop, done: make(chan struct{}), transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return users.Dial(ctx, addr)
		}}}
	c.web = p
	go func() {
		defer close(p.done)
		err := app.ServeWeb(ctx, ln, c.client, slog.New(slog.NewTextHandler(&p.log, nil)))
		if ctx.Err() == nil { // requests that the end of the test cuts off are no error
			c.t.Errorf("nodetest: the web port has ended: %v", err)
		}
	}()
}

func (c *Cluster) closeWeb() {
	p := c.web
	if p == nil {
		return
	}
	p.transport.CloseIdleConnections()
	p.stop()
	<-p.done
	if c.t.Failed() {
		c.t.Logf("the end of the log of the web port:\n%s", &p.log)
	}
}

// Web returns a new HTTP client that reaches the application's web port under any host name:
//
//	res, err := c.Web().Post("http://shop/v1/objects/Cart/ann/Add", "application/json", body)
//
// Requests pass Authenticate or reach the pages as in production, with the limits of the port. Give
// the client a Jar for cookies, or hand it to a library for WebSockets. The cluster must come from
// [StartApp].
func (c *Cluster) Web() *http.Client {
	c.t.Helper()
	if c.web == nil {
		c.t.Fatal("nodetest: the cluster has no web port: start it with StartApp")
	}
	return &http.Client{Transport: c.web.transport}
}
