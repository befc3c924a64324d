package host

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/internal/cause"
	"github.com/ringfence/ringfence/store/shard"
)

// Cause returns the Call.Cause of a call that an object makes with ctx.
func Cause(ctx context.Context) uint32 {
	c, _ := ctx.Value(cause.Key{}).(cause.Cause)
	return c
}

// longAgo is how late an alarm must be, in milliseconds, for its time to mean only "at once". Code
// may use the same such time again and again, so it is no cause.
const longAgo = 365 * 24 * 60 * 60 * 1000

// findCause returns why r runs, or 0. Package cause has the rules.
func (r *run) findCause() cause.Cause {
	c := atomic.LoadUint32(&r.call.Cause)
	switch e := r.kind.(type) {
	case *messageEvent:
		return cmp.Or(e.env.Cause, c)
	case *alarmEvent:
		if e.rec.Scheduled > nowMilli()-longAgo {
			return cause.FromTime(r.Object, "", e.rec.Scheduled)
		}
	case *scheduleEvent:
		// Of a cron, only the time counts: a release may declare it anew, with another name too.
		if s := e.picked.Load(); s != nil {
			return cmp.Or(s.Cause(), cause.FromTime(r.Object, "", s.For))
		}
	}
	if key := r.call.Idempotent; key != "" && (c == 0 || !shard.IsAutomaticKey(key)) {
		return cause.FromKey(r.Object, key)
	}
	return c
}

// ensureCause returns the cause for work that r stores. An event without one draws one: a backup
// may hold that work, and each restore must give it the same cause.
func (r *run) ensureCause(ctx context.Context) cause.Cause {
	if c := Cause(ctx); c != 0 {
		return c
	}
	atomic.CompareAndSwapUint32(&r.call.Cause, 0, 1+rand.Uint32N(math.MaxUint32))
	return atomic.LoadUint32(&r.call.Cause)
}

// drawNonce returns the nonce of a schedule that r sets. at is 0 for a cron.
func (r *run) drawNonce(ctx context.Context, name string, at int64) uint64 {
	if at == 0 {
		return rand.Uint64()
	}
	now := time.Now()
	e := cause.Event{Object: r.Object, Cause: r.ensureCause(ctx), Constructs: !r.b.constructed(),
		Began: now.Add(r.start - r.s.h.clock()).UnixMilli(), Now: afterMilli()}
	var running uint64
	if due, ok := r.kind.(*scheduleEvent); ok {
		s := due.picked.Load()
		e.Due, running = s.For, s.Nonce
	}
	nonce := work.MakeNonce(e.PassToSchedule(name, at), rand.Uint64())
	if nonce == running { // the end of the run would remove the new schedule
		nonce ^= 1
	}
	return nonce
}
