package host

import "github.com/ringfence/ringfence/actor"

// A large object is imported in several batches. From the first to the last of them, a record says
// that its import is unfinished, and the object does not run. Its code would see a state that it
// never had, such as half of a database, and would build on that.

// checkImported refuses an event that would activate an object whose import is unfinished.
func (r *run) checkImported() *actor.Error {
	unfinished, err := r.s.unfinished.load(r.s.lease)
	if err != nil {
		return notRun(instanceOf(r.a).failed("reading the shard's unfinished imports", err))
	}
	if _, ok := unfinished[r.Object]; ok {
		return overloaded(r.Object, "an import has stored only a part of the object; "+
			"if the import has ended, repeat it or delete the object")
	}
	return nil
}
