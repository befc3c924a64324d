package pagefile

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

// watched is a Store with scratch pages. It calls after when a batch is stored.
type watched struct {
	memory
	after func()
}

func (w *watched) WritePages(ctx context.Context, entries []actor.Entry) error {
	defer w.after()
	return w.memory.WritePages(ctx, entries)
}

func (w *watched) DropScratch(context.Context) error {
	maps.DeleteFunc(w.memory, func(key string, _ []byte) bool { return key[0] == 0xff })
	return nil
}

// stageChange writes staged pages as stored files have them. It gives the file the content of
// draft, which began as this file. changed reports whether the draft has written a key since.
func (f *File) stageChange(s *watched, draft *File, changed func(key string) bool) error {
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
			if err := s.WritePages(f.Context, batch); err != nil {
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
	f.head.pages = min(f.head.pages, f.pages) // pages that are cut off are left to Fold
	_, err = f.flush(next, nil)
	return err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func opened(t *testing.T, s Store) *File {
	f := New(t.Context(), s)
	must(t, f.Begin())
	return f
}

// sumOf returns the checksum of a file.
func sumOf(t *testing.T, s Store) uint32 {
	f, sum, page := opened(t, s), crc32.NewIEEE(), make([]byte, PageSize)
	for at := int64(0); at < f.Size(); at += PageSize {
		_, err := f.ReadAt(page, at)
		must(t, err)
		sum.Write(page)
	}
	return sum.Sum32()
}

// change gives a file a random size of up to most pages, and changes some of them a little or much.
func change(t *testing.T, r *rand.Rand, s Store, most int) {
	f, page := opened(t, s), make([]byte, PageSize)
	old, size, share := f.Size(), int64(1+r.IntN(most))*PageSize, r.Float64()
	must(t, f.Truncate(min(old, size)))
	for at := int64(0); at < size; at += PageSize {
		clear(page)
		if at > 0 && at < old && r.Float64() > share {
			continue
		} else if at < old {
			_, err := f.ReadAt(page, at)
			must(t, err)
		}
		for i := range []int{1, PageSize / 8}[r.IntN(2)] {
			binary.BigEndian.PutUint64(page[i*8:], r.Uint64())
		}
		_, err := f.WriteAt(page, at)
		must(t, err)
	}
	_, err := f.Flush()
	must(t, err)
}

// TestEveryBatchOfAStageIsSound mixes large changes, folding and ordinary writes. After each batch
// the file is as before the change, or as after it. In the end no key is left over.
func TestEveryBatchOfAStageIsSound(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	var before, after uint32
	s := &watched{memory: memory{}}
	s.after = func() {
		if sum := sumOf(t, s.memory); sum != before && sum != after {
			t.Fatal("the file is in a state that it never had")
		}
	}
	const most = 2*StagedPages + 100
	for range 40 {
		switch r.IntN(3) {
		case 0:
			draft := maps.Clone(s.memory)
			change(t, r, draft, most)
			after = sumOf(t, draft)
			must(t, opened(t, s).stageChange(s, opened(t, draft), func(key string) bool {
				return !bytes.Equal(draft[key], s.memory[key])
			}))
		case 1:
			seed, plain := r.Uint64(), maps.Clone(s.memory)
			for f := opened(t, plain); f.Staged(); {
				must(t, f.Fold())
			}
			change(t, rand.New(rand.NewPCG(seed, 0)), plain, most)
			after = sumOf(t, plain)
			change(t, rand.New(rand.NewPCG(seed, 0)), s, most)
		case 2:
			if f := opened(t, s); f.Staged() {
				must(t, f.Fold())
			}
		}
		before = after
		if sumOf(t, s.memory) != after {
			t.Fatal("the change has not taken effect")
		}
	}
	f := opened(t, s)
	for f.Staged() {
		must(t, f.Fold())
	}
	must(t, s.DropScratch(t.Context()))
	for key := range s.memory {
		if key != HeadKey && key >= pageKey(f.pages+1) {
			t.Fatalf("%x is left beyond %d pages", key, f.pages)
		}
	}
	if form := s.memory[HeadKey][0]; form&formStaged != 0 {
		t.Errorf("the form is still %d", form)
	}
}
