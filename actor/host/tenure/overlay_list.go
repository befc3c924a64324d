package tenure

import (
	"slices"

	"github.com/ringfence/ringfence/actor/host/internal/scan"
	"github.com/ringfence/ringfence/store/shard"
)

// listing is the state that an overlay keeps to speed up listing keys. noteWrite and remove accept
// a nil receiver.
type listing struct {
	dirty scan.Keys
	// gaps are the ranges known to contain no submitted key. Like clean entries, they stay valid
	// only because all the object's writes pass through the overlay.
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

// endOrder stops keeping the dirty entries sorted. Call it when none are left.
func (v *overlay) endOrder() {
	v.listing.dirty = scan.Keys{}
	if v.listing.gaps.IsEmpty() {
		v.listing = nil
	}
}

// FillWindow adds to w the object's writes that are not yet known to be applied.
//
// Read the shard's state after this call, never before. A batch applied between the read and the
// call would be missing from both.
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

// NoteGap records that the object's storage contains no key in g. As with Fill, pos must be the
// value that Pos returned before the scan.
func (t *Tenure) NoteGap(a *Activation, g scan.Gap, pos uint64) {
	if !t.lost && a.o.act == a && a.o.pos == pos {
		a.o.needOverlay()
		a.o.needListing().gaps.Add(g)
	}
}

// Unapplied returns, in ascending order, all the writes that FillWindow would find in [start, end).
// A nil end means no upper bound. If all is true, the range contains nothing else, and the shard's
// state must not be read.
func (t *Tenure) Unapplied(a *Activation, start, end []byte) (ws []shard.Write, all bool) {
	ws, _ = a.o.walk(start, end)
	var w scan.Window
	w.SetUnsorted(ws)
	return w.Writes, end != nil && a.o.clearsAll(start, end)
}

// walk returns the dirty entries in [start, end), and the total number of dirty entries.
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
