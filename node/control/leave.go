package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/hedge"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// requestDelivered asks a member for Config.Delivered.
const requestDelivered = "delivered"

const (
	leavePause = 200 * time.Millisecond // between two looks at the ring
	copyPause  = time.Second            // between two rounds of requestDelivered
)

// Leave has the replicas of a stopping node moved to other members. It returns nil when ctx ends,
// which Config.End causes once the node has left. An error says why the node should just stop: the
// cluster cannot spare it, is stopping as a whole, or nothing has moved for the time patience.
//
// A refusal of the sequencer is not final, because a busy member may have missed a report.
func (c *Control) Leave(ctx context.Context, patience time.Duration) error {
	// A handover may take all that time, and then needs a report to show in the ring.
	limit := patience + AliveTime
	self := c.cfg.Self.ID
	progress := leaveProgress{at: time.Now(), delivered: map[ring.NodeID]uint64{}}

	for {
		r := c.cfg.Newest.Load()
		if r == nil {
			return errors.New("it has no ring yet")
		}

		me, _ := r.Member(self)
		if err := r.CheckRest(self); err != nil && me.State != ring.Leaving {
			return err
		}
		if c.isRestStopping(r) {
			return errors.New("the members that would take its replicas are stopping too")
		}

		var refusal error
		if me.State == ring.Leaving {
			c.observe(ctx, r, &progress)
		} else {
			refusal = c.askToLeave(ctx)
		}

		isLate := time.Since(progress.at) > limit
		switch {
		case ctx.Err() != nil:
			return nil
		case isLate && refusal != nil:
			return refusal
		case isLate:
			return fmt.Errorf("no replica has moved for %v; if a member is down, start or remove it",
				patience)
		}
		_ = sleep.For(ctx, leavePause) // the next round returns
	}
}

func (c *Control) askToLeave(ctx context.Context) error {
	body, err := msgpack.Marshal(uint64(c.cfg.Self.ID))
	if err != nil {
		return err
	}

	c.reporter.hasAskedToLeave.Store(true)
	ctx, cancel := context.WithTimeout(ctx, leaderTime)
	defer cancel()
	_, err = c.leader.ask(ctx, requestStopping, body)
	return err
}

// leaveProgress is what a leaving node has seen move.
type leaveProgress struct {
	at        time.Time // of the last change
	epoch     ring.Epoch
	delivered map[ring.NodeID]uint64
	askedAt   time.Time
}

// observe counts each new ring as progress, and each chunk of a snapshot. A large shard takes
// minutes without a ring, and its owner sends it, which may be any member.
func (c *Control) observe(ctx context.Context, r *ring.Ring, p *leaveProgress) {
	if r.Epoch() != p.epoch {
		p.epoch = r.Epoch()
		p.at = time.Now()
	}
	if time.Since(p.at) < copyPause || time.Since(p.askedAt) < copyPause {
		return
	}

	type answer struct {
		from  ring.NodeID // 0 for a silent member
		bytes uint64
	}
	ask := func(ctx context.Context, m ring.Member) answer {
		if m.ID == c.cfg.Self.ID {
			return answer{m.ID, c.cfg.Delivered()}
		}
		a := answer{from: m.ID}
		b, err := c.cfg.Peers.Ask(ctx, m.ID, requestDelivered, nil)
		if err != nil || transport.DecodeBody(b, &a.bytes) != nil {
			return answer{}
		}
		return a
	}

	p.askedAt = time.Now()
	ctx, cancel := context.WithTimeout(ctx, leaderTime)
	defer cancel()
	for a := range hedge.Answers(ctx, r.Members(), ask) {
		if a.bytes != p.delivered[a.from] {
			p.delivered[a.from] = a.bytes
			p.at = time.Now()
		}
	}
}

func (c *Control) answerDelivered(context.Context, []byte) ([]byte, error) {
	return msgpack.Marshal(c.cfg.Delivered())
}
