package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/audit"
	"github.com/ringfence/ringfence/store/shard"
)

// Inspection describes one replica in a data directory, read without a driver.
type Inspection struct {
	shard.ReplicaHistory
	Applied    uint64
	First      uint64   // first index of the log
	Violations []string // what is wrong in this replica, without comparison with others
	Notes      []string // what could not be checked
	Retraced   uint64   // number of log entries replayed and compared

	fence shard.Fence // after the entry Applied
	e     *store.Engine
	g     ring.GroupID
	l     *LogStore
}

// Inspect reads a replica's history. It also replays the remaining log, to check that it leads to
// the stored history and state. exists is false if there is no replica of the group here. An error
// means that the replica cannot be read.
func Inspect(e *store.Engine, g ring.GroupID) (i *Inspection, exists bool, err error) {
	l, exists, err := OpenLog(e, g)
	if err != nil || !exists {
		return nil, exists, err
	}
	applied, fence, err := NewStateStore(e, g).Load()
	if err != nil {
		return nil, true, err
	}
	first, err := l.FirstIndex()
	if err != nil {
		return nil, true, err
	}
	i = &Inspection{Applied: applied, First: first, fence: fence, e: e, g: g, l: l}
	i.Node, i.Replica = e.Identity().Node, l.Replica()
	if l.Regressed() {
		i.Notes = append(i.Notes, fmt.Sprintf("%v: %v", g, l.Regression()))
	}
	stored, ok, err := e.HistoryHead(g)
	if err != nil {
		return nil, true, err
	}
	h, err := loadHistory(e, l, applied, fence)
	switch {
	case err != nil:
		i.Violations = append(i.Violations,
			fmt.Sprintf("%v: node %v: history, log and state are inconsistent: %v", g, i.Node, err))
	case !ok && first > bootIndex+1: // the history is always stored before the log is truncated
		i.Violations = append(i.Violations,
			fmt.Sprintf("%v: node %v: its history is missing", g, i.Node))
	}
	i.Head, i.Recent = h.Head(), h.Recent()
	rows := stored
	if !ok || err != nil {
		rows = i.Head
	}
	if i.Tenures, i.Checkpoints, err = e.HistoryRows(g, &rows); err != nil {
		return nil, true, err
	}
	i.catchUp(h)
	return i, true, i.retrace()
}

// catchUp adds the rows that come from the log and were not stored yet.
func (i *Inspection) catchUp(h *shard.History) {
	c := h.Flush()
	for _, t := range c.Tenures {
		if n := len(i.Tenures); n == 0 || i.Tenures[n-1].Number < t.Number {
			i.Tenures = append(i.Tenures, t)
		}
	}
	for _, p := range c.Checkpoints {
		if n := len(i.Checkpoints); n == 0 || i.Checkpoints[n-1].Number < p.Number {
			i.Checkpoints = append(i.Checkpoints, p)
		}
	}
}

// retrace replays the log, beginning with the oldest acquire that log and history both have, and
// compares the result with the history.
func (i *Inspection) retrace() error {
	all := append(slices.Clip(i.Tenures), i.Head.Tenure)
	k := slices.IndexFunc(all,
		func(t shard.Tenure) bool { return t.At.Index != 0 && uint64(t.Token) >= i.First })
	if k < 0 {
		return nil
	}
	t := all[k]
	begun := shard.Tenure{
		Number: t.Number,
		Token:  t.Token,
		Prev:   t.Prev,
		Term:   t.Term,
		Epoch:  t.Epoch,
		Holder: t.Holder,
		At:     t.At,
		When:   t.When,
	}
	head := shard.HistoryHead{
		Index:  uint64(t.Token),
		Since:  i.Head.Since,
		Origin: i.Head.Origin,
		Now:    t.At,
		Tenure: begun,
		Ended:  t.Number - 1,
		Fence:  shard.Fence{Token: t.Token, Epoch: t.Epoch, Term: t.Term, Holder: t.Holder},
	}
	h, err := replay(i.l, head, i.Applied, i.fence)
	if err != nil {
		i.Violations = append(i.Violations, fmt.Sprintf("%v: node %v: replaying the log from "+
			"token %d does not lead to the state: %v", i.g, i.Node, t.Token, err))
		return nil
	}
	again := h.Head()
	i.Retraced = i.Applied - uint64(t.Token)
	a, b := again.Tenure, i.Head.Tenure
	a.When, b.When = 0, 0
	if again.Now != i.Head.Now || a != b {
		i.Violations = append(i.Violations, fmt.Sprintf("%v: node %v: entries %d to %d of its "+
			"log give fingerprint %016x/%016x at %d under token %d, number %d; "+
			"its history says %016x/%016x at %d, token %d, number %d", i.g, i.Node, t.Token,
			i.Applied, again.Now.Chain, again.Now.Hash, again.Now.Index, a.Token, a.Seq,
			i.Head.Now.Chain, i.Head.Now.Hash, i.Head.Now.Index, b.Token, b.Seq))
	}
	return nil
}

// State returns the stored state and the log in the form in which package audit compares copies.
func (i *Inspection) State() audit.State {
	return audit.State{
		Node:    i.Node,
		First:   i.First,
		Applied: i.Applied,
		Fence:   i.fence,
		Scan: func(yield func(key, value []byte) bool) error {
			return i.e.StateReader(i.g).Scan(nil, nil, false, yield)
		},
		Writes: i.writes,
	}
}

// writes yields the writes that took effect after an index, where the fence was f.
func (i *Inspection) writes(after uint64, f shard.Fence, yield func([]shard.Write)) error {
	var c shard.Command
	for at := after + 1; at <= i.Applied; {
		entries, err := i.l.Entries(at, i.Applied+1, tailBytes)
		if err != nil {
			return err
		}
		for _, e := range entries {
			before := f
			if f, err = retrace(nil, f, &c, e); err != nil {
				return err
			}
			if e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 &&
				c.Kind == shard.KindBatch && f != before {
				yield(c.Writes)
			}
		}
		at += uint64(len(entries))
	}
	return nil
}
