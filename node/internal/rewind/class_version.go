package rewind

import (
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// A version keeps writing after its rollback, until each node has heard of that and its objects
// have finished their work. The plan waits for both before it takes the restore point Until.
// Otherwise the rewind would report success, and the damage would arrive afterwards.

// drainPause is the time between two checks of a version's work.
const drainPause = 100 * time.Millisecond

// awaitVersion reports whether the plan may be completed: its version can no longer write, or is
// still deployed, so that waiting would not help.
func (c *classStep) awaitVersion(ctx context.Context) (bool, error) {
	if c.Plan.Version == "" || c.Plan.IsDeployed {
		return true, nil
	}

	r := c.askAll(ctx, stepDrain)
	c.Plan.IsDeployed = slices.ContainsFunc(r.responses,
		func(one ShardResponse) bool { return one.IsDeployed })
	c.out.Plan = c.Plan
	if c.Plan.IsDeployed || c.await(&r, transport.RewindDraining) {
		return true, nil
	}
	return false, r.refusal
}

// pollDrained waits a little until a version has made its last write in a shard.
func (s *Service) pollDrained(ctx context.Context, q *ShardRequest) (ShardResponse, error) {
	class, version := q.Query.Selection.Class, q.Query.Selection.Version
	w, failed := s.cfg.Host.ShardRewinding(q.Shard, q.Job)
	if failed != nil {
		return ShardResponse{}, failed
	}
	isDeployed, err := s.cfg.IsDeployed(ctx, class, version)
	if err != nil || isDeployed {
		return ShardResponse{IsDeployed: isDeployed}, err
	}

	for began := time.Now(); s.cfg.IsWorking(class, version); {
		if time.Since(began) >= stepTime || sleep.For(ctx, drainPause) != nil {
			return ShardResponse{}, nil
		}
	}
	if err := w.Flush(); err != nil { // a restore point has only what is applied
		return ShardResponse{Error: err.Error()}, nil
	}
	return ShardResponse{IsReady: true}, nil
}
