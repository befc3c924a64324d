package nodecmd

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/duration"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// stopDelayFlag is --stop-delay.
type stopDelayFlag struct{ length time.Duration }

func (f *stopDelayFlag) add(c *cobra.Command) {
	c.Flags().DurationVar(&f.length, "stop-delay", 0,
		"how long to keep serving with a failing /readyz before stopping, so that load balancers "+
			"notice; "+shell.StopDelayEnv+" sets the default")
}

func (f *stopDelayFlag) check(c *cobra.Command) (err error) {
	source := "--stop-delay"
	if text := shell.Setting(shell.StopDelayEnv); text != "" && !c.Flags().Changed("stop-delay") {
		source = shell.StopDelayEnv
		f.length, err = duration.ParseOrSeconds(text)
	}
	if err != nil || f.length < 0 {
		return shell.Usagef(c, "%s must be 0 or a positive duration, such as 10s", source)
	}
	return nil
}

// stopDelay keeps a process serving after it has announced its end. A load balancer learns of a
// stop late, and the requests that it sends until then would find the port closed.
type stopDelay struct {
	length    time.Duration
	log       *slog.Logger
	hasServed atomic.Bool // until then no load balancer sends requests, so nothing is delayed

	once      sync.Once
	announced chan struct{} // closed to fail /readyz; never closed without a delay
	passed    chan struct{} // closed one delay after announced
}

func newStopDelay(f stopDelayFlag, log *slog.Logger) *stopDelay {
	return &stopDelay{length: f.length, log: log.With("component", "node"),
		announced: make(chan struct{}), passed: make(chan struct{})}
}

// announce begins the delay, unless it has begun. The channel is closed when it has passed.
func (d *stopDelay) announce() <-chan struct{} {
	d.once.Do(func() {
		if d.length == 0 || !d.hasServed.Load() {
			close(d.passed)
			return
		}
		close(d.announced)
		d.log.Info("/readyz fails from now on, but requests are still served", "delay", d.length)
		time.AfterFunc(d.length, func() { close(d.passed) })
	})
	return d.passed
}

// extend returns a context that ends one delay after signaled does.
func (d *stopDelay) extend(signaled context.Context) (context.Context, context.CancelFunc) {
	if d.length == 0 {
		return context.WithCancel(signaled)
	}

	ctx, cancel := context.WithCancel(context.WithoutCancel(signaled))
	context.AfterFunc(signaled, func() {
		defer cancel()
		if d.hasServed.Load() {
			d.announce()
			sleep.For(ctx, d.length)
		}
	})
	return ctx, cancel
}

// watchLeave begins the delay when a node begins to leave, because its /readyz fails from then on.
func (d *stopDelay) watchLeave(ctx context.Context, id ring.NodeID, newest func() *ring.Ring) {
	for d.length > 0 && sleep.For(ctx, 100*time.Millisecond) == nil {
		if me, _ := newest().Member(id); me.State == ring.Leaving {
			d.announce()
			return
		}
	}
}

// closeConnection makes a response the last on its connection, once the end is announced. In
// HTTP/2, net/http turns the header into GOAWAY. A load balancer never moves a kept connection, so
// without this its client would stay until the port closes, and could lose a request then.
//
// Server.SetKeepAlivesEnabled would cause that very loss: it closes idle connections at once.
func (d *stopDelay) closeConnection(w http.ResponseWriter, r *http.Request) {
	select {
	case <-d.announced:
		if !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
			w.Header().Set("Connection", "close")
		}
	default:
	}
}
