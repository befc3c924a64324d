package group

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// decide runs the fence over committed entries. It is deterministic, so every replica reaches the
// same verdicts.
func (g *Group) decide(m *raftpb.Message) *ApplyTask {
	t := g.task()
	t.Done = m.GetResponses()[0]
	for _, e := range m.GetEntries() {
		t.Index = e.GetIndex()
		if g.lead != nil && e.GetTerm() == g.lead.term {
			g.lead.caughtUp = true
		}
		switch e.GetType() {
		case raftpb.EntryNormal:
			if len(e.GetData()) > 0 {
				g.decideCommand(t, e)
			}
		case raftpb.EntryConfChange, raftpb.EntryConfChangeV2:
			g.decideConf(t, e)
		}
		if g.failed != nil {
			// Leave the entry unapplied, so that a version that understands it resumes here.
			t.Index--
			break
		}
	}
	t.Fence, g.decided = g.fence, t.Index
	t.History = g.cfg.History.Take(t.Index, g.fence)
	return t
}

// wall returns the wall clock time in milliseconds, derived from the time last passed to the Group.
func (g *Group) wall() int64 { return g.cfg.Born + g.now.Milliseconds() }

func (g *Group) decideCommand(t *ApplyTask, e *raftpb.Entry) {
	c := &g.cmd
	defer func() { clear(c.Writes) }() // or every idle group would pin its last entry in memory
	if err := shard.DecodeCommand(e.GetData(), c); err != nil {
		g.halt(fmt.Errorf("entry %d of %s: %w; a version that knows it must run here",
			e.GetIndex(), g.cfg.Group, err))
		return
	}
	next, verdict := g.fence.Step(e.GetIndex(), e.GetTerm(), c)
	g.cfg.History.Command(e.GetIndex(), e.GetTerm(), c, e.GetData(), verdict, g.wall())
	mine := g.lead != nil && g.lead.token != 0 && c.Token == g.lead.token
	if verdict != shard.Accepted {
		if mine && c.Kind == shard.KindBatch {
			g.endToken("a batch was refused: " + verdict.String())
		}
		return
	}
	// If nothing was written under a token, the next owner still learns of the previous crash.
	// Otherwise a second election would hide the crash, and the event that caused it would run
	// again without probation.
	orphaned := g.fence.Orphaned(g.cfg.Holder) || g.stillOrphaned
	g.stillOrphaned = orphaned && c.Kind == shard.KindAcquire && c.Acquire.Holder == g.cfg.Holder
	previous := g.fence
	g.fence = next
	switch c.Kind {
	case shard.KindAcquire:
		g.releasedBy = 0
		if previous.Released {
			g.releasedBy = previous.Holder.Node
		}
		g.decideAcquire(t, e, c, orphaned)
	case shard.KindRelease:
		g.released()
	case shard.KindBatch:
		t.Writes = append(t.Writes, c.Writes...)
		if mine {
			t.token, t.pos = g.lead.token, next.Seq
		}
	}
}

// decideAcquire handles an acquire that the fence accepted. It ends any token that this replica
// held, and grants the new one if this replica proposed the acquire. For orphaned, see
// shard.Fence.Orphaned.
func (g *Group) decideAcquire(t *ApplyTask, e *raftpb.Entry, c *shard.Command, orphaned bool) {
	l := g.lead
	if l == nil {
		return
	}
	if l.token != 0 && l.state != none && l.token != shard.Token(e.GetIndex()) {
		g.endToken("superseded by a newer token")
		l = g.lead
	}
	if c.Acquire.Holder == g.cfg.Holder && c.Acquire.Term == l.term {
		l.grant(shard.Token(e.GetIndex()), c.Acquire.Epoch)
		l.orphaned = orphaned
		t.opened = l.token
	}
}

// decideConf applies a configuration change, unless a change for a newer ring was already applied:
// a leader that is unaware of the newer ring must not undo it. The epoch is part of the fence, so
// every replica makes the same decision. An empty change is Raft itself leaving a joint
// configuration.
func (g *Group) decideConf(t *ApplyTask, e *raftpb.Entry) {
	var cc raftpb.ConfChangeV2
	epoch, err := ring.Epoch(0), DecodeConfChange(e, &cc)
	if err == nil && len(cc.Changes) > 0 {
		epoch, err = ChangeEpoch(&cc)
	}
	if err != nil {
		g.halt(fmt.Errorf("entry %d of %s is not a configuration change: %w",
			e.GetIndex(), g.cfg.Group, err))
		return
	}
	if g.lead != nil {
		g.lead.confTick = 0
	}
	if len(cc.Changes) > 0 {
		if epoch < g.fence.Epoch {
			return
		}
		g.fence.Epoch = epoch
	}
	g.cfg.History.Conf(e.GetIndex(), e.GetTerm(), e.GetData(), epoch, g.wall())
	g.conf = g.rn.ApplyConfChange(&cc)
	t.Conf = g.conf
	g.requestPromises() // the lease now needs promises from the new voters
	if l := g.lead; l != nil {
		l.confIndex, l.confAsked = e.GetIndex(), l.asked
	}
}
