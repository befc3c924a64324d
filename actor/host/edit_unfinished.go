package host

import (
	"maps"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// A large object is imported in several batches. From the first to the last of them, a record says
// that its import is unfinished, and the object does not run. Its code would see a state that it
// never had, such as half of a database, and would build on that.

// unfinishedImports returns the name of the import for each object that has the record. It reads
// the records once under each token, because only the owner writes them. The caller must not change
// the map.
func (s *ownedShard) unfinishedImports() (map[actor.ID]string, error) {
	if m := s.unfinished.Load(); m != nil {
		return *m, nil
	}
	found := map[actor.ID]string{}
	start, end := shard.ImportRange()
	err := s.lease.Scan(start, end, false, func(key, value []byte) bool {
		if class, k, ok := shard.ParseImportKey(key); ok {
			found[actor.ID{Class: class, Key: k}] = string(value)
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	s.unfinished.CompareAndSwap(nil, &found)
	return *s.unfinished.Load(), nil
}

// noteImport remembers a record that has just been submitted. Call it with the lock held.
func (s *ownedShard) noteImport(w *shard.Write) {
	class, key, ok := shard.ParseImportKey(w.Key)
	if !ok {
		return
	}
	next := maps.Clone(*s.unfinished.Load()) // planChange has read it
	if id := (actor.ID{Class: class, Key: key}); w.Delete {
		delete(next, id)
	} else {
		next[id] = string(w.Value)
	}
	s.unfinished.Store(&next)
}

// checkImported refuses an event that would activate an object whose import is unfinished.
func (r *run) checkImported() *actor.Error {
	unfinished, err := r.s.unfinishedImports()
	if err != nil {
		return notRun(instanceOf(r.a).failed("reading the shard's unfinished imports", err))
	}
	if _, ok := unfinished[r.Object]; ok {
		return overloaded(r.Object, "an import has stored only a part of the object; "+
			"if the import has ended, repeat it or delete the object")
	}
	return nil
}
