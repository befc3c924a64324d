package replica

import (
	"log/slog"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

// failovers counts changes of owners that nobody planned. A node gains or loses many shards at
// once, so they are logged together. Only the driver's goroutine uses it.
type failovers struct {
	lost, taken int
	reason      string      // of the last loss
	from        ring.NodeID // the owner before the last takeover

	// stopping has the peers whose last promise during this node's own stop declined leadership.
	stopping map[ring.NodeID]bool
}

// notePing is called while this node stops.
func (f *failovers) notePing(from ring.NodeID, kind group.PingKind) {
	switch kind {
	case group.PingDecline:
		if f.stopping == nil {
			f.stopping = map[ring.NodeID]bool{}
		}
		f.stopping[from] = true
	case group.PingPromise:
		delete(f.stopping, from)
	}
}

// noteTakeover counts a shard that its owner has not released, unless both nodes are stopping. Such
// an owner had no successor, and has merely ended first.
func (f *failovers) noteTakeover(from ring.NodeID) {
	if !f.stopping[from] {
		f.taken++
		f.from = from
	}
}

func (f *failovers) log(log *slog.Logger) {
	if f.lost > 0 {
		log.Warn("this node has lost shards without handing them over", "shards", f.lost,
			"error", f.reason, "effect", "calls that were running there may have run",
			"advice", "check the load of CPU and disk, and the network to the other nodes")
	}
	if f.taken > 0 {
		log.Warn("this node has taken over shards whose owner stopped answering",
			"shards", f.taken, "peer", f.from, "advice", "run doctor, and see that node's log")
	}
	*f = failovers{stopping: f.stopping}
}
