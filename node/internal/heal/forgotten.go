package heal

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/internal/heal/verdict"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const noVerdictAdvice = "or start it again when most members run: it then joins by itself, if it " +
	"was replaced after --replace-after"

// PrepareReturn follows the end of a node that is no member any more. It returns nil if the next
// start joins as a new node, and otherwise the refusal with its remedy.
func (h *Healer) PrepareReturn(ctx context.Context, refusal error) error {
	r := h.cfg.Ring()
	if r == nil { // a node that has left adopts none
		r, _ = control.StoredRing(h.cfg.Engine)
	}
	if r == nil {
		return refusal
	}

	var d verdict.Decision
	for began := time.Now(); ; {
		p := takePoll(ctx, h.cfg.Ask, h.self, r, h.cfg.Visible(), nil)
		r = p.ring
		f := p.addTo(h.diskFacts())
		f.LacksMember = false // PlanNewNode writes the file
		f.HasLeft = control.HasLeft(h.cfg.Engine)
		f.LeavesOnStop = h.cfg.LeavesOnStop
		f.TimedOut = time.Since(began) >= peerPatience
		if f.Standing == verdict.Member { // no member that knows better has answered
			f.Standing = verdict.Missing
		}

		d = verdict.Decide(f)
		if d.Action != verdict.Wait || sleep.For(ctx, lookPause) != nil {
			break
		}
	}

	switch {
	case d.Action == verdict.JoinAsNew:
		if err := h.cfg.CheckReturn(ctx, h.self, r); err != nil {
			return err
		}
		if ctx.Err() != nil { // a check that was cut short has found no objection
			return refusal
		}
		if err := h.cfg.Engine.PlanNewNode(); err != nil {
			return fmt.Errorf("%w; cannot set its data aside: %w", refusal, err)
		}
		return nil
	case d.Reason == verdict.NoVerdict:
		return fmt.Errorf("%w; %s", refusal, noVerdictAdvice)
	case d.Reason == verdict.WornOut:
		return fmt.Errorf("%w; %s", refusal, health.AdviseOnDamage(ops.WornOut))
	}
	return refusal
}

// answerForgotten says why the ring lacks the sender of a request.
func (h *Healer) answerForgotten(q *request) response {
	standing := control.ReadStanding(h.cfg.Engine, q.Node, q.Epoch)
	return response{
		IsReplaced: standing == verdict.Replaced,
		IsUnsure:   standing != verdict.Replaced && standing != verdict.Removed,
	}
}
