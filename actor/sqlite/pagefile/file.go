package pagefile

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

// PageSize is the size of all pages in bytes.
const PageSize = 4096

// maxDifference is the size from which on a page is written whole instead.
const maxDifference = PageSize / 4

// Store has the pages. An hosting.PageBackend is one.
type Store interface {
	Page(ctx context.Context, key string) (raw []byte, ok bool, err error)
	WritePages(ctx context.Context, entries []actor.Entry) error
}

// File is a file in a Store. It remembers few pages, because SQLite has a cache. What is written
// stays in memory until Flush. A File is not safe for concurrent use.
type File struct {
	// Context is what the Store is given. Set it before each use by another event: files of SQLite
	// have no way for it.
	Context context.Context
	// Erases makes Flush replace a page instead of storing its difference, under which deleted rows
	// would stay in the store and in exports. Page 1 has no rows but those of the schema.
	Erases bool

	store Store
	head  head // as Begin or Flush has seen it
	pages uint32
	dirty map[uint32][]byte // pages that were written since
	// bases has the stored bases of some pages of the last Flush, because the next one mostly
	// writes the same pages. They hold only for that Flush's head: a rollback may bring older ones
	// back.
	bases   map[uint32][]byte
	first   []byte // see FirstBase; it too holds only for the head
	reloads uint64
}

const maxBases = 4

// New returns the file in s.
func New(ctx context.Context, s Store) *File { return &File{Context: ctx, store: s} }

// ErrChanged says that the file is no longer the one that Begin has found. Perhaps a transaction
// was rolled back.
var ErrChanged = errors.New("the database was changed while it was read")

// Begin begins a transaction: it drops writes that were not flushed, and sees the stored pages.
func (f *File) Begin() error {
	raw, ok, err := f.page(HeadKey)
	if err != nil {
		return err
	}
	if !ok {
		raw = nil
	}
	return f.BeginAt(raw)
}

// BeginAt is Begin for a caller that has just read the value under HeadKey.
func (f *File) BeginAt(head []byte) error {
	h, err := decodeHead(head)
	if err != nil {
		return err
	}
	if !bytes.Equal(head, f.head.raw) {
		f.bases, f.first = nil, nil
		f.reloads++
	}
	f.head, f.pages, f.dirty = h, h.pages, nil
	return nil
}

// Head returns the value under HeadKey that was last seen or flushed.
func (f *File) Head() []byte { return f.head.raw }

// FirstBase returns page 1 as it was last written whole, or nil if that is not known. Every use of
// a file reads it, and files with the same schema usually have the same one. Do not change it.
func (f *File) FirstBase() []byte { return f.first }

// SetFirstBase saves a read. Call it after Begin, with a result of FirstBase for the same head.
func (f *File) SetFirstBase(base []byte) { f.first = base }

// Reloads counts how often Begin has found another file than the one that was last seen or flushed,
// for example after a rollback.
func (f *File) Reloads() uint64 { return f.reloads }

// Discard drops what was not flushed.
func (f *File) Discard() { f.pages, f.dirty = f.head.pages, nil }

// Alive returns an error if the Store cannot be read, for example because the object has moved.
func (f *File) Alive() error {
	_, _, err := f.page(HeadKey)
	return err
}

// Schema returns the number that SQLite changes with the schema. It is 0 if there is no file.
func (f *File) Schema() uint32 { return binary.BigEndian.Uint32(f.head.count[countSize-4:]) }

// Size returns the file's size in bytes.
func (f *File) Size() int64 { return int64(f.pages) * PageSize }

// StoredSize returns the size without what waits for Flush.
func (f *File) StoredSize() int64 { return int64(f.head.pages) * PageSize }

// Dirty returns how many pages wait for Flush.
func (f *File) Dirty() int { return len(f.dirty) }

