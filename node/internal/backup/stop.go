package backup

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// phase is how far a member has come in an orderly stop.
type phase uint8

const (
	serving  phase = iota + 1
	stopping       // it may still need a restore point
	finished
)

const (
	// The last restore point gets the rest of the drain time, within these bounds. The upper
	// one is what a dead bucket costs.
	minLastTime, maxLastTime = 2 * time.Second, 10 * time.Second
	// signalSpread is how far apart the signals may arrive that stop a whole cluster.
	signalSpread = time.Second
	phaseTime    = 2 * time.Second // a member that takes longer to answer counts as down
	phaseEvery   = 20 * time.Millisecond
)

// phases has the members that answer.
type phases map[ring.NodeID]phase

func (ps phases) count(p phase) (n int) {
	for _, x := range ps {
		if x == p {
			n++
		}
	}
	return n
}

// haveMajorities reports whether the members in the given phases are a majority of every group.
func (ps phases) haveMajorities(r *ring.Ring, in ...phase) bool {
	for g := range ring.GroupID(r.Shards() + 1) {
		a, _ := r.Group(g)
		n := 0
		for _, rep := range a.Replicas {
			if slices.Contains(in, ps[rep.Node]) {
				n++
			}
		}
		if 2*n <= len(a.Replicas) {
			return false
		}
	}
	return true
}

// BeginStop announces an orderly stop. Call finish when the node acknowledges no more writes, but
// its groups and its port still run.
//
// If the other members can go on without this one, their writer copies its writes, and finish
// returns at once. Otherwise it takes a last restore point, and then waits for all members that
// are stopping too: theirs needs this node's shards and votes.
func (b *Service) BeginStop(drain time.Duration) (finish func(context.Context)) {
	end := time.Now().Add(drain)
	b.setPhase(stopping)
	return func(ctx context.Context) {
		defer b.setPhase(finished)
		b.mu.Lock()
		c := b.cluster
		b.mu.Unlock()
		if r := b.cfg.Ring(); b.cfg.Bucket != nil && c != nil && r != nil {
			ctx, cancel := context.WithTimeout(ctx, max(time.Until(end), minLastTime))
			defer cancel()
			b.finishStop(ctx, c.Peers, r)
		}
	}
}

func (b *Service) finishStop(ctx context.Context, p Peers, r *ring.Ring) {
	ps := phases{}
	for _, m := range r.Members() {
		ps[m.ID] = serving
	}
	members := len(ps)
	if ps = b.askPhases(ctx, p, r, ps); ps.haveMajorities(r, serving) {
		return
	}
	if !ps.haveMajorities(r, serving, stopping, finished) {
		b.warnOfLastWrites(errors.New("too few members are running"))
		return
	}
	waitWhile := func(is func() bool) {
		for is() && sleep.For(ctx, phaseEvery) == nil {
			ps = b.askPhases(ctx, p, r, ps)
		}
	}
	// A member whose signal is late acknowledges writes for as long as this node votes.
	began := time.Now()
	if ps.count(serving) < members-1 {
		waitWhile(func() bool { return ps.count(serving) > 0 && time.Since(began) < signalSpread })
	}
	last, cancel := context.WithTimeout(ctx, maxLastTime)
	defer cancel()
	if name, err := b.Now(last); err != nil {
		b.warnOfLastWrites(err)
	} else {
		b.cfg.Logger.Info("the backup has this node's last writes", "bookmark", name)
	}
	b.setPhase(finished)
	ps = b.askPhases(ctx, p, r, ps)
	waitWhile(func() bool { return ps.count(stopping) > 0 })
}

func (b *Service) warnOfLastWrites(err error) {
	b.cfg.Logger.Warn("cannot take a last restore point", "error", err, "newest", b.Status().Newest,
		"effect", "the backup lacks any later writes until the cluster runs again")
}

// askPhases asks those members again that have answered before. It waits for no more answers once
// those that serve are enough for the cluster.
func (b *Service) askPhases(ctx context.Context, p Peers, r *ring.Ring, before phases) phases {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithTimeout(ctx, phaseTime)
	defer cancel()
	answers := make(chan answer[phase], len(before))
	for id := range before {
		wg.Go(func() {
			a, err := ask[phase](ctx, b, p, id, requestStop, struct{}{})
			answers <- answer[phase]{from: id, body: a, err: err}
		})
	}
	ps := phases{}
	for range len(before) {
		if a := <-answers; a.err == nil {
			ps[a.from] = a.body
			if ps.haveMajorities(r, serving) {
				break
			}
		}
	}
	return ps
}

func (b *Service) setPhase(p phase) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.phase = p
}

func (b *Service) answerStop(context.Context, Groups, struct{}) (phase, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.phase, nil
}
