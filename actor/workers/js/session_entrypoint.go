package js

import (
	"context"
	"time"
)

// This file keeps an entrypoint alive for the stubs between it and its caller.

func (p *party) reviewKeep() {
	if p.unkept != nil && p.kept+p.running == 0 {
		close(p.unkept)
		p.unkept = nil
	}
}

// finishCall is request.finish for an entrypoint, which lives on while it or its caller has stubs
// of the other. Meanwhile it is not work: the calls of those stubs are work of the caller.
func (r *request) finishCall(caller *instance) {
	all := &r.in.iso.rt.sessions
	var unkept chan struct{}
	all.mu.Lock()
	p := all.parties[r.in]
	if p != nil && p.kept > 0 {
		unkept = make(chan struct{})
		p.unkept = unkept
	}
	all.mu.Unlock()
	if unkept == nil {
		r.finish()
		return
	}
	r.leaveOwner()
	account := r.from.service.account
	account.Add(serviceOverhead)
	go func() {
		defer account.Release(serviceOverhead)
		r.in.countRequest(-1)
		ctx, cancel := context.WithCancel(r.ctx)
		// The caller's end releases its stubs. This ends the rest, after the calls that return
		// soon.
		stop := context.AfterFunc(caller.life, func() {
			p.forgetCaller()
			late := time.AfterFunc(restTime, cancel)
			context.AfterFunc(ctx, func() { late.Stop() })
		})
		r.serveKept(ctx, unkept)
		stop()
		cancel()
		r.in.countRequest(1)
		r.finish()
	}()
}

// serveKept runs the callbacks of an entrypoint until unkept is closed. After an error, finish ends
// the request.
func (r *request) serveKept(ctx context.Context, unkept <-chan struct{}) {
	c, w := r.in.handler("linger")
	if r.lingers.Load() {
		defer r.in.abandon(w)
		if r.run(c, w) != nil {
			return
		}
	} else {
		close(w.done)
	}

	r.rest.Store(w)
	defer r.rest.Store(nil)
	_ = r.drive(ctx, unkept)
}

// forgetCaller follows the end of an entrypoint's caller, whose broken stubs keep it no longer.
func (p *party) forgetCaller() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.imports {
		if r.keeps {
			r.keeps = false
			p.kept--
		}
	}
	p.reviewKeep()
}
