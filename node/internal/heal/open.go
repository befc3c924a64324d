package heal

import (
	"context"
	"log/slog"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/sleep"
	"github.com/ringfence/ringfence/store"
)

const (
	// startPatience is how long a start waits for silent members. They may be starting too.
	startPatience = 15 * time.Second
	startPause    = 250 * time.Millisecond
)

// Approve implements store.Rescue.Approve. r is the ring among the salvaged records. It returns the
// ops.Damage.Obstacle, or "" if the node may rebuild.
func Approve(s store.Salvage, r *ring.Ring, ask AskFunc, log *slog.Logger) (obstacle string) {
	ctx, self := context.Background(), s.Identity.Node
	damage := &ops.Damage{Node: self.String(), Cause: s.Cause, Obstacle: ops.SilentPeers}
	log.Warn("the data directory is damaged; asking the other members for their replicas",
		"cause", s.Cause)

	for end := time.Now().Add(startPatience); ; sleep.For(ctx, startPause) {
		p := takePoll(ctx, ask, self, r, damage)
		r, obstacle = p.ring, p.findObstacle(s.Rebuilds)
		if obstacle != ops.SilentPeers || time.Now().After(end) {
			break
		}
	}

	// The members learn the outcome, because the database may not open.
	damage.Obstacle = obstacle
	if obstacle == "" {
		damage = nil
	}
	return takePoll(ctx, ask, self, r, damage).confirm(obstacle, s.Rebuilds)
}

// confirm lets the last poll withdraw an approval: a member may have found damage meanwhile.
func (p *poll) confirm(obstacle string, rebuilds []store.Rebuild) string {
	if obstacle != "" {
		return obstacle
	}
	return p.findObstacle(rebuilds)
}
