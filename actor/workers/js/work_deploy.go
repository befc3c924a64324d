package js

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
	"github.com/ringfence/ringfence/actor/workers/program"
)

const (
	// outdatedStreamTime is for a stream or socket of the Worker, unless memory is short. It delays
	// nobody, but it keeps its version and an isolate in memory.
	outdatedStreamTime = 5 * time.Minute

	reviewEvery = 5 * time.Second
)

var errOutdated = errors.New("the Worker's code was updated, and its old version has ended")

func (in *instance) isOutdated() bool {
	rt, p := in.iso.rt, in.iso.version.Program
	if o := in.object; o != nil {
		return o.facet == nil && p != rt.cfg.Source.ForObject(o.id) // a facet follows its root
	}
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return rt.kept != nil && !rt.kept[hostOf(p)]
}

// findUpdate returns the present settings of a Worker.
func (rt *Runtime) findUpdate(worker string) (u program.Update) {
	if source, ok := rt.cfg.Source.(program.Updates); ok {
		u = source.FindUpdate(worker)
	}
	return u
}

// reviewWork starts the clock for the work of old versions.
func (rt *Runtime) reviewWork() {
	for _, in := range rt.work.listInstances() {
		in.reviewWork()
		in.reviewVersion()
	}

	// The table lacks an instance whose only work is its running step.
	for _, iso := range rt.listIsolates() {
		if in := iso.stepping.Load(); in != nil {
			in.reviewVersion()
		}
	}
}

// reviewWork reports whether the instance is outdated. While such an instance has work, it keeps a
// timer set for expireWork.
func (in *instance) reviewWork() (outdated bool) {
	if !in.isOutdated() { // perhaps after a rollback
		in.mu.Lock()
		defer in.mu.Unlock()
		in.work.underway = nil
		return false
	}
	in.planReview(firstReviewPause)
	delay := in.iso.rt.findUpdate(hostOf(in.iso.version.Program).Worker).Delay
	works, now := in.hasWork(pending.Lossy), time.Now()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.work.update().Note(now, delay)
	if !in.work.watched && (works || in.work.hasStubs) && in.life.Err() == nil {
		in.work.watched = true
		wait := reviewEvery
		if left := in.work.update().Left(now); left > 0 {
			wait = min(wait, left)
		}
		time.AfterFunc(wait, in.expireWork)
	}
	return true
}

// expireWork ends an outdated instance whose time is over.
func (in *instance) expireWork() {
	in.mu.Lock()
	in.work.watched = false
	in.mu.Unlock()
	if !in.reviewWork() {
		return
	}
	in.mu.Lock()
	if in.object != nil { // object.task decides, because that needs the turn
		in.wake(in.loop.Post(nil, callback{}))
		return
	}
	now := time.Now()
	age, deferred := in.work.update().Age(now), in.work.update().Left(now) > 0
	in.mu.Unlock()
	// The stream may carry the work of an object, so it lasts as long as that may.
	if age >= outdatedStreamTime && !deferred ||
		age >= pending.GraceTime && in.iso.rt.budget.Excess() > 0 {
		in.request.post(expired)
	}
}

// decideUpdate says what becomes of an instance. asked says that an event has come for it.
func (o *object) decideUpdate(in *instance, asked bool) (do pending.Action, until time.Time,
	changed <-chan struct{}) {
	if !in.reviewWork() {
		return pending.Serve, until, nil
	}
	in.dropSettled()
	in.mu.Lock()
	defer in.mu.Unlock()
	// Each event and each timer comes here. To list all work each time would take the square of it.
	now, serves := time.Now(), false
	var all []pending.Work
	in.eachWork(pending.Any, func(w pending.Work) bool {
		all, serves = append(all, w), in.work.update().ServesBeside(now, w, asked)
		return !serves
	})
	if serves {
		return pending.Serve, now, nil
	}
	if o.busy > len(in.listWork(pending.Handler)) { // an event has more to do than its handler
		all = append(all, pending.Work{Kind: pending.Handler, Began: now})
	}
	if do, until = in.work.update().Decide(now, all, asked); do == pending.Hold {
		changed = in.watchWork()
	}
	return do, until, changed
}

// awaitOld lets an event wait until it can run on the instance, or the instance has ended.
func (o *object) awaitOld(ctx context.Context, in *instance) error {
	for in == o.alive() {
		switch do, until, changed := o.decideUpdate(in, true); do {
		case pending.Serve:
			return nil
		case pending.Replace:
			return o.replace(ctx, in)
		default:
			if err := o.state.Await(ctx, func(ctx context.Context) error {
				return in.awaitChange(ctx, changed, until, nil)
			}); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitChange waits for watchWork's channel, for a time, or for over.
func (in *instance) awaitChange(ctx context.Context, changed <-chan struct{}, until time.Time,
	over <-chan struct{}) error {
	late := time.NewTimer(time.Until(until))
	defer late.Stop()
	select {
	case <-changed:
	case <-late.C:
	case <-over:
	case <-in.life.Done():
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// replace ends an instance of older code.
func (o *object) replace(ctx context.Context, in *instance) error {
	err := in.saveMarks(ctx, 0)
	in.end(errUpdated)
	return err
}
