package deploy

import (
	"context"
	"log/slog"

	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/internal/day"
)

// KeepDay keeps the node's share of the last day's counts in r, until ctx ends.
func (s *Service) KeepDay(ctx context.Context, r day.Records, log *slog.Logger) {
	s.day.Run(ctx, r, s.follower.findMeter(), log)
}

// findMeter returns nil if f is nil, or its engine counts nothing.
func (f *Follower) findMeter() *traffic.Meter {
	if f != nil {
		if e, ok := f.engine.(metered); ok {
			return e.Traffic()
		}
	}
	return nil
}

// forwardDay sends a gateway's counts to the node that answers its polls, until ctx ends.
func (f *Follower) forwardDay(ctx context.Context, s Sender) {
	m := f.findMeter()
	if m == nil || f.awaitStart(ctx) != nil {
		return
	}
	day.Forward(ctx, m, s, func() string {
		if node := f.asker.node.Load(); node != nil {
			return *node
		}
		return ""
	})
}
