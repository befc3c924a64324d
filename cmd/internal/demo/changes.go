package demo

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// cutOff cuts an owner off the network while two of its events run, and then heals the network.
func (s *story) cutOff(ctx context.Context) error {
	step, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	n, counters, err := s.victim(step, nil)
	if err != nil {
		return err
	}
	storing, computing, err := s.twoObjects(step, n)
	if err != nil {
		return err
	}
	store := s.cl.Object(witnessClass, storing).Start(step, "Store", nil)
	compute := s.cl.Object(witnessClass, computing).Start(step, "Compute", nil)
	for _, key := range []string{storing, computing} {
		if _, err := n.await(step, witnessClass+"/"+key+": running"); err != nil {
			return err
		}
	}
	_, before, err := s.owner(step, witnessClass, storing, nil)
	if err != nil {
		return err
	}
	w := new(watch)
	if err = n.send(step, "cut"); err == nil {
		w = s.load.watch(counters) // only now: before the cut, the old owner itself may answer
		err = s.load.await(step, w)
	}
	// Ask for one object only: the server queries every replica, and waits for the silent one.
	if err == nil {
		_, _, err = s.owner(step, "Counter", counterKey(counters[0]), n)
	}
	if err := s.out.check(3,
		fmt.Sprintf("node %d is cut off: the majority serves its objects", n.Number), err,
		"%d objects; the first answered again after %v, the last after %v", len(counters),
		ms(w.first), ms(w.all)); err != nil {
		return err
	}
	if err := s.stale(step, n, storing, computing, before); err != nil {
		return err
	}
	if err := s.withheld(step, store, compute); err != nil {
		return err
	}
	began := time.Now()
	step, cancel = context.WithTimeout(ctx, stepTime)
	defer cancel()
	if err = n.send(step, "heal"); err == nil {
		err = s.whole(step, 3)
	}
	if err == nil {
		err = s.through(step, n, storing)
	}
	return s.out.check(4, fmt.Sprintf("healed: all see three nodes, and node %d follows", n.Number),
		err, "%v", ms(time.Since(began)))
}

// twoObjects returns the keys of two objects that a node owns. They may be on the same shard.
func (s *story) twoObjects(ctx context.Context, n *member) (a, b string, err error) {
	for i := range 200 {
		key := fmt.Sprintf("held-%d", i)
		owner, _, err := s.owner(ctx, witnessClass, key, nil)
		switch {
		case err != nil:
			return "", "", err
		case owner != n:
		case a == "":
			a = key
		default:
			return a, key, nil
		}
	}
	return "", "", fmt.Errorf("node %d owns none of 200 objects", n.Number)
}

// stale shows that the new owner works, and what happens to the two events that still run on the
// old one.
func (s *story) stale(ctx context.Context, n *member, storing, computing string,
	before uint64) error {
	sum, err := actor.Call[int64](ctx, s.cl.Object(witnessClass, storing), "Touch", nil)
	var now *member
	var token uint64
	if err == nil {
		now, token, err = s.owner(ctx, witnessClass, storing, n)
	}
	if err == nil && (sum != 1 || token <= before) {
		err = fmt.Errorf("the new owner holds token %d after %d and counts %d", token, before, sum)
	}
	if err != nil {
		return s.out.check(3, "a new owner writes to the object", err, "")
	}
	if err := s.out.check(3, "a new owner writes to the object", nil, "node %d, token %d after %d",
		now.Number, token, before); err != nil {
		return err
	}
	var text string
	if err = n.send(ctx, "go"); err == nil {
		text, err = n.await(ctx, witnessClass+"/"+storing+": then ")
	}
	if err == nil && !strings.Contains(text, hosting.MovedText) {
		err = fmt.Errorf("the old owner's event ended with an unexpected result: %s", text)
	}
	if err := s.out.check(3, "the old owner's event touches storage and is refused", err,
		"as node %d shows it: %s", n.Number, text); err != nil {
		return err
	}
	text, err = n.await(ctx, witnessClass+"/"+computing+": computed ")
	if err == nil && text != "499999500000" {
		err = fmt.Errorf("it computed %s", text)
	}
	return s.out.check(3, "an event that touches no storage runs to its end", err,
		"as node %d shows it: computed %s", n.Number, text)
}

