package replica

import (
	"log/slog"

	"github.com/ringfence/ringfence/ring"
)

// failovers counts changes of owners that nobody planned. A node gains or loses many shards at
// once, so they are logged together. Only the driver's goroutine uses it.
type failovers struct {
	lost, taken int
	reason      string      // of the last loss
	from        ring.NodeID // the owner before the last takeover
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
	*f = failovers{}
}
