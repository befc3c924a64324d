package pagefile

import (
	"encoding/binary"
	"fmt"

	"github.com/ringfence/ringfence/actor"
)

// A stored file may have staged pages, although nothing stages any more. They lie under other
// names, where only the head makes a reader look. They are folded back to their own names, a batch
// at a time. So the file is sound after each batch: for an export, and for the next owner, which
// continues the fold.

// stage is the part of the head that names staged pages. The zero value says that there are none.
type stage struct {
	name   uint32 // begins their keys. Its first byte is 0xff, which makes them scratch pages
	folded uint32 // the pages up to this one are under their own names again
	extent uint32 // pages up to this one may be stored, although the file is shorter
}

// StagedPages is how many pages are written at a time, as by one Fold.
const StagedPages = 512

func (s stage) covers(n uint32) bool { return s.name != 0 && n > s.folded }

func (s stage) key(n uint32) string {
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, s.name), n))
}

// extent returns the last page of which anything may be stored.
func (h *head) extent() uint32 { return max(h.pages, h.stage.extent) }

// staged returns page n if it is staged, and otherwise nil.
func (f *File) staged(n uint32) ([]byte, error) {
	if !f.head.stage.covers(n) {
		return nil, nil
	}
	page, ok, err := f.page(f.head.stage.key(n))
	if !ok || err != nil {
		return nil, err
	}
	if len(page) != PageSize {
		return nil, fmt.Errorf("the staged page %d of the database has %d bytes", n, len(page))
	}
	return page, nil
}

// Staged reports whether the file has pages that Fold has yet to move.
func (f *File) Staged() bool { return f.head.stage.name != 0 }

// Fold moves the next staged pages to their own names. Make each of its writes durable before the
// next, and the last one before anything else is written. Then drop the scratch pages.
func (f *File) Fold() error {
	s := f.head.stage
	f.dirty = map[uint32][]byte{}
	for s.folded < f.pages && len(f.dirty) < StagedPages {
		s.folded++
		if page, err := f.staged(s.folded); err != nil {
			return err
		} else if page != nil {
			f.dirty[s.folded] = page
		}
	}
	var out []actor.Entry
	if s.folded >= f.pages && s.extent > f.pages {
		keep := max(f.pages, s.extent-min(s.extent, StagedPages))
		var err error
		if out, err = f.removePages(nil, keep+1, s.extent); err != nil {
			return err
		}
		s.extent = keep
	}
	if s.folded >= f.pages && s.extent <= f.pages {
		s = stage{}
	}
	_, err := f.flush(s, out)
	return err
}
