package batch

import (
	"github.com/ringfence/ringfence/actor/host/internal/scan"
	"github.com/ringfence/ringfence/store/shard"
)

// listing is what an event needs once it lists many writes.
type listing struct {
	keys    scan.Keys // of the first sorted writes; a listing adds the others
	sorted  int
	gaps    scan.Gaps // of what the event sees
	pos     uint64    // the object's last batch, on which the gaps depend
	changes int
}

// Version identifies what an event sees, if its writes may take a scan several windows.
type Version struct {
	listing *listing
	changes int
	pos     uint64
}

// Version returns the version of the writes, over the object's batches up to pos.
func (p *Pending) Version(pos uint64) Version {
	if p.listing == nil {
		return Version{}
	}
	return Version{p.listing, p.listing.changes, pos}
}

// Fill adds the event's writes to a window, except for removals of ranges. pos is the object's last
// batch. An error is that of the Overflow's file.
func (p *Pending) Fill(w *scan.Window, pos uint64) error {
	if p.listing == nil && (len(p.Writes) > scan.FewWrites || p.Overflow != nil) {
		p.listing = new(listing)
	}

	l := p.listing
	if l == nil {
		p.walk(w)
		return nil
	}

	if l.pos != pos {
		l.gaps, l.pos = scan.Gaps{}, pos
	}
	l.gaps.Narrow(w)
	if l.keys.IsSorted() {
		p.fillInOrder(w)
	} else {
		p.walk(w)
		l.keys.NoteWalk()
	}

	if p.Overflow == nil || w.IsEmpty() || !shard.IsObjectKey(w.Start) {
		return nil
	}
	return w.Cover(p.Overflow.fill)
}

func (p *Pending) walk(w *scan.Window) {
	var in []shard.Write
	for _, write := range p.Writes[p.cleared:] {
		if !write.IsRange() && w.Contains(write.Key) {
			in = append(in, write)
		}
	}
	w.SetUnsorted(in)
}

func (p *Pending) fillInOrder(w *scan.Window) {
	l := p.listing
	for ; l.sorted < len(p.Writes); l.sorted++ {
		l.keys.Add(string(p.Writes[l.sorted].Key))
	}

	l.keys.Each(w.Range, func(key string) bool {
		write := p.Writes[p.Find([]byte(key))]
		return write.IsRange() || w.Add(write)
	})
}

// NoteGap remembers a gap in what the event sees, unless that has changed since version v.
func (p *Pending) NoteGap(g scan.Gap, v Version, pos uint64) {
	if p.listing != nil && v == p.Version(pos) {
		p.listing.gaps.Add(g)
	}
}

// maxDeleted bounds Mark.deleted. A rollback of more deletions forgets all gaps.
const maxDeleted = 1024

// noteWrite keeps the gaps true. They must not contain a key that is written, or that a rollback
// brings back.
func (p *Pending) noteWrite(w *shard.Write) {
	if w.Delete && p.Top != nil {
		p.Top.noteDeleted(w.Key)
	}
	if l := p.listing; l != nil {
		l.changes++
		if !w.Delete {
			l.gaps.Cut(w.Key)
		}
	}
}

func (m *Mark) noteDeleted(keys ...[]byte) {
	m.deleted = append(m.deleted, keys[:min(len(keys), maxDeleted-len(m.deleted))]...)
}

// noteUndo comes before the writes since the innermost savepoint are undone.
func (p *Pending) noteUndo() {
	l, m := p.listing, p.Top
	if l == nil {
		return
	}

	l.changes++
	if len(m.deleted) == maxDeleted {
		l.gaps = scan.Gaps{}
	}
	for _, key := range m.deleted {
		l.gaps.Cut(key)
	}
	for ; l.sorted > m.n; l.sorted-- {
		l.keys.Remove(string(p.Writes[l.sorted-1].Key))
	}
}