// withheld checks that the callers of the two events got an error and not the answer.
func (s *story) withheld(ctx context.Context, store, compute *actor.Pending) error {
	var seen []string
	for i, p := range []*actor.Pending{store, compute} {
		name := [...]string{"Store", "Compute"}[i]
		var n int64
		err := p.Wait(ctx, &n)
		e, ok := errors.AsType[*actor.Error](err)
		switch {
		case err == nil:
			return s.out.check(3, "no answer of the old owner reaches a caller",
				fmt.Errorf("%s's caller was told %d", name, n), "")
		case !ok || e.Outcome != actor.MayHaveRun:
			return s.out.check(3, "no answer of the old owner reaches a caller",
				fmt.Errorf("%s's caller got an error that does not say it may have run: %w",
					name, err), "")
		}
		seen = append(seen, err.Error())
	}
	return s.out.check(3, "no answer of the old owner reaches a caller", nil,
		"both callers are told that the call may have run; the second error: %s", seen[1])
}

// through calls an object through one node only. The object was touched once before.
func (s *story) through(ctx context.Context, n *member, key string) error {
	cl, err := s.Dial(ctx, []string{n.Listen})
	if err != nil {
		return err
	}
	defer cl.Close()
	sum, err := actor.Call[int64](ctx, cl.Object(witnessClass, key), "Touch", nil)
	if err == nil && sum != 2 {
		err = fmt.Errorf("%s/%s counts %d, want 2", witnessClass, key, sum)
	}
	return err
}

// joined adds the fourth node.
func (s *story) joined(ctx context.Context) error {
	n := s.nodes[3]
	s.load.window()
	began := time.Now()
	err := s.start(n)
	owned := 0
	if err == nil {
		if err = s.whole(ctx, 4); err == nil {
			owned, err = s.share(ctx, n)
		}
	}
	if err == nil {
		err = s.noFailure()
	}
	_, longest, _ := s.load.window()
	return s.out.check(5, "a fourth node joins and takes its share; no call fails", err,
		"it owns %d of %d shards after %v; longest wait of a caller %v", owned, ring.DefaultShards,
		ms(time.Since(began)), ms(longest))
}

func (s *story) noFailure() error {
	s.load.mu.Lock()
	defer s.load.mu.Unlock()
	if s.load.failed > 0 {
		return fmt.Errorf("%d calls failed, the last one: %w", s.load.failed, s.load.lastErr)
	}
	return nil
}

// share waits until a node owns half of an equal share, or all that placement gives it if that is
// less. Placement is only roughly even.
func (s *story) share(ctx context.Context, n *member) (int, error) {
	for {
		st, err := s.status(ctx)
		if err != nil {
			return 0, err
		}
		owned := 0
		for _, m := range st.Nodes {
			if m.Addr == n.Listen {
				owned = m.Owned
			}
		}
		placed, err := s.placed(ctx, n)
		if err == nil && owned > 0 && owned >= min(st.Shards/len(st.Nodes)/2, placed) {
			return owned, nil
		}
		if err := sleep.For(ctx, readyPause); err != nil {
			return owned, fmt.Errorf("node %d owns %d of %d shards; %d moves are in progress: %w",
				n.Number, owned, st.Shards, len(st.Moves), err)
		}
	}
}

// placed returns for how many shards placement prefers a node. It returns 0 if the node is not a
// member.
func (s *story) placed(ctx context.Context, n *member) (placed int, err error) {
	r, err := ops.At(s.cl, s.reachable(nil)...).Ring(ctx)
	if err != nil {
		return 0, err
	}
	return admin.Placed(r.Encode(), n.Listen)
}

func (s *story) status(ctx context.Context) (ops.Status, error) {
	status, err := ops.At(s.cl, s.reachable(nil)...).Status(ctx)
	if err != nil {
		return ops.Status{}, err
	}
	return *status, nil
}

// left makes the second node leave the cluster.
func (s *story) left(ctx context.Context) error {
	n := s.nodes[1]
	s.load.window()
	began := time.Now()
	err := ops.At(s.cl, s.reachable(n)...).Leave(ctx, n.id)
	if err == nil {
		err = n.Wait(ctx)
	}
	if err == nil {
		err = s.gone(ctx, n)
	}
	if err == nil {
		err = s.noFailure()
	}
	_, longest, _ := s.load.window()
	return s.out.check(6, fmt.Sprintf("node %d leaves; no call fails", n.Number), err,
		"gone after %v; longest wait of a caller %v", ms(time.Since(began)), ms(longest))
}

// gone waits until the cluster no longer knows a node and serves every shard.
func (s *story) gone(ctx context.Context, n *member) error {
	for {
		st, err := s.status(ctx)
		if err != nil {
			return err
		}
		there := false
		for _, m := range st.Nodes {
			there = there || m.ID == n.id
		}
		if !there && st.Unowned == 0 {
			return nil
		}
		if err := sleep.For(ctx, readyPause); err != nil {
			return fmt.Errorf("the cluster still knows node %d, or %d shards have no owner: %w",
				n.Number, st.Unowned, err)
		}
	}
}
