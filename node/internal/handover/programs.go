package handover

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

const (
	askTime    = time.Second     // timeout of a request for a node's build
	callerTime = 5 * time.Second // how long callers wait for a node that can run their calls
	callerRest = 2 * time.Second // before a shard goes to another program again because of a call

	// programTime is how long a node's build is cached. It must be shorter than a restart.
	// Otherwise the cache would still hold the old build, and the first calls of a new method would
	// fail.
	programTime = 200 * time.Millisecond
)

// askFunc asks another node.
type askFunc func(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error)

// programs caches the builds of other nodes.
type programs struct {
	ask askFunc

	mu    sync.Mutex
	known map[ring.NodeID]*program
}

type program struct {
	turn  chan struct{} // holds a value while a goroutine uses the fields below
	build *build.Build  // nil if the node does not say
	until time.Time     // when the cached build expires
}

func (p *programs) program(id ring.NodeID) *program {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.known[id]
	if k == nil {
		k = &program{turn: make(chan struct{}, 1)}
		p.known[id] = k
	}
	return k
}

// of returns the build of a node, nil if the node does not say. Concurrent callers share one
// request.
func (p *programs) of(ctx context.Context, id ring.NodeID) *build.Build {
	k := p.program(id)
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-ctx.Done():
		return nil
	}
	began := time.Now()
	if began.Before(k.until) {
		return k.build
	}
	// The result is cached for other callers, so cancelling ctx must not fail the request.
	asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTime)
	defer cancel()
	var b build.Build
	raw, err := p.ask(asking, id, build.Request, nil)
	k.build = nil
	if err == nil && transport.DecodeBody(raw, &b) == nil {
		k.build = &b
	}
	// Callers must not spend most of their time waiting for a node that is silent.
	k.until = time.Now().Add(max(programTime, 3*time.Since(began)))
	return k.build
}

// mayTake reports whether the program of a node suits a shard of this node: see package build.
func (h *Handover) mayTake(ctx context.Context, s ring.ShardID, to ring.NodeID) bool {
	return build.MayTake(h.cfg.Build, h.programs.of(ctx, to), h.cfg.Host.StateVersions(s))
}

// tooOld reports whether this node's program cannot run all objects of a shard.
func (h *Handover) tooOld(s ring.ShardID) bool {
	return !h.cfg.Build.Reads(h.cfg.Host.StateVersions(s))
}

// GiveToRunner hands a shard to a replica whose program can run a method that this node's cannot.
// It reports whether the shard has gone, so that the caller finds another owner.
//
// Two programs may each have a method that the other lacks. Callers of both make the shard go back
// and forth. So that it is served in between, a node gives it away at most once per callerRest, and
// callers wait for that.
func (h *Handover) GiveToRunner(ctx context.Context, s ring.ShardID, class, method string) bool {
	ctx, cancel := context.WithTimeout(ctx, callerTime)
	defer cancel()
	canRun := func(to ring.NodeID) bool {
		return h.programs.of(ctx, to).CanRun(class, method, h.cfg.Host.StateVersions(s))
	}
	runner := func() (to ring.NodeID, hope bool) {
		to = h.successor(ctx, s.Group(), canRun)
		return to, to != 0 || h.anyVoter(s, canRun)
	}
	for h.owns(s.Group()) && ctx.Err() == nil {
		if h.Moving(s) {
			time.Sleep(5 * time.Millisecond)
			continue
		}
		if _, hope := runner(); !hope {
			return false
		}
		if rest := h.restOf(s); rest > 0 {
			sleep.For(ctx, rest)
			continue
		}
		err := h.move(ctx, s, h.newMove(), runner)
		switch {
		case err == nil:
			h.gave(s)
		case errors.Is(err, errKept):
			return false
		case !errors.Is(err, errMoving): // a node that has just started may need another try
			h.log.Info("a call needs a different program, but its shard has not moved to a node "+
				"with it yet", "shard", s, "class", class, "method", method, "error", err)
		}
	}
	return !h.owns(s.Group())
}

// anyVoter reports whether ok is true for another voter of a shard. It may have just started, and
// not be able to lead yet.
func (h *Handover) anyVoter(s ring.ShardID, ok func(ring.NodeID) bool) bool {
	return slices.ContainsFunc(h.cfg.Ring().Shard(s).Voters(), func(r ring.Replica) bool {
		return r.Node != h.cfg.Node && ok(r.Node)
	})
}

// gave notes that a shard has gone because of a call.
func (h *Handover) gave(s ring.ShardID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.given[s] = h.now()
}

// restOf returns how long a shard stays before it may go because of a call again.
func (h *Handover) restOf(s ring.ShardID) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	last, ok := h.given[s]
	if !ok {
		return 0
	}
	return last + callerRest - h.now()
}
