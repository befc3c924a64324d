package tenure

import (
	"slices"

	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/store/shard"
)

// overlay is the in-memory part of an object's storage. It uses the same keys as shard.Write.
//
// Dirty entries are unapplied writes. They cannot be evicted, and reads must consult them first,
// because the shard's state does not contain them yet. Clean entries cache values from the shard's
// state, and are evicted when the cache is full.
type overlay struct {
	entries map[string]*entry // nil while there are few entries; find then searches the lists
	count   int               // number of entries
	dirty   list.List[entry]  // in batch order, oldest first
	clean   list.List[entry]  // least recently used first
	size    int               // total bytes in clean entries
	cleared []removal         // the newest unapplied removal of each range
	listing *listing          // nil until a listing encounters many writes or a costly gap
}

// removal is a range deletion. Its entry is stored in overlay.dirty under the range's first key.
type removal struct {
	*entry
	end string
}

func (r *removal) covers(key string) bool { return r.key <= key && key < r.end }

var noOverlay = new(overlay)

// needOverlay allocates an overlay for o if necessary.
func (o *object) needOverlay() {
	if o.overlay == noOverlay {
		o.overlay = new(overlay)
	}
}

type entry struct {
	key     string
	val     []byte
	present bool
	tag     uint64 // the newest batch that wrote it; 0 if clean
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

// clear drops all entries in w's range, after which put stores the removal under the range's first
// key. This is safe because an object always removes the same ranges, one per key space, and no
// other write uses their first keys.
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

// clears reports whether an unapplied removal covers key. If so, the shard's state must not be
// read, because it still contains the value about to be deleted.
func (v *overlay) clears(key []byte) bool {
	for i := range v.cleared {
		if v.cleared[i].covers(string(key)) {
			return true
		}
	}
	return false
}

// isRemoval reports whether e represents a range deletion.
func (v *overlay) isRemoval(e *entry) bool {
	return slices.ContainsFunc(v.cleared, func(r removal) bool { return r.entry == e })
}

// mapFrom is the entry count above which an overlay uses a map.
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

// add creates an entry, which the caller must insert into one of the lists.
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

// drop removes an entry from the map. The caller must already have unlinked it from its list.
func (v *overlay) drop(e *entry) {
	if v.count--; v.count == 0 {
		v.entries = nil
	}
	delete(v.entries, e.key)
}

// applied marks the entries last written by batch pos or earlier as clean, then trims the cache to
// room bytes.
func (v *overlay) applied(pos uint64, room int) {
	for v.dirty.First != nil && v.dirty.First.Value.tag <= pos {
		e := v.dirty.First.Value
		v.dirty.Remove(&e.Node)
		v.listing.remove(e.key)
		e.tag = 0
		// These entries are not worth caching: the state now agrees with them, and no object will
		// read them from the overlay again.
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

// Lookup looks for key in the overlay. If found is false, the caller must read the shard's state.
// If found is true but present is false, the key does not exist. The caller must not modify the
// value.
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

// Fill caches the result of reading key from the shard's state, and retains value. pos must be the
// value that Pos returned before the read. If the object has submitted a batch since then, Fill
// ignores the possibly stale result, which could otherwise hide that batch from later reads.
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
