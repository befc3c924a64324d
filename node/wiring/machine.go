package wiring

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup/bucket"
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
	// Bucket, if not nil, turns the backup on, instead of node.Config.Backup.
	Bucket bucket.Bucket
	// IsReused says that another node has used the address, so a founder listens before it serves.
	IsReused bool
	// Off is closed when the machine loses its power. The node ends without notifying other nodes,
	// and Run returns ErrPowerLoss. Cut the network first.
	Off <-chan struct{}
}

// ErrPowerLoss is returned by Run when the node's Machine is switched off.
var ErrPowerLoss = errors.New("the machine has lost power")
