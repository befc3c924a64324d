package js

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// Some requests act for the owner of a shard: the pass of a workflow, a queue's batch, a cron
// trigger, and each service that one of them or an object uses.
//
// The rule: nothing leaves such a request without the owner's valid lease. The request does end
// with the shard, but after a pause its timers fire before that news arrives. It would then undo
// what the next owner has done meanwhile.
//
// Each thing that leaves waits by itself in instance.awaitLease. A step must not wait, because a
// pass holds up all others of its isolate, whose leases may be valid.

// ownerLease is the lease that a request shares with the services that it uses.
type ownerLease struct {
	seam.Lease
	pass *program.Pass // nil unless the lease is that of a run
	turn chan struct{} // held by the waiter that adds to pass.Stalled
}

// leaseOfEvent returns nil if the event belongs to no owner.
func leaseOfEvent(e *program.Event) *ownerLease {
	if e.Lease == nil {
		return nil
	}
	return &ownerLease{Lease: e.Lease, pass: e.Pass, turn: make(chan struct{}, 1)}
}

// leaseOfCaller returns the lease for a service that the instance uses, or nil.
func (in *instance) leaseOfCaller() *ownerLease {
	if in.object != nil {
		return &ownerLease{Lease: in.object.host.Lease()}
	}
	return in.request.lease
}

// await returns when the lease is valid or over. A pass does not count that time for the timeouts
// of its attempts, or a slow renewal would use up their retries.
func (l *ownerLease) await() error {
	if l.pass == nil {
		return l.Check(context.Background())
	}

	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	for !l.Valid() {
		began := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), stallPause)
		err := l.Check(ctx)
		isLate := ctx.Err() != nil
		cancel()

		l.pass.Stalled.Add(time.Since(began).Milliseconds())
		if !isLate {
			return err
		}
	}
	return nil
}

// hasLease is false for an object, whose lease the host checks at the output gate.
func (in *instance) hasLease() bool { return in.request != nil && in.request.lease != nil }

// mayLeaveAtOnce reports whether awaitLease is needless.
func (in *instance) mayLeaveAtOnce() bool { return !in.hasLease() || in.request.lease.Valid() }

// awaitLease returns nil when something may leave. If the request's owner is gone, it ends the
// instance, so that the code cannot take the refusal for a failure of its own.
func (in *instance) awaitLease() error {
	if in.mayLeaveAtOnce() || !in.actsForOwner() || in.request.lease.await() == nil {
		return nil
	}
	in.end(errDropped)
	return errDropped
}

// actsForOwner reports whether an owner still waits for the instance's work.
func (in *instance) actsForOwner() bool {
	r := in.request
	if r == nil {
		return true
	}
	if r.isOnItsOwn.Load() && !in.servesStub() {
		return false
	}
	u := r.from.service
	return u == nil || u.caller.actsForOwner()
}

func (in *instance) servesStub() bool {
	all := &in.iso.rt.sessions
	all.mu.Lock()
	defer all.mu.Unlock()
	p := all.parties[in]
	return p != nil && len(p.served) > 0
}

// leaveOwner frees the rest of a request whose handler has ended under a valid lease. No other
// owner repeats that rest, so a handover must not cut off a service's promises of waitUntil.
func (r *request) leaveOwner() {
	if r.lease == nil || r.isOnItsOwn.Load() {
		return
	}
	if r.lease.Valid() {
		r.isOnItsOwn.Store(true)
		return
	}
	go func() { r.isOnItsOwn.Store(r.lease.Check(context.Background()) == nil) }()
}

// cancelWithOwner calls cancel if the instance ends as a former owner's. Otherwise the client of a
// node that is cut off would keep a call, and send it when the network heals. Call stop afterwards.
func (in *instance) cancelWithOwner(cancel func()) (stop func() bool) {
	return context.AfterFunc(in.life, func() {
		if in.awaitLease() != nil {
			cancel()
		}
	})
}

// leasedRef checks the lease before each attempt of a call to a store.
type leasedRef struct {
	actor.Ref
	in *instance
}

// Start implements actor.Ref for package stores, which waits for each attempt.
func (r leasedRef) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	if r.in.mayLeaveAtOnce() {
		return r.Ref.Start(ctx, method, arg, opts...)
	}
	return hosting.NewPending(waiterFunc(func(waiting context.Context, reply any) error {
		if err := r.in.awaitLease(); err != nil {
			return errNeverLeft // not an *actor.Error, or it would be retried
		}
		return r.Ref.Start(ctx, method, arg, opts...).Wait(waiting, reply)
	}))
}

type waiterFunc func(ctx context.Context, reply any) error

func (f waiterFunc) Wait(ctx context.Context, reply any) error { return f(ctx, reply) }
