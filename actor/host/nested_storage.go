package host

import (
	"cmp"
	"context"
	"maps"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// The keys of a nested activation lie within the ranges of its ancestors, but each activation has
// its own overlay, and sees only its own unapplied writes. Two rules keep their views right:
//
//   - A new activation begins when its tree's batches for nested data are applied, and with an
//     empty cache. Otherwise a nested one would read what its parent has removed, and an
//     operator's deletion of a root would miss the last writes of the descendants. The root's own
//     batches need no such wait, because the first call has passed its output gate.
//   - While a tree has unapplied batches for nested data or an unfinished fold, its ranges are
//     removed as ranges, because a list of their keys would be incomplete.

// awaitTree applies the first rule to the first event of an activation.
func (r *run) awaitTree() error {
	s, b := r.s, instanceOf(r.a)
	if !s.nests.used.Load() || b.stage.Load() != isNew {
		return nil
	}

	s.mu.Lock()
	pos := s.nests.written[r.root()]
	s.mu.Unlock()
	if pos > 0 {
		r.waits()
		err := s.submitDurably(r.Object, nil, 0, func(waiter any) ([]tenure.Action, error) {
			return s.t.AwaitBatch(nil, pos, waiter), nil
		})
		r.regainCPU()
		if err != nil {
			return err
		}
	}
	if !r.isNested() {
		return nil // dropNest has emptied its cache
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if b.act.IsGone() {
		return new(*b.endError())
	}
	s.t.ForgetCache(r.a)
	b.quota.shared.Store(s.needNest(b).owner.quota.shared.Load())
	return nil
}

// hasUnappliedNested reports whether the second rule applies. Call it with the lock held.
func (b *instance) hasUnappliedNested() bool {
	if !b.s.nests.used.Load() {
		return false
	}
	_, isFolding := b.s.findFold(b.root())
	return isFolding || b.s.nests.written[b.root()] != 0
}

// noteApplied is called with the lock held.
func (all *nesting) noteApplied(pos uint64) {
	if len(all.written) > 0 {
		maps.DeleteFunc(all.written, func(_ actor.ID, last uint64) bool { return last <= pos })
	}
}

// commitNested is commitFor for a batch of b that changes nested data. A whole tree runs one
// version, so it shares the root's stamps. b must not be dropped.
func (s *ownedShard) commitNested(b *instance, out []tenure.Action, ws []shard.Write,
	small *smallRanges) ([]tenure.Action, error) {
	root := s.needNest(b).root.owner
	id := root.id()

	var stamps []shard.Write
	next := root.stamper
	if !next.Covers(nil) && s.h.opts.isUpgraded() {
		stamps, next = next.Stamp(id.Class, id.Key, root.workerVersion(), ws)
	}
	out, err := s.commit(out, stamps, s.cancelFold(b, ws), small)
	if err == nil && !s.t.IsLost() {
		root.stamper = next
		s.nests.written[id] = s.t.Submitted() + 1
		if c := b.quota.shared.Load(); c != nil {
			c.noteBatch(b, ws)
		}
	}
	return out, err
}

// DeleteNested implements seam.Nester. The removal is a batch of its own, beside the event's.
func (b *instance) DeleteNested(ctx context.Context, name string) error {
	r, err := b.enterAsIs(ctx)
	if err != nil {
		return err
	}
	id, bad := b.nestedID(name)
	if bad != nil {
		return bad
	}

	s := b.s
	s.mu.Lock()
	if s.t.Broken(&r.Event) == 0 {
		s.endNested(id, abortError(b.root(), textFacetDeleted))
	}
	s.do(nil)

	storage, records := shard.TreeRanges(id.Class, id.Key)
	ws := []shard.Write{rangeRemoval(storage), rangeRemoval(records)}
	small := b.listSmallRanges(ws)
	if small != nil && len(small.ranges) == len(ws) && len(small.keys) == 0 {
		return nil
	}

	submit := func(waiter any) ([]tenure.Action, error) {
		if s.t.Broken(&r.Event) != 0 {
			return nil, new(*b.endError())
		}
		out, err := s.commitNested(b, nil, ws, small)
		if err == nil && !s.t.IsLost() {
			out = s.t.Submit(out, &b.act, nil) // closes the gate; b never reads these keys
		}
		return append(out, tenure.Action{Kind: tenure.ActWake, Waiter: waiter}), err
	}
	err = s.submitDurably(b.id(), nil, s.h.opts.CommitTimeout, submit)
	if e, ok := err.(*actor.Error); ok && b.standing(r) == nil {
		return b.cut(e) // or the code could go on as if the data were gone
	}
	return cmp.Or(b.standing(r), err)
}

// textFacetDeleted is the text of the original.
const textFacetDeleted = "Facet was deleted."

func rangeRemoval(in shard.ObjectRange) shard.Write {
	return shard.Write{Key: in.Start, End: in.End, Delete: true}
}

// clearNested ends the descendants of b for its DeleteAll, and returns the removal of their records
// if they may have any. Their storage lies within that of b.
func (b *instance) clearNested() ([]shard.Write, error) {
	s := b.s
	s.mu.Lock()
	s.endDescendants(b, textFacetDeleted)
	unapplied := b.hasUnappliedNested()
	s.do(nil)

	_, records := shard.NestedRanges(b.id().Class, b.id().Key)
	if !unapplied {
		if found, err := b.listSubmitted(records.Start, 0, 1); err != nil || len(found) == 0 {
			return nil, err
		}
	}
	return []shard.Write{rangeRemoval(records)}, nil
}
