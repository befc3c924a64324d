package verify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/internal/peers"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/audit"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/shard"
)

// Data compares the histories, logs and states in data directories.
func Data(ctx context.Context, dirs []string, log *slog.Logger,
	progress ops.Progress) (*ops.Verification, error) {
	v := &verifier{progress: progress, rings: map[string][]control.Adopted{}}
	s := &dataAudit{v: v, engines: map[ring.NodeID]*store.Engine{}}
	defer s.close()
	for _, dir := range dirs {
		if err := s.open(dir, log); err != nil {
			return nil, err
		}
	}
	if err := s.checkFiles(ctx); err != nil {
		return nil, err
	}
	if err := s.newestRing(); err != nil {
		return nil, err
	}
	groups, err := s.groups()
	if err != nil {
		return nil, err
	}
	for i, g := range groups {
		v.step(i, len(groups), g.String())
		if err := s.verify(ctx, g, func(keys uint64) {
			v.step(i, len(groups), fmt.Sprintf("%v, %d keys", g, keys))
		}); err != nil {
			return nil, err
		}
	}
	v.step(len(groups), len(groups), "done")
	return v.finish(), nil
}

// dataAudit compares a set of data directories.
type dataAudit struct {
	v       *verifier
	order   []*store.Engine
	engines map[ring.NodeID]*store.Engine
	ring    *ring.Ring // the newest, nil if there is none
}

func (s *dataAudit) close() {
	for _, e := range s.order {
		_ = e.Close() // open for reading: there is nothing to lose
	}
}

func (s *dataAudit) open(dir string, log *slog.Logger) error {
	e, err := store.OpenReadOnly(dir, store.Options{Logger: log})
	if err != nil {
		return err
	}
	s.order = append(s.order, e)
	id := e.Identity()
	if other := s.engines[id.Node]; other != nil {
		return fmt.Errorf(
			"data directories %s and %s both belong to node %v: one is a copy; verify one of them",
			other.Dir(), dir, id.Node)
	}
	if first := s.order[0].Identity(); id.Cluster != first.Cluster {
		return fmt.Errorf("data directory %s belongs to cluster %v, and %s to cluster %v: "+
			"verify one cluster at a time", dir, id.Cluster, s.order[0].Dir(), first.Cluster)
	}
	s.engines[id.Node] = e
	s.v.Cluster = id.Cluster.String()
	s.v.Nodes = append(s.v.Nodes, ops.VerifiedNode{ID: id.Node.String(), From: dir})
	return nil
}

// checkFiles finds the damage that no comparison would: there may be no other copy to compare with.
func (s *dataAudit) checkFiles(ctx context.Context) error {
	for i, e := range s.order {
		s.v.step(i, len(s.order), "the files of "+e.Dir())
		err := e.CheckFiles(ctx)
		if cause := store.Damage(err); cause != nil {
			s.v.bad(fmt.Sprintf("data directory %s is damaged: %v", e.Dir(), cause))
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (s *dataAudit) newestRing() error {
	for _, e := range s.order {
		node := e.Identity().Node.String()
		b, ok, err := e.Record(control.RecordRing)
		if err != nil {
			return err
		}
		if ok {
			r, err := ring.Decode(b)
			if err != nil {
				s.v.bad(fmt.Sprintf("rings: node %s: cannot read the newest ring: %v", node, err))
				continue
			}
			if s.ring == nil || r.Epoch() > s.ring.Epoch() {
				s.ring = r
			}
		}
		if b, ok, err = e.Record(control.RecordRings); err == nil && ok {
			var seen []control.Adopted
			if seen, err = control.DecodeRings(b); err == nil {
				s.v.rings[node] = seen
			}
		}
		if err != nil {
			s.v.bad(fmt.Sprintf("rings: node %s: cannot read its history of rings: %v", node, err))
		}
		if b, ok, err = e.Record(peers.RecordRefused); err == nil && ok {
			var wrong []peers.Wrong
			wrong, err = peers.DecodeWrong(b)
			for _, w := range wrong {
				s.v.wrong(w.From.String(), node, w.Refused)
			}
		}
		if err != nil {
			s.v.skip("which nodes sent wrong messages to node %s: %v", node, err)
		}
	}
	if s.ring == nil {
		s.v.skip("how many replicas there are: no directory has a ring")
		return nil
	}
	for _, m := range s.ring.Members() {
		if s.engines[m.ID] == nil {
			s.v.skip("node %v at %s: its directory was not given", m.ID, m.Addr)
		}
	}
	return nil
}

// groups returns the groups that have a replica in any of the directories, or in the newest ring.
func (s *dataAudit) groups() (out []ring.GroupID, err error) {
	for _, e := range s.order {
		recs, err := e.Replicas()
		if err != nil {
			return nil, err
		}
		for _, r := range recs {
			if r.Replica != 0 {
				out = append(out, r.Group)
			}
		}
	}
	if s.ring != nil {
		for g := range ring.GroupID(s.ring.Shards() + 1) {
			out = append(out, g)
		}
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

func (s *dataAudit) verify(ctx context.Context, g ring.GroupID, said func(keys uint64)) error {
	var copies []audit.State
	var all []shard.ReplicaHistory
	more := ops.VerifiedGroup{}
	bad := func(text ...string) {
		s.v.bad(text...)
		more.Violations += len(text)
	}
	for _, e := range s.order {
		if err := ctx.Err(); err != nil {
			return context.Cause(ctx)
		}
		i, ok, err := replica.Inspect(e, g)
		if err != nil {
			bad(fmt.Sprintf("%v: node %v: cannot read its replica: %v", g, e.Identity().Node, err))
			continue
		}
		if !ok {
			continue
		}
		bad(i.Violations...)
		s.v.Unchecked = append(s.v.Unchecked, i.Notes...)
		if s.ring != nil {
			if a, _ := s.ring.Group(g); !slices.ContainsFunc(a.Replicas,
				func(r ring.Replica) bool { return r.ID == i.Replica }) {
				s.v.departed++
				continue
			}
		}
		more.Retraced += i.Retraced
		copies, all = append(copies, i.State()), append(all, i.ReplicaHistory)
	}
	d, err := audit.States(g, copies, func(keys, _ uint64) error {
		said(keys)
		return context.Cause(ctx)
	})
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, store.ErrClosed):
		return err
	case err != nil:
		bad(fmt.Sprintf("cannot compare the states: %v", err))
	}
	bad(d.Violations...)
	s.v.Unchecked = append(s.v.Unchecked, d.Notes...)
	more.Keys, more.Bytes = d.Keys, d.Bytes
	expected := len(all)
	if s.ring != nil {
		a, _ := s.ring.Group(g)
		expected = len(a.Replicas)
	}
	s.v.add(audit.Histories(g, all), expected, more)
	return nil
}
