package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// A new member passes /readyz only when the cluster can lose its next machine. A platform that
// replaces machines knows nothing else, and a new member has no voters that could be behind. Without
// the rule, the platform would delete a second disk while the first still has its votes.
//
// A member that has been ready once never waits for other members again. Otherwise one dead node
// would keep every restarted one out of service.

// maxRedundancyPoll bounds the pause between two rounds of requests to all members.
const maxRedundancyPoll = 2 * time.Second

var errNotAsked = errors.New("the other members to answer")

// newMemberWait returns what this node waits for as a new member, or nil.
//
// Killing a new node while it waits for a deleted member costs no majority, but the next new node
// then waits for both the deleted member and the killed one.
func (a *Admin) newMemberWait() error {
	if what := a.catchUp.awaited.Load(); what != nil {
		return fmt.Errorf("this new node serves, but no other may go yet: waiting for %w",
			cmp.Or(a.findUnreachable(), *what))
	}
	return nil
}

// awaitRedundancy ends the wait of a new member when it is time, unless ctx ends before.
func (a *Admin) awaitRedundancy(ctx context.Context) {
	for pause := catchUpPoll; ; {
		what := pendingChange(a.cfg.Ring(), a.cfg.View())
		if what == nil {
			// Ring and gossip take seconds to miss a deleted member, so only its answer counts.
			answers := a.askMembers(ctx)
			r := a.cfg.Ring()
			if what = pendingChange(r, a.cfg.View()); what == nil {
				what = missingRedundancy(r, answers)
			}
			pause = min(2*pause, maxRedundancyPoll)
		} else {
			pause = catchUpPoll
		}
		if what == nil {
			break
		}

		a.catchUp.awaited.Store(&what)
		if sleep.For(ctx, pause) != nil {
			return
		}
	}

	if err := a.cfg.NoteReady(); err != nil {
		a.log.Warn("cannot record that this node has been ready",
			"effect", "after a restart, /readyz waits for all members again", "error", err)
	}
	a.catchUp.awaited.Store(nil)
}

// askMembers returns the groups that each member leads. A silent member has no entry. The entry is
// nil if the member's version does not tell.
func (a *Admin) askMembers(ctx context.Context) map[ring.NodeID]*groupsLed {
	members := a.cfg.Ring().Members()
	all := make([]selfStatus, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		if m.ID == a.cfg.Node {
			all[i] = a.self(ctx)
		} else {
			wg.Go(func() { all[i] = a.askSelf(ctx, m.ID, false) })
		}
	}
	wg.Wait()

	answers := map[ring.NodeID]*groupsLed{}
	for i, m := range members {
		if all[i].State == ring.Up.String() {
			answers[m.ID] = all[i].Groups
		}
	}
	return answers
}

// pendingChange names an unfinished change of members or replicas, or returns nil. The view only
// improves the text.
func pendingChange(r *ring.Ring, view gossip.View) error {
	members := r.Members()
	changing := slices.IndexFunc(members, func(m ring.Member) bool { return m.State != ring.Up })
	if changing >= 0 {
		for _, m := range members {
			isSeen := slices.ContainsFunc(view.Members, func(v gossip.Member) bool { return v.ID == m.ID })
			if !isSeen && m.State != ring.Lost {
				return errSilent(m)
			}
		}
		m := members[changing]
		return fmt.Errorf("replicas to move: node %s is %s", m.ID, m.State)
	}

	short := listShortGroups(r)
	for g := range ring.GroupID(r.Shards() + 1) {
		placed, _ := r.Group(g)
		if len(placed.Voters()) < len(placed.Replicas) || slices.Contains(short, g) {
			return fmt.Errorf("the replicas of %s to move", g)
		}
	}
	return nil
}

// missingRedundancy names a member that is silent, or a group that tolerates fewer failures than
// the ring promises. It goes by the leaders' answers, because the ring is ahead of the groups.
func missingRedundancy(r *ring.Ring, answers map[ring.NodeID]*groupsLed) error {
	for _, m := range r.Members() {
		if _, answered := answers[m.ID]; !answered {
			return errSilent(m)
		}
	}

	isLed := map[ring.GroupID]bool{}
	allTell := true
	for _, m := range r.Members() {
		led := answers[m.ID]
		if led == nil {
			allTell = false
			continue
		}

		var promised []int
		for _, g := range led.groups() {
			placed, _ := r.Group(g)
			promised = append(promised, (len(placed.Voters())-1)/2)
			isLed[g] = true
		}
		if len(promised) > 0 && led.Spare < slices.Min(promised) {
			return fmt.Errorf("replicas to follow their leader, node %s; see `ringfence doctor`", m.ID)
		}
	}

	for g := range ring.GroupID(r.Shards() + 1) {
		if allTell && !isLed[g] {
			return fmt.Errorf("an owner of %s", g)
		}
	}
	return nil
}

func (l *groupsLed) groups() (all []ring.GroupID) {
	if l.System {
		all = append(all, ring.SystemGroup)
	}
	for _, s := range l.Shards {
		all = append(all, s.Group())
	}
	return all
}

func errSilent(m ring.Member) error {
	return fmt.Errorf("node %s to answer, or to be replaced after --replace-after; "+
		"if it is gone for good, run `ringfence remove %[1]s`", m.ID)
}
