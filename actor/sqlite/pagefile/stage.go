package pagefile

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"

	"github.com/ringfence/ringfence/actor"
)

// Where an event cannot outgrow a batch, a larger change takes three steps. Its pages are staged
// under other names, where no reader looks. One write of the head puts them into effect. Then they
// are folded back to their own names, a batch at a time. So the file is sound after each batch: for
// an export, and for the next owner, which goes on folding.

// stage is the part of the head that names staged pages. The zero value says that there are none.
type stage struct {
	name   uint32 // begins their keys. Its first byte is 0xff, which makes them scratch pages
	folded uint32 // the pages up to this one are under their own names again
	extent uint32 // pages up to this one may be stored, although the file is shorter
}

// StagedPages is how many pages one batch stages or folds.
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

// Scratch stores pages at once, beside the batch that a Store's writes join.
type Scratch interface {
	WriteScratch(ctx context.Context, entries []actor.Entry) error
	DropScratch(ctx context.Context) error
}

// Staged reports whether the file has pages that Fold has yet to move.
func (f *File) Staged() bool { return f.head.stage.name != 0 }

// Replace gives the file the content of draft, which began as this file. changed reports whether
// the draft's Store has written a key since. Only the first page, the head and the entries in also
// are written to the Store.
func (f *File) Replace(s Scratch, draft *File, changed func(key string) bool,
	also ...actor.Entry) error {
	// What an interrupted attempt has left can go only if no head refers to a stage. A head without
	// one is always durable before it is used here: see Fold.
	if !f.Staged() {
		if err := s.DropScratch(f.Context); err != nil {
			return err
		}
	}
	// The name is new, because a rollback may bring back a head with any earlier one.
	next := stage{name: f.head.stage.name, folded: 1, extent: max(f.head.extent(), draft.pages)}
	for next.name == f.head.stage.name {
		next.name = 0xff<<24 | rand.Uint32()
	}
	var batch []actor.Entry
	for n := uint32(2); n <= draft.pages; n++ {
		page, err := draft.staged(n)
		if err == nil && page == nil && (changed(pageKey(n)) || changed(differenceKey(n))) {
			page, err = draft.stored(n)
		}
		if err != nil {
			return err
		}
		if page != nil {
			batch = append(batch, entry(next.key(n), page))
		}
		if len(batch) == StagedPages || n == draft.pages && len(batch) > 0 {
			if err := s.WriteScratch(f.Context, batch); err != nil {
				return err
			}
			batch = nil
		}
	}
	first, err := draft.stored(1)
	if err != nil {
		return err
	}
	f.pages, f.dirty = draft.pages, map[uint32][]byte{1: bytes.Clone(first)}
	_, err = f.flush(next, also)
	return err
}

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
