package replica

import (
	"context"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// A group's history (shard.History) is stored when there is a new row in it, and before the log is
// truncated. At other times it costs no writes: the entries applied since the last stored head are
// still in the log, and are read again after a restart.

// loadHistory returns a replica's history up to the index applied, where the fence is f. If that
// cannot be read, err is the reason, and h is a new history that begins at this index.
func loadHistory(e *store.Engine, l *LogStore, applied uint64,
	f shard.Fence) (h *shard.History, err error) {
	head, ok, err := e.HistoryHead(l.g)
	if err == nil && !ok {
		// There has been no row so far, so the log still has every applied entry.
		if first, err := l.FirstIndex(); err == nil && first == bootIndex+1 &&
			applied >= bootIndex {
			head, ok = shard.NewHistory(bootIndex, shard.Fence{}, nil).Head(), true
		}
	}
	if err == nil && ok {
		if h, err = replay(l, head, applied, f); err == nil {
			return h, nil
		}
	}
	return shard.NewHistory(applied, f, nil), err
}

// replay continues a history from a stored head to applied, by reading the log.
func replay(l *LogStore, head shard.HistoryHead, applied uint64,
	f shard.Fence) (*shard.History, error) {
	first, err := l.FirstIndex()
	if err != nil {
		return nil, err
	}
	if head.Index < applied && head.Index+1 < first {
		return nil, fmt.Errorf("the history ends at %d, and the log begins at %d",
			head.Index, first)
	}
	if head.Index > applied {
		return nil, fmt.Errorf("the history goes to %d, and the state to %d", head.Index, applied)
	}
	h, fence := shard.ResumeHistory(head), head.Fence
	var c shard.Command
	for at := head.Index + 1; at <= applied; {
		entries, err := l.Entries(at, applied+1, tailBytes)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if fence, err = retrace(h, fence, &c, e); err != nil {
				return nil, err
			}
		}
		at += uint64(len(entries))
		h.Take(at-1, fence)
	}
	if fence != f {
		return nil, fmt.Errorf("after %d the fence is %s by history and log, and %s is stored",
			applied, fenceText(fence), fenceText(f))
	}
	return h, nil
}

func fenceText(f shard.Fence) string {
	s := fmt.Sprintf("token %d of replica %d on node %v (boot %v, term %d), number %d, epoch %d",
		f.Token, f.Holder.Replica, f.Holder.Node, f.Holder.Boot, f.Term, f.Seq, f.Epoch)
	if f.Released {
		s += ", released"
	}
	return s
}

// retrace applies one entry to the fence and the history, as group.Group does. The original
// wall-clock times are lost, so it records 0.
func retrace(h *shard.History, f shard.Fence, c *shard.Command,
	e *raftpb.Entry) (shard.Fence, error) {
	switch e.GetType() {
	case raftpb.EntryNormal:
		if len(e.GetData()) == 0 {
			return f, nil
		}
		if err := shard.DecodeCommand(e.GetData(), c); err != nil {
			return f, fmt.Errorf("entry %d: %w", e.GetIndex(), err)
		}
		next, verdict := f.Step(e.GetIndex(), e.GetTerm(), c)
		h.Command(e.GetIndex(), e.GetTerm(), c, e.GetData(), verdict, 0)
		return next, nil
	default:
		var cc raftpb.ConfChangeV2
		epoch, err := ring.Epoch(0), group.DecodeConfChange(e, &cc)
		if err == nil && len(cc.Changes) > 0 {
			epoch, err = group.ChangeEpoch(&cc)
		}
		if err != nil {
			return f, fmt.Errorf("entry %d: %w", e.GetIndex(), err)
		}
		if len(cc.Changes) > 0 && epoch < f.Epoch {
			return f, nil
		}
		h.Conf(e.GetIndex(), e.GetTerm(), e.GetData(), epoch, 0)
		f.Epoch = max(f.Epoch, epoch)
		return f, nil
	}
}

// historyPayload returns the part of a snapshot that follows the fence: the head of the history at
// the snapshot's index, if it is known. Only the driver's goroutine calls it.
func (m *member) historyPayload(index uint64) []byte {
	for i := range m.heads {
		if m.heads[i].Index == index {
			return shard.AppendHistoryHead(nil, &m.heads[i])
		}
	}
	return nil
}

// History returns what this node's replica of a group has recorded, up to what it has applied. Safe
// from any goroutine.
func (d *Driver) History(ctx context.Context, g ring.GroupID) (shard.ReplicaHistory, error) {
	for {
		r, whole, err := d.history(ctx, g)
		if err != nil {
			return shard.ReplicaHistory{}, err
		}
		if whole {
			r.Tenures, r.Checkpoints, err = d.cfg.Engine.HistoryRows(g, &r.Head)
			return r, err
		}
	}
}

// history stores what a group has decided, because the rows are read from storage and must reach as
// far as the head. It returns when that is done. whole is false if some tasks had to wait.
func (d *Driver) history(ctx context.Context,
	g ring.GroupID) (r shard.ReplicaHistory, whole bool, err error) {
	type answer struct {
		history shard.ReplicaHistory
		whole   bool
	}
	stored := make(chan answer, 1) // the caller may have given up
	err = d.on(ctx, func() error {
		m := d.groups[g]
		if m == nil {
			return fmt.Errorf("%v has no replica here", g)
		}
		m.flush()
		d.apply()
		h := m.g.History()
		a := answer{
			shard.ReplicaHistory{
				Node:    d.cfg.Node,
				Replica: m.self,
				Head:    h.Head(),
				Recent:  h.Recent(),
			},
			len(m.tasks) == 0,
		}
		d.disk.add(appendJob{m: m, flushed: func() { stored <- a }})
		d.disk.submit()
		return nil
	})
	if err != nil {
		return r, false, err
	}
	select {
	case a := <-stored:
		return a.history, a.whole, nil
	case <-ctx.Done():
		return r, false, context.Cause(ctx)
	}
}
