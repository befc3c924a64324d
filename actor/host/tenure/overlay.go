package tenure

import (
	"slices"

	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/store/shard"
)

// overlay is the part of an object's storage that is in memory. Its keys are those of shard.Write.
//
// Dirty entries are writes that are not yet applied. They must stay, and reads must find them
// before they ask the shard's state, which does not have them yet. Clean entries are values that
// the state has. They are a cache, and are evicted when it is full.
type overlay struct {
	entries map[string]*entry // nil while there are few: then find searches the lists
	count   int               // number of entries
	dirty   list.List[entry]  // in the order of their batches, oldest first
	clean   list.List[entry]  // least recently used first
	size    int               // bytes of the clean entries
	cleared []removal         // the newest removal of each range until it is applied
	listing *listing          // nil until a listing has met many writes, or a costly gap
}

// removal is the removal of a range. Its entry is in overlay.dirty, under the range's first key.
type removal struct {
	*entry
	end string
}

func (r *removal) covers(key string) bool { return r.key <= key && key < r.end }

var noOverlay = new(overlay)

// needOverlay gives o an overlay of its own.
func (o *object) needOverlay() {
	if o.overlay == noOverlay {
		o.overlay = new(overlay)
	}
}

type entry struct {
	key     string
	val     []byte
	present bool
	tag     uint64 // newest batch that wrote it; 0: clean
	list.Node[entry]
}

const entryOverhead = 128

func (e *entry) weight() int { return entryOverhead + 2*len(e.key) + len(e.val) }

func (v *overlay) put(w *shard.Write, tag uint64) {
	if w.IsRange() {
		v.clear(w)
	}
	e := v.find(w.Key)
	switch {
	case e == nil:
		e = v.add(string(w.Key))
	case e.tag == 0:
		v.clean.Remove(&e.Node)
		v.size -= e.weight()
	default:
		v.dirty.Remove(&e.Node)
	}
	e.val, e.present, e.tag = w.Value, !w.Delete, tag
	v.dirty.PushBack(&e.Node)
	v.listing.noteWrite(e.key, w)
	if w.IsRange() {
		v.cleared = append(v.cleared, removal{e, string(w.End)})
	}
}

// clear drops all entries in the range of w. put then stores the removal under the first key of the
// range. That is safe because an object's ranges are the same each time, one for each of its key
// spaces, and no other write uses that key.
func (v *overlay) clear(w *shard.Write) {
	v.cleared = slices.DeleteFunc(v.cleared, func(r removal) bool {
		return w.Removes([]byte(r.key))
	})
	for _, l := range []*list.List[entry]{&v.clean, &v.dirty} {
		for n := l.First; n != nil; {
			e := n.Value
			n = n.Next
			if !w.Removes([]byte(e.key)) {
				continue
			}
			if e.tag == 0 {
				v.size -= e.weight()
			}
			l.Remove(&e.Node)
			v.listing.remove(e.key)
			v.drop(e)
		}
	}
}

// clears reports whether an unapplied removal covers key. Then the shard's state must not be read:
// it still has the value that is about to be deleted.
func (v *overlay) clears(key []byte) bool {
	for i := range v.cleared {
		if v.cleared[i].covers(string(key)) {
			return true
		}
	}
	return false
}

// isRemoval reports whether e is the removal of a range.
func (v *overlay) isRemoval(e *entry) bool {
	return slices.ContainsFunc(v.cleared, func(r removal) bool { return r.entry == e })
}

// mapFrom is the number of entries above which overlay uses a map.
const mapFrom = 8

func (v *overlay) find(key []byte) *entry {
	if v.entries != nil {
		return v.entries[string(key)]
	}
	for n := v.dirty.Last; n != nil; n = n.Prev {
		if n.Value.key == string(key) {
			return n.Value
		}
	}
	for n := v.clean.Last; n != nil; n = n.Prev {
		if n.Value.key == string(key) {
			return n.Value
		}
	}
	return nil
}

// add makes an entry. The caller must put it into one of the lists.
func (v *overlay) add(key string) *entry {
	e := &entry{key: key}
	e.Node.Value = e
	if v.count++; v.entries == nil && v.count > mapFrom {
		v.entries = make(map[string]*entry, 2*mapFrom)
		for _, l := range []*list.List[entry]{&v.clean, &v.dirty} {
			for n := l.First; n != nil; n = n.Next {
				v.entries[n.Value.key] = n.Value
			}
		}
	}
	if v.entries != nil {
		v.entries[key] = e
	}
	return e
}

// drop removes an entry from the map. The caller must have removed it from its list.
func (v *overlay) drop(e *entry) {
	if v.count--; v.count == 0 {
		v.entries = nil
	}
	delete(v.entries, e.key)
}

// applied marks an entry as clean if its newest batch is pos or earlier.
func (v *overlay) applied(pos uint64, room int) {
	for v.dirty.First != nil && v.dirty.First.Value.tag <= pos {
		e := v.dirty.First.Value
		v.dirty.Remove(&e.Node)
		v.listing.remove(e.key)
		e.tag = 0
		// Such an entry is not worth keeping: the state now says the same, and no object reads it
		// from here again.
		if v.isRemoval(e) || shard.IsShared(e.key) || shard.IsUncached(e.key) ||
			shard.IsMessage(e.key) {
			v.cleared = slices.DeleteFunc(v.cleared, func(r removal) bool { return r.entry == e })
			v.drop(e)
			continue
		}
		v.keep(e)
	}
	v.trim(room)
	if v.listing != nil && v.dirty.First == nil {
		v.endOrder()
	}
}

func (v *overlay) keep(e *entry) {
	v.clean.PushBack(&e.Node)
	v.size += e.weight()
}

func (v *overlay) trim(room int) {
	for v.size > room && v.clean.First != nil {
		e := v.clean.First.Value
		v.clean.Remove(&e.Node)
		v.size -= e.weight()
		v.drop(e)
	}
}

// Lookup looks for key in memory. If found is false, read the shard's state. If found is true and
// present is false, the key does not exist. The caller must not change the value.
func (t *Tenure) Lookup(a *Activation, key []byte) (value []byte, present, found bool) {
	v := a.o.overlay
	e := v.find(key)
	if e == nil {
		return nil, false, v.clears(key)
	}
	if e.tag == 0 && v.clean.Last != &e.Node {
		v.clean.Remove(&e.Node)
		v.clean.PushBack(&e.Node)
	}
	return e.val, e.present, true
}

// Fill caches what the shard's state had for key. pos must be what Pos returned before the state
// was read. If the object has submitted a batch since, the value may be stale, and Fill ignores it.
// Otherwise a later read would miss that write. The Tenure keeps the value.
func (t *Tenure) Fill(a *Activation, key, value []byte, present bool, pos uint64) {
	if t.lost || a.o.act != a || a.o.pos != pos || a.o.find(key) != nil {
		return
	}
	a.o.needOverlay()
	v := a.o.overlay
	e := v.add(string(key))
	e.val, e.present = value, present
	v.keep(e)
	v.trim(a.o.policy.CacheBytes)
}
