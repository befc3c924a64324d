package tenure

import (
	"slices"

	"github.com/ringfence/ringfence/actor/host/internal/scan"
	"github.com/ringfence/ringfence/store/shard"
)

// listing is what an overlay keeps for listings. noteWrite and remove accept nil.
type listing struct {
	dirty scan.Keys
	// gaps are those of the submitted keys. Like the clean entries, they rely on every write of the
	// object passing through the overlay.
	gaps scan.Gaps
}

func (l *listing) noteWrite(key string, w *shard.Write) {
	if l == nil {
		return
	}
	l.dirty.Add(key)
	if !w.Delete {
		l.gaps.Cut(w.Key)
	}
}

func (l *listing) remove(key string) {
	if l != nil {
		l.dirty.Remove(key)
	}
}

func (v *overlay) needListing() *listing {
	if v.listing == nil {
		v.listing = new(listing)
	}
	return v.listing
}

// endOrder stops sorting the dirty entries, of which there are none.
func (v *overlay) endOrder() {
	v.listing.dirty = scan.Keys{}
	if v.listing.gaps.IsEmpty() {
		v.listing = nil
	}
}

// FillWindow adds the object's writes that are not known to be applied to a window.
//
// Read the shard's state after this call, never before it: a batch that is applied in between would
// be in neither.
func (t *Tenure) FillWindow(a *Activation, w *scan.Window) {
	v := a.o.overlay
	if v.listing != nil {
		v.listing.gaps.Narrow(w)
	}
	w.Hides = v.clearsAll(w.Start, w.End)

	if v.listing != nil && v.listing.dirty.IsSorted() {
		v.listing.dirty.Each(w.Range, func(key string) bool {
			e := v.find([]byte(key))
			return v.isRemoval(e) || w.Add(e.write())
		})
		return
	}

	ws, walked := v.walk(w.Start, w.End)
	w.SetUnsorted(ws)
	if walked > scan.FewWrites {
		keys := &v.needListing().dirty
		keys.NoteWalk()
		for n := v.dirty.First; n != nil && keys.IsSorted(); n = n.Next {
			keys.Add(n.Value.key)
		}
	}
}

// NoteGap remembers that the object's storage has no key in g. pos must be what Pos returned before
// the scan, as for Fill.
func (t *Tenure) NoteGap(a *Activation, g scan.Gap, pos uint64) {
	if !t.lost && a.o.act == a && a.o.pos == pos {
		a.o.needOverlay()
		a.o.needListing().gaps.Add(g)
	}
}

// Unapplied returns all writes that FillWindow would find in [start, end), in ascending order. A
// nil end means no end. If all is true, these are all the values there are, and the shard's state
// must not be read.
func (t *Tenure) Unapplied(a *Activation, start, end []byte) (ws []shard.Write, all bool) {
	ws, _ = a.o.walk(start, end)
	var w scan.Window
	w.SetUnsorted(ws)
	return w.Writes, end != nil && a.o.clearsAll(start, end)
}

// walk returns the dirty entries in [start, end), and the number of all dirty entries.
func (v *overlay) walk(start, end []byte) (ws []shard.Write, walked int) {
	for n := v.dirty.First; n != nil; n = n.Next {
		e := n.Value
		if !v.isRemoval(e) && e.key >= string(start) && (end == nil || e.key < string(end)) {
			ws = append(ws, e.write())
		}
		walked++
	}
	return ws, walked
}

func (e *entry) write() shard.Write {
	return shard.Write{Key: []byte(e.key), Value: e.val, Delete: !e.present}
}

// clearsAll reports whether an unapplied removal covers [start, end).
func (v *overlay) clearsAll(start, end []byte) bool {
	return slices.ContainsFunc(v.cleared, func(r removal) bool {
		return r.covers(string(start)) && string(end) <= r.end
	})
}
