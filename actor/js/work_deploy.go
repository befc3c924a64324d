package js

import (
	"context"
	"errors"
	"time"
)

// How long an instance of an old version may go on.
const (
	// replaceTime is for an object's events and work, from when an event waits for the new version.
	replaceTime = 5 * time.Second
	// outdatedTime is for an object's work, from the deployment.
	outdatedTime = 30 * time.Second
	// outdatedStreamTime is for a stream or socket of the Worker, unless memory is short. It delays
	// nobody, but it keeps its version and an isolate in memory.
	outdatedStreamTime = 5 * time.Minute

	reviewEvery = 5 * time.Second
)

var errOutdated = errors.New("the Worker's code was updated, and its old version has ended")

func (in *instance) isOutdated() bool {
	rt, p := in.iso.rt, in.iso.version.Program
	if o := in.object; o != nil {
		return p != rt.cfg.Source.ForObject(o.id)
	}
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return rt.kept != nil && !rt.kept[p]
}

// reviewWork starts the clock for the work of old versions.
func (rt *Runtime) reviewWork() {
	for _, in := range rt.work.listInstances() {
		in.reviewWork()
	}
}

// reviewWork returns for how long the instance has been outdated. While such an instance has work,
// it keeps a timer set for expireWork.
func (in *instance) reviewWork() time.Duration {
	t, outdated := &in.iso.rt.work, in.isOutdated()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !outdated { // perhaps after a rollback
		in.work.outdated = time.Time{}
		return 0
	}
	if in.work.outdated.IsZero() {
		in.work.outdated = time.Now()
	}
	if !in.work.watched && in.hasWork() {
		in.work.watched = true
		time.AfterFunc(reviewEvery, in.expireWork)
	}
	return time.Since(in.work.outdated)
}

// expireWork ends an outdated instance whose time is over.
func (in *instance) expireWork() {
	rt := in.iso.rt
	rt.work.mu.Lock()
	in.work.watched = false
	rt.work.mu.Unlock()
	switch age := in.reviewWork(); {
	case age < outdatedTime:
	case in.object != nil: // object.task decides, because that needs the turn
		in.mu.Lock()
		in.wake(in.loop.Post(nil, callback{}))
	case age >= outdatedStreamTime || rt.budget.Excess() > 0:
		in.request.post(expired)
	}
}

// awaitOld waits until an outdated instance has neither events nor work, or replaceTime is over.
// That counts from the first event that has waited. Otherwise callers with short deadlines would
// never get the new version.
func (o *object) awaitOld(ctx context.Context, in *instance) error {
	for in.life.Err() == nil && in.isOutdated() {
		var done chan struct{}
		if o.busy > 0 {
			done = make(chan struct{})
			o.idle = done
		} else if open := in.listWork(); len(open) > 0 {
			done = open[0].done
		}
		if o.replaceAt.IsZero() {
			o.replaceAt = time.Now().Add(replaceTime)
		}
		left := time.Until(o.replaceAt)
		if done == nil || left <= 0 {
			break
		}
		if err := o.awaitClosed(ctx, done, time.After(left)); err != nil {
			return err
		}
	}
	return nil
}
