package host

import (
	"errors"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// An object and all that is nested in it share one record of a committed stage. A fold changes only
// the keys of its author, so the rest of the tree goes on meanwhile. Three rules make that safe:
//
//   - An event commits parts only in the tree's turn, and after it has finished what another has
//     left. Otherwise it would replace the record, and half of the other's writes would be lost.
//   - The author's next activation finishes the fold before its first event.
//   - A batch that removes the author's data also cancels the fold, which would bring some back.

// errFoldCanceled ends a fold after the third rule has applied.
var errFoldCanceled = errors.New("the data of the large event has been deleted")

// findAuthor returns the activation whose fold is unfinished in the tree of root, if there is one.
func (s *ownedShard) findAuthor(root actor.ID) (author actor.ID, _ parts.Stage, ok bool) {
	record := s.unfinished.known()[root]
	stage, ok := parts.Committed(root, record)
	if ok {
		author = parts.Author(root, record)
	}
	return author, stage, ok
}

// awaitFoldTurn waits for the events of r's tree that have asked before. None of them waits for
// code of a class until it calls end.
func (r *run) awaitFoldTurn() (end func()) {
	s, root, done := r.s, r.root(), make(chan struct{})
	s.mu.Lock()
	if s.foldTurns == nil {
		s.foldTurns = map[actor.ID]chan struct{}{}
	}
	previous := s.foldTurns[root]
	s.foldTurns[root] = done
	s.mu.Unlock()

	r.waits()
	if previous != nil {
		<-previous
	}

	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		close(done)
		if s.foldTurns[root] == done {
			delete(s.foldTurns, root)
		}
	}
}

// foldFirst finishes a fold that an earlier owner or activation has left. It comes before every
// event. An operator's change and a new root concern the whole tree, so they wait for any author.
func (r *run) foldFirst() error {
	author, _, ok := r.s.findAuthor(r.root())
	_, isChore := r.kind.(*chore)
	isNewRoot := !r.isNested() && instanceOf(r.a).stage.Load() == isNew
	if !ok || author != r.Object && !isChore && !isNewRoot {
		return nil
	}

	defer r.awaitFoldTurn()()
	return r.finishFold()
}

// finishFold folds the committed stage of r's tree, if there is one. Call it in the tree's turn.
func (r *run) finishFold() error {
	s := r.s
	author, stage, ok := s.findAuthor(r.root())
	if !ok {
		return nil
	}
	isOrphan := shard.IsNested(author.Key)
	if r.isNested() && !isOrphan { // the root is being reset, which ends r too
		return abortError(r.root(), "the facet's root object has been reset")
	}

	// Otherwise the shard's state could still have a part whose fold is on its way.
	err := s.submitDurably(r.Object, nil, 0, func(waiter any) ([]tenure.Action, error) {
		return s.t.AwaitBatch(nil, s.t.Submitted(), waiter), nil
	})
	if err != nil {
		return err
	}

	f, began := feed{r: r}, time.Now()
	if isOrphan {
		f.orphan = &stage
	}
	err = f.fold(stage, func(from []byte) ([]shard.Write, error) {
		return stage.Read(s.lease, from)
	})
	if errors.Is(err, errFoldCanceled) {
		return nil
	}
	if err == nil {
		s.h.log.Info("an interrupted large event was finished", "object", r.root(),
			"took", time.Since(began))
	}
	return err
}

// foldOrphan stores a batch of a fold whose nested author has ended. It passes no overlay, because
// the author's next activation has read nothing yet.
func (s *ownedShard) foldOrphan(stage parts.Stage, ws []shard.Write) error {
	return s.noteDurably(stage.Object, func() ([]shard.Write, error) {
		if committed, _ := s.findFold(stage.Object); committed != stage {
			return nil, errFoldCanceled
		}
		return ws, nil
	}, nil)
}

// cancelFold applies the third rule to a batch of b. Call it with the lock held.
func (s *ownedShard) cancelFold(b *instance, ws []shard.Write) []shard.Write {
	ranges := findRanges(ws)
	if len(ranges) == 0 {
		return ws
	}
	author, stage, ok := s.findAuthor(b.root())
	if !ok || author == b.id() {
		return ws
	}

	storage := shard.ObjectPrefix(author.Class, author.Key)
	if !slices.ContainsFunc(ranges, func(w shard.Write) bool { return w.Removes(storage) }) {
		return ws
	}
	return slices.Concat(stage.Removal(), ws, stage.Finish())
}
