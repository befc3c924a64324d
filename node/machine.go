package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Machine replaces the system's sockets, disk and clock. So whole clusters run in one process, also
// in the virtual time of testing/synctest: see package nodetest. All fields but Off and Bucket are
// required.
type Machine struct {
	Listen func(addr string) (net.Listener, error)
	Dial   func(ctx context.Context, addr string) (net.Conn, error)
	Gossip func(addr string) (memberlist.NodeAwareTransport, error)
	Store  store.Options        // with the file system; the Logger is the node's
	Now    func() time.Duration // a clock that never goes back, for leases
	// TimeOfDay, if not nil, is the clock that the node compares with those of other nodes.
	TimeOfDay func() time.Time
	// Bucket, if not nil, turns the backup on, in place of Config.Backup.
	Bucket bucket.Bucket
	// IsReused says that another node has had its address, so a founder must listen before it serves.
	IsReused bool
	// Off is closed when the machine loses its power. The node ends without notifying other nodes,
	// and Run returns ErrPowerLoss. Cut the network first.
	Off <-chan struct{}
}

// ErrPowerLoss is returned by Run when the node's Machine is switched off.
var ErrPowerLoss = errors.New("the machine has lost power")

// listenAt opens a port for other nodes. flag names the address's flag in errors.
func (c *Config) listenAt(flag, addr string) (net.Listener, error) {
	if c.Machine != nil {
		return c.Machine.Listen(addr)
	}
	ln, err := tcp.Listen(context.Background(), flag, addr)
	if err == nil && c.Switch != nil {
		ln = c.Switch.Listener(ln)
	}
	return ln, err
}

// dial returns the function that connects to other nodes, or nil for TCP.
func (c *Config) dial() func(ctx context.Context, addr string) (net.Conn, error) {
	switch {
	case c.Machine != nil:
		return c.Machine.Dial
	case c.Switch != nil:
		return c.Switch.Dial
	}
	return nil
}

// gossip returns the gossip transport, or nil for TCP and UDP.
func (c *Config) gossip() (memberlist.NodeAwareTransport, error) {
	if c.Machine == nil {
		return nil, nil
	}
	return c.Machine.Gossip(c.Gossip)
}

func (c *Config) store(log *slog.Logger) store.Options {
	limits := memory.ReadLimits()
	o := shrinkStore(sizeStore(runtime.GOMAXPROCS(0), limits.Go, limits.Unthrottled()), limits)
	if c.Machine != nil {
		o = c.Machine.Store
	}
	o.Logger = log
	if c.DiskReserve > 0 {
		o.Reserve = uint64(c.DiskReserve)
	}
	return o
}

// clock returns the clock for leases, or nil for the system's.
func (c *Config) clock() func() time.Duration {
	if c.Machine == nil {
		return nil
	}
	return c.Machine.Now
}

// lost reports whether the power is off.
func (m *Machine) lost() bool {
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
func (m *Machine) awaitPowerLoss(ctx context.Context) error {
	if m == nil {
		return nil
	}
	select {
	case <-m.Off:
		return ErrPowerLoss
	case <-ctx.Done():
		return nil
	}
}

// findTimeOfDay returns the machine's wall clock, or nil for the real one.
func (c *Config) findTimeOfDay() func() time.Time {
	if c.Machine != nil {
		return c.Machine.TimeOfDay
	}
	return nil
}
