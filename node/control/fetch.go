package control

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/hedge"
	"github.com/ringfence/ringfence/transport"
)

// fetchTime is the timeout for fetching a newer ring from any node that has it.
const fetchTime = 3 * time.Second

// newerRing asks members for a ring newer than epoch. It returns nil if none has one, and how many
// have a ring at all.
func newerRing(
	ctx context.Context,
	members []ring.Member,
	epoch ring.Epoch,
	ask func(context.Context, ring.Member) *ring.Ring,
) (newer *ring.Ring, have int) {
	ctx, cancel := context.WithTimeout(ctx, fetchTime)
	defer cancel()
	for r := range hedge.Answers(ctx, members, ask) {
		if r == nil {
			continue
		}
		have++
		if r.Epoch() > epoch {
			return r, have
		}
	}
	return nil, have
}

// Fetch adopts a newer ring, if there is one.
//
// It asks the voters of the system shard, because no other node knows which ring is committed.
// Unless a majority of the known voters answers, this node's ring may be long out of date. Then it
// asks all others who the voters are now. The node that runs the sequencer does not fetch: no other
// node can have a newer ring.
func (c *Control) Fetch(ctx context.Context) (found bool, err error) {
	if c.sequencer.runs() {
		return false, nil
	}
	var epoch ring.Epoch
	known := c.known()
	voters := c.systemVoters(known)
	if r := c.cfg.Newest.Load(); r != nil {
		epoch = r.Epoch()
		// The ring itself may be wrong. So the node that answered as the sequencer comes first,
		// whether the ring has it or not.
		voters = nil
		for _, id := range c.leader.candidates() {
			voters = append(voters, ring.Member{ID: id})
		}
	}
	r, have := newerRing(ctx, voters, epoch, c.ringOf)
	if r == nil && have <= len(voters)/2 && known != nil {
		others := slices.DeleteFunc(slices.Clone(known.Members()), func(m ring.Member) bool {
			return m.ID == c.cfg.Self.ID ||
				slices.ContainsFunc(voters, func(v ring.Member) bool { return v.ID == m.ID })
		})
		others = append(c.unlistedMembers(known), others...)
		if hint, _ := newerRing(ctx, others, epoch, c.ringOf); hint != nil {
			r, _ = newerRing(ctx, c.systemVoters(hint), epoch, c.ringOf)
		}
	}
	if r == nil {
		return false, nil
	}
	return true, c.adopt(ctx, r)
}

// unlistedMembers returns the visible members that r lacks. After a long absence of this node, no
// others may be left.
func (c *Control) unlistedMembers(r *ring.Ring) []ring.Member {
	if c.cfg.Visible == nil {
		return nil
	}
	return slices.DeleteFunc(c.cfg.Visible(), func(m ring.Member) bool {
		_, isListed := r.Member(m.ID)
		return isListed
	})
}

// known returns the newest ring, or else the cluster's first ring. It returns nil on a node that
// joined later, until that node has adopted the ring that it stored on joining.
func (c *Control) known() *ring.Ring {
	if r := c.cfg.Newest.Load(); r != nil {
		return r
	}
	return c.cfg.First
}

// systemVoters returns the voters of the system shard in r, except this node.
func (c *Control) systemVoters(r *ring.Ring) (out []ring.Member) {
	if r == nil {
		return nil
	}
	a, _ := r.Group(ring.SystemGroup)
	for _, rep := range a.Voters() {
		if m, ok := r.Member(rep.Node); ok && m.ID != c.cfg.Self.ID {
			out = append(out, m)
		}
	}
	return out
}

// ringOf fetches another node's ring. It returns nil if the node has none or is unreachable, or if
// the ring is invalid or has dropped this node.
func (c *Control) ringOf(ctx context.Context, m ring.Member) *ring.Ring {
	b, err := c.askMember(ctx, m, requestRing, nil)
	if err != nil {
		c.log.Debug("cannot fetch the ring from a member", "from", m.ID, "error", err)
		return nil
	}
	r, err := ring.Decode(b)
	if err != nil {
		c.cfg.Refuse(m.ID, fmt.Sprintf("an unreadable ring: %v", err))
		return nil
	}
	known := c.known()
	if why := known.WhyImplausible(r); why != "" {
		c.cfg.Refuse(m.ID, "an invalid ring: "+why)
		return nil
	}
	// A member that lags may have a ring from before this node joined. That is no fault of either.
	if _, ok := r.Member(c.cfg.Self.ID); !ok && r.Epoch() >= known.Epoch() {
		c.checkRemoved(ctx, m, known)
		return nil
	}
	return r
}

// checkRemoved asks the sequencer, through a member whose ring lacks this node, whether this node
// has been removed. The ring alone does not count: a single wrong one would end all nodes that
// believe it.
func (c *Control) checkRemoved(ctx context.Context, m ring.Member, known *ring.Ring) {
	body, err := c.reporter.report(ctx, known)
	if err == nil {
		_, err = c.askMember(ctx, m, requestReport, body)
	}
	switch {
	case transport.CodeOf(err) == transport.CodeNoMember:
		c.reporter.removed()
	case err == nil:
		c.cfg.Refuse(m.ID, "a ring that omits this node, although it is a member")
	}
}

// askMember asks a node that the present ring may not have.
func (c *Control) askMember(ctx context.Context, m ring.Member, name string,
	body []byte) ([]byte, error) {
	if c.cfg.Peers.Address(m.ID) == "" {
		return c.cfg.Peers.AskAt(ctx, m.Addr, m.ID, name, body)
	}
	return c.cfg.Peers.Ask(ctx, m.ID, name, body)
}