// ReadAt implements io.ReaderAt within one page.
func (f *File) ReadAt(b []byte, off int64) (int, error) {
	n, in, err := place(b, off)
	if err != nil {
		return 0, err
	}
	if n > f.pages {
		return 0, io.EOF
	}
	if page := f.dirty[n]; page != nil {
		return copy(b, page[in:]), nil
	}
	if n == 1 && in >= countAt && in+len(b) <= countAt+countSize {
		return copy(b, f.head.count[in-countAt:]), nil
	}
	raw, _, err := f.page(HeadKey)
	if err != nil {
		return 0, err
	}
	if !bytes.Equal(raw, f.head.raw) {
		return 0, ErrChanged
	}
	if len(b) == PageSize {
		// SQLite's binding takes a full count for success, whatever the error. It would use what b
		// held before, which is usually another page.
		if err := f.readPage(b, n); err != nil {
			return 0, err
		}
		return PageSize, nil
	}
	page, err := f.stored(n)
	if err != nil {
		return 0, err
	}
	return copy(b, page[in:]), nil
}

// place returns the page of a range of the file, and where the range begins there.
func place(b []byte, off int64) (n uint32, in int, err error) {
	in = int(off % PageSize)
	if off < 0 || off/PageSize >= 1<<32-2 || in+len(b) > PageSize {
		return 0, 0, fmt.Errorf("%d bytes at %d are not within a page", len(b), off)
	}
	return uint32(off/PageSize) + 1, in, nil
}

// stored returns a page as it is stored.
func (f *File) stored(n uint32) ([]byte, error) {
	page := make([]byte, PageSize)
	return page, f.readPage(page, n)
}

// readPage fills page with page n as it is stored.
func (f *File) readPage(page []byte, n uint32) error {
	if staged, err := f.staged(n); staged != nil || err != nil {
		copy(page, staged)
		return err
	}
	base, err := f.base(n)
	if err != nil {
		return err
	}
	d := f.head.first
	if n > 1 {
		if d, _, err = f.page(differenceKey(n)); err != nil {
			return err
		}
	}
	if err := patch(page, base, d); err != nil {
		return fmt.Errorf("page %d of the database: %w", n, err)
	}
	return nil
}

func (f *File) page(key string) ([]byte, bool, error) {
	raw, ok, err := f.store.Page(f.Context, key)
	if err == io.EOF { // SQLite would take it for the end of the file, and read zeros
		err = io.ErrUnexpectedEOF
	}
	return raw, ok, err
}

// base returns the page as it was last written whole. It must not be changed.
func (f *File) base(n uint32) ([]byte, error) {
	if n == 1 && f.first != nil {
		return f.first, nil
	}

	base, ok, err := f.page(pageKey(n))
	if !ok {
		base = zeros
	}
	if n == 1 && err == nil {
		f.first = base
	}
	return base, err
}

// WriteAt implements io.WriterAt for whole pages.
func (f *File) WriteAt(b []byte, off int64) (int, error) {
	n, _, err := place(b, off)
	if err != nil {
		return 0, err
	}
	if len(b) != PageSize {
		return 0, errPage
	}
	if f.dirty == nil {
		f.dirty = map[uint32][]byte{}
	}
	if page := f.dirty[n]; page != nil {
		copy(page, b)
	} else {
		f.dirty[n] = bytes.Clone(b)
	}
	f.pages = max(f.pages, n)
	return len(b), nil
}

// Truncate changes the file's size, which must be one of whole pages.
func (f *File) Truncate(size int64) error {
	if size < 0 || size%PageSize != 0 || size/PageSize >= 1<<32-1 {
		return errPage
	}
	f.pages = uint32(size / PageSize)
	maps.DeleteFunc(f.dirty, func(n uint32, _ []byte) bool { return n > f.pages })
	return nil
}

// Flush stores what was written since Begin, all of it or nothing. It returns how many bytes that
// took.
func (f *File) Flush() (size int, err error) {
	if len(f.dirty) == 0 && f.pages == f.head.pages {
		return 0, nil
	}
	freed, err := f.removeFreePages()
	if err != nil {
		return 0, err
	}
	return f.flush(f.head.stage, freed)
}

