package mail

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	probeEvery = time.Minute
	probePause = 5 * time.Second // the least time between two probes
	probeTime  = 15 * time.Second
	// loginPause follows repeated failures to log in: providers lock accounts that keep trying.
	loginPause = 10 * time.Minute
)

// Watch logs in to the relay from time to time until ctx ends, and sends nothing. So doctor knows
// of a wrong password before a visitor waits for a message.
func (r *Relay) Watch(ctx context.Context) {
	worked := false
	for {
		f := r.probe(ctx)
		pause := probePause
		switch {
		case ctx.Err() != nil:
			return
		case f == nil:
			r.outage.Store("")
		case worked: // one failure may be a restart of the relay
		default:
			if before, _ := r.outage.Swap(f.summary()).(string); before == "" {
				r.log.Warn("Workers cannot send email", "error", f.summary())
			} else if f.stage == stageLogin {
				pause = loginPause
			}
		}
		worked = f == nil

		if sleep.For(ctx, pause) != nil {
			return
		}
		if worked {
			select {
			case <-time.After(probeEvery - pause):
			case <-r.doubts:
			case <-ctx.Done():
			}
		}
	}
}

// probe joins the crowd, so that a relay filled by our own messages does not count as dead.
func (r *Relay) probe(ctx context.Context) *failure {
	turn, cancel := context.WithTimeout(ctx, turnTime)
	defer cancel()
	return r.crowd.run(turn, func() *failure {
		ctx, cancel := context.WithTimeoutCause(ctx, probeTime, noAnswer(probeTime))
		defer cancel()
		return r.converse(ctx, func(*relayConn) *failure { return nil })
	})
}

// askForProbe leaves the report of an outage to Watch, so that the report ends with the repair.
func (r *Relay) askForProbe() {
	select {
	case r.doubts <- struct{}{}:
	default:
	}
}

// Describe fills in the fields about sending.
func (r *Relay) Describe(s *ops.WorkersEmail) {
	s.HasRelay = true
	s.RelayProblem, _ = r.outage.Load().(string)
	s.Sent = r.sent.Load()
	s.Failed = r.failed.Load()
	s.Unknown = r.unknown.Load()
}
