package host

import (
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/store/shard"
)

func (c *Call) execute(r *run) ending {
	if c.Visit != nil {
		return c.visit(r)
	}
	if c.Order != nil && c.Order.WouldOvertake() {
		return r.fail(skipped, r.s.h.elsewhere(r.Object, errOvertakes.Error()))
	}
	if end := r.admitCode(c.Repeated && r.s.probation.orphan != 0); end != notEnded {
		return end
	}
	enc := codec.Encoding(c.Encoding)
	arg, bad := r.method.Decode(enc, c.Arg, r.s.h.opts.Skim)
	if bad != nil {
		return r.fail(skipped, bad)
	}
	if e := r.activate(); e != notEnded {
		return e
	}
	if c.Idempotent != "" {
		if e, ok := r.recall(); ok {
			return e
		}
	}
	value, enc, err := r.method.Call(r, r.b.object, arg, enc)
	if errors.Is(err, errOvertakes) { // a constructor may have written
		return r.fail(returned, r.s.h.elsewhere(r.Object, errOvertakes.Error()))
	}
	dropped := r.settle(err, false)
	if err != nil {
		e := hosting.Returned(err)
		e.Reset = e.Reset || dropped
		e.Relayed = !e.Object.IsZero() && e.Object != r.Object
		if _, ok := e.Unwrap().(family.Refusal); ok {
			e.Outcome = actor.DidNotRun
		}
		if _, isResult := e.Unwrap().(*family.Answer); e.Reset && !e.Relayed && !isResult {
			noteReset(&r.Event)
		}
		return r.fail(returned, e)
	}
	if err := r.keepResult(len(value), true); err != nil {
		return r.fail(returned, err)
	}
	r.res = Result{Encoding: uint8(enc), Value: value}
	return returned
}

func (c *Call) visit(r *run) ending {
	if e := r.activate(); e != notEnded {
		return e
	}
	if err := c.Visit(r, r.b.object.Value()); err != nil {
		r.settle(err, false)
		return r.fail(returned, hosting.Returned(err))
	}
	return returned
}

func (c *Call) lastBatch(_ *run, writes []shard.Write) []shard.Write { return writes }
func (c *Call) submitted(*run)                                       {}

func (c *Call) respond(r *run, res *Result) {
	if res != &r.res { // the event's code may be about to write r.res, if it was reset meanwhile
		shared := *res
		if res = &shared; res.Err != nil {
			e := *res.Err
			res.Err = &e
		}
	}
	if res.Err != nil {
		if res.Err.Outcome == actor.DidNotRun {
			r.s.h.counts.refused.Add(1)
		} else {
			r.s.h.counts.failed.Add(1)
		}
		if a, ok := res.Err.Unwrap().(*family.Answer); ok {
			res = &Result{Encoding: uint8(codec.EncodingMsgpack), Value: a.Value}
		}
	}
	c.reply(r, res)
}

func (c *Call) refuse(r *run, why tenure.Why, o actor.Outcome, lost *shard.MovedError) {
	h := r.s.h
	var err *actor.Error
	switch {
	case o != actor.DidNotRun:
		err = moved(r.Object, r.s.lease, lost)
		h.counts.lost.Add(1)
	case loadTexts[why] != "":
		err = h.counts.mailbox.refuse(r, why)
	case why == tenure.WhyStuck:
		err = lateError(r.Object)
		h.counts.mailbox.expired.Add(1)
	case why == tenure.WhyCrossed:
		err = c.crossed(r.Met())
	default:
		err = h.elsewhere(r.Object, moving)
	}
	if o == actor.DidNotRun && why != tenure.WhyBusy {
		h.counts.refused.Add(1)
	}
	c.reply(r, &Result{Err: err})
}

func (c *Call) reply(r *run, res *Result) {
	r.s.h.bytes.Add(-int64(r.Bytes))
	res.Epoch, res.Token = uint64(r.s.lease.Epoch()), uint64(r.s.lease.Token())
	if e := res.Err; e != nil && e.Token == 0 {
		e.Epoch, e.Token = res.Epoch, res.Token
	}
	c.Respond(res)
	r.closeShare()
}