// Spill is Flush in the middle of a transaction, for a Store that is a temporary file. It writes
// whole pages and reads none. A large statement meets its pages again and again, and would spend
// most of its time on their differences.
func (f *File) Spill() error {
	var out []actor.Entry
	for n, page := range f.dirty {
		if n == 1 { // the head has a part of it
			continue
		}
		if f.head.stage.covers(n) {
			out = append(out, actor.Entry{Key: f.head.stage.key(n)})
		}
		out = append(out, entry(pageKey(n), page), actor.Entry{Key: differenceKey(n)})
		delete(f.dirty, n)
	}
	if err := f.store.WritePages(f.Context, out); err != nil {
		return err
	}
	f.bases = nil
	_, err := f.flush(f.head.stage, nil)
	return err
}

// flush writes the dirty pages and the entries out, and a head with the stage s.
func (f *File) flush(s stage, out []actor.Entry) (size int, err error) {
	next := f.head
	next.pages, next.stage = f.pages, s
	if f.head.raw == nil {
		next.shortTimes = true
	}
	bases := map[uint32][]byte{}
	for _, n := range slices.Sorted(maps.Keys(f.dirty)) {
		page, base := f.dirty[n], zeros
		if kept := f.bases[n]; kept != nil {
			base = kept
		} else if n <= f.head.extent() {
			if base, err = f.base(n); err != nil {
				return 0, err
			}
		}
		d, short := difference(base, page, maxDifference)
		if f.Erases && n > 1 && len(d) > 0 && !bytes.Equal(base, zeros) {
			short = false
		}
		if !short {
			out, base = append(out, entry(pageKey(n), page)), page
		}
		if f.head.stage.covers(n) { // or the staged page would hide this one
			if out, err = f.remove(out, n, f.head.stage.key(n)); err != nil {
				return 0, err
			}
		}
		if len(bases) < maxBases {
			bases[n] = base
		}
		switch {
		case n == 1:
			next.first = d
			copy(next.count[:], page[countAt:])
		case short:
			out = append(out, entry(differenceKey(n), d))
		default:
			if out, err = f.remove(out, n, differenceKey(n)); err != nil {
				return 0, err
			}
		}
	}
	if out, err = f.removePages(out, f.pages+1, f.head.pages); err != nil {
		return 0, err
	}
	next.raw = next.encode()
	out = append(out, entry(HeadKey, next.raw))
	if err := f.store.WritePages(f.Context, out); err != nil {
		return 0, err
	}
	f.head, f.dirty, f.bases, f.first = next, nil, bases, bases[1]
	for _, e := range out {
		size += len(e.Key) + len(hosting.SharedBytes(e.Value))
	}
	return size, nil
}

// removePages adds the removal of the pages from first to last.
func (f *File) removePages(out []actor.Entry, first, last uint32) (_ []actor.Entry, err error) {
	for n := first; n <= last; n++ {
		keys := []string{pageKey(n), differenceKey(n)}
		if f.head.stage.covers(n) {
			keys = append(keys, f.head.stage.key(n))
		}
		for _, key := range keys {
			if out, err = f.remove(out, n, key); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// remove adds the removal of a key of page n, if it is stored.
func (f *File) remove(out []actor.Entry, n uint32, key string) ([]actor.Entry, error) {
	if n > f.head.extent() {
		return out, nil
	}
	if _, ok, err := f.page(key); !ok || err != nil {
		return out, err
	}
	return append(out, actor.Entry{Key: key}), nil
}

func entry(key string, raw []byte) actor.Entry {
	return actor.Entry{Key: key, Value: hosting.NewValue(raw)}
}

func pageKey(n uint32) string { return string(append(binary.BigEndian.AppendUint32(nil, n), 0)) }

func differenceKey(n uint32) string {
	return string(append(binary.BigEndian.AppendUint32(nil, n), 1))
}
