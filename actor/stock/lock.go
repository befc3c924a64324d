package stock

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// Lock is the class "Lock": a lock that one holder at a time has, for a limited time, with fencing
// tokens.
//
//	Acquire(LockRequest) LockGrant   grants the lock if it is free or has expired, or renews it
//	Release(LockRequest) bool        frees the lock; false if the caller does not hold it (any more)
//	Check(token uint64) bool         whether the token is that of the current holder
//	Get() LockGrant                  the current grant, or a zero one if nobody holds the lock
//
// A lock alone cannot stop a holder that was paused until its grant expired, and then continues. So
// each grant that is not a renewal has a higher token than all grants before it. The holder sends
// its token with each write, and the system that it writes to refuses a token that is lower than
// one it has seen (https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html).
//
// Grants expire by the owner's clock. If that jumps forward, grants end early. If it jumps back, or
// the object moves to a node whose clock is behind, they last longer. Tokens do not depend on the
// clock.
//
// A restore or a rewind forgets the grants since its moment, but other systems remember their
// tokens. So afterwards a grant or a renewal gets at least [actor.State.Restored] as its token, in
// microseconds since 1970. A holder must therefore use the token of its latest renewal. Such tokens
// have 16 digits: they need 64 bits, and are exact as numbers of JavaScript.
func Lock() actor.Class { return actor.Define("Lock", newLock) }

// LockRequest is the argument of Acquire and Release.
type LockRequest struct {
	Holder string `json:"holder"` // the caller's name: 1 to 256 bytes, chosen by the caller
	// Millis is for Acquire: how long the grant lasts, from 1 to 86,400,000 (a day). 0 means
	// 30,000.
	Millis int64 `json:"millis,omitempty"`
	// Token is for Release: if it is not 0, only the grant with this token is released.
	Token uint64 `json:"token,omitempty"`
}

// LockGrant describes the current grant of a lock.
type LockGrant struct {
	Granted bool   `json:"granted"` // set by Acquire if the caller now holds the lock
	Holder  string `json:"holder"`  // the current holder
	Token   uint64 `json:"token"`
	Expires int64  `json:"expires"` // milliseconds since 1970, by the owner's clock
}

const (
	lockDefault   = 30_000
	lockMost      = 86_400_000
	lockMaxHolder = 256
)

type lock struct{ s *actor.State }

func newLock(_ context.Context, s *actor.State) (*lock, error) { return &lock{s}, nil }

// load returns the last grant, and whether it is still valid.
func (l *lock) load(ctx context.Context) (g LockGrant, held bool, err error) {
	g, _, err = actor.Get[LockGrant](ctx, l.s.Storage(), "grant")
	return g, g.Holder != "" && time.Now().UnixMilli() < g.Expires, err
}

func (r *LockRequest) check() error {
	if r.Holder == "" || len(r.Holder) > lockMaxHolder {
		return actor.Fail("bad-holder", "the holder has %d bytes: want 1 to %d", len(r.Holder),
			lockMaxHolder)
	}
	if r.Millis < 0 || r.Millis > lockMost {
		return actor.Fail("bad-time", "millis is %d: want 1 to %d, or 0 for %d", r.Millis, lockMost,
			lockDefault)
	}
	return nil
}

// Acquire grants the lock if it is free or has expired, with a higher token than ever before. If
// the holder already has it, the grant is renewed and keeps its token. If somebody else has it,
// Granted is false, and the other fields describe that grant.
//
// The first renewal after a restore or a rewind gets a higher token.
func (l *lock) Acquire(ctx context.Context, r LockRequest) (LockGrant, error) {
	if err := r.check(); err != nil {
		return LockGrant{}, err
	}
	g, held, err := l.load(ctx)
	if err != nil {
		return LockGrant{}, err
	}
	if held && g.Holder != r.Holder {
		g.Granted = false
		return g, nil
	}
	if !held {
		g.Token++
	}
	restored, err := l.s.Restored(ctx)
	if err != nil {
		return LockGrant{}, err
	}
	if !restored.IsZero() {
		g.Token = max(g.Token, uint64(restored.UnixMicro()))
	}
	if r.Millis == 0 {
		r.Millis = lockDefault
	}
	g.Granted, g.Holder, g.Expires = true, r.Holder, time.Now().UnixMilli()+r.Millis
	return g, l.s.Storage().Put(ctx, "grant", g)
}

// Release frees the lock, and reports whether the holder had it. If the request has a token, the
// grant must have the same one.
func (l *lock) Release(ctx context.Context, r LockRequest) (bool, error) {
	if err := r.check(); err != nil {
		return false, err
	}
	g, held, err := l.load(ctx)
	if err != nil || !held || g.Holder != r.Holder || r.Token != 0 && r.Token != g.Token {
		return false, err
	}
	return true, l.s.Storage().Put(ctx, "grant", LockGrant{Token: g.Token})
}

// Check reports whether token is that of the current grant.
func (l *lock) Check(ctx context.Context, token uint64) (bool, error) {
	g, held, err := l.load(ctx)
	return held && g.Token == token, err
}

// Get returns the current grant, or a zero one if nobody holds the lock. Granted is always false.
func (l *lock) Get(ctx context.Context) (LockGrant, error) {
	g, held, err := l.load(ctx)
	if !held {
		return LockGrant{}, err
	}
	g.Granted = false
	return g, err
}
