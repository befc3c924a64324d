package node

import (
	"context"
	"log/slog"
	"net"
	"runtime"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/transport/tcp"
)

// listenAt opens a port for other nodes. flag names the address's flag in errors.
func (c *Config) listenAt(flag, addr string) (net.Listener, error) {
	if c.wired().Machine != nil {
		return c.wired().Machine.Listen(addr)
	}
	ln, err := tcp.Listen(context.Background(), flag, addr)
	if err == nil && c.wired().Switch != nil {
		ln = c.wired().Switch.Listener(ln)
	}
	return ln, err
}

// dial returns the function that connects to other nodes, or nil for TCP.
func (c *Config) dial() func(ctx context.Context, addr string) (net.Conn, error) {
	switch {
	case c.wired().Machine != nil:
		return c.wired().Machine.Dial
	case c.wired().Switch != nil:
		return c.wired().Switch.Dial
	}
	return nil
}

// gossip returns the gossip transport, or nil for TCP and UDP.
func (c *Config) gossip() (memberlist.NodeAwareTransport, error) {
	if c.wired().Machine == nil {
		return nil, nil
	}
	return c.wired().Machine.Gossip(c.Gossip)
}

func (c *Config) store(log *slog.Logger) store.Options {
	limits := memory.ReadLimits()
	o := shrinkStore(sizeStore(runtime.GOMAXPROCS(0), limits.Go, limits.Unthrottled()), limits)
	if c.wired().Machine != nil {
		o = c.wired().Machine.Store
	}
	o.Logger = log
	if c.DiskReserve > 0 {
		o.Reserve = uint64(c.DiskReserve)
	}
	return o
}

// clock returns the clock for leases, or nil for the system's.
func (c *Config) clock() func() time.Duration {
	if c.wired().Machine == nil {
		return nil
	}
	return c.wired().Machine.Now
}

// isPowerOff reports whether the machine has lost its power.
func (c *Config) isPowerOff() bool {
	m := c.wired().Machine
	if m == nil {
		return false
	}
	select {
	case <-m.Off:
		return true
	default:
		return false
	}
}

// awaitPowerLoss returns ErrPowerLoss when the machine is switched off, or nil when ctx ends.
func (c *Config) awaitPowerLoss(ctx context.Context) error {
	m := c.wired().Machine
	if m == nil {
		return nil
	}
	select {
	case <-m.Off:
		return wiring.ErrPowerLoss
	case <-ctx.Done():
		return nil
	}
}

// findTimeOfDay returns the machine's wall clock, or nil for the real one.
func (c *Config) findTimeOfDay() func() time.Time {
	if c.wired().Machine != nil {
		return c.wired().Machine.TimeOfDay
	}
	return nil
}
