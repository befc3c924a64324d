package sqlite

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// draft is a database on which steps, scripts and very large transactions run before anything is
// stored. It reads the object's pages, and keeps what is written in a spill. So a step needs no
// journal and little memory, and one that fails leaves nothing. It implements pagefile.Store.
type draft struct {
	base    pagefile.Store // nil: the draft begins empty
	head    []byte
	written map[string]draftValue
	spill   spill
	slots   int64
}

// draftValue is the place of a value in the spill. Each key keeps its slot of a page's size.
type draftValue struct {
	slot int64 // from 1; 0: the key has none yet
	size int   // -1: the key is removed
}

func newDraft(base pagefile.Store) *draft {
	return &draft{base: base, written: map[string]draftValue{}}
}

// Page implements pagefile.Store.
func (d *draft) Page(ctx context.Context, key string) (raw []byte, ok bool, err error) {
	v, written := d.written[key]
	if !written && d.base != nil { // the head is always read there: the object may have moved
		raw, ok, err = d.base.Page(ctx, key)
	}
	switch {
	case key == pagefile.HeadKey && d.head != nil:
		return d.head, true, err
	case !written || v.size < 0:
		return raw, ok, err
	}
	raw = make([]byte, v.size)
	if v.size > 0 {
		_, err = d.spill.ReadAt(raw, (v.slot-1)*pagefile.PageSize)
	}
	return raw, true, err
}

// WritePages implements pagefile.Store.
func (d *draft) WritePages(_ context.Context, entries []actor.Entry) error {
	for _, e := range entries {
		raw, v := hosting.SharedBytes(e.Value), d.written[e.Key]
		if e.Key == pagefile.HeadKey {
			d.head = raw
			continue
		}
		v.size = len(raw)
		if raw == nil {
			v.size = -1
		}
		if v.size > 0 {
			if v.slot == 0 {
				d.slots++
				v.slot = d.slots
			}
			_, err := d.spill.WriteAt(raw, (v.slot-1)*pagefile.PageSize)
			if errors.Is(err, ioError) {
				return err
			}
			if err != nil {
				return &Error{Code: Full, cause: err, Message: "cannot keep the changes in a " +
					"temporary file: the node's disk is nearly full; change less at a time, or " +
					"enlarge the disk"}
			}
		}
		d.written[e.Key] = v
	}
	return nil
}

func (d *draft) changed(key string) bool {
	_, ok := d.written[key]
	return ok
}

// entries returns all that was written.
func (d *draft) entries(ctx context.Context) ([]actor.Entry, error) {
	var out []actor.Entry
	for _, key := range append(slices.Sorted(maps.Keys(d.written)), pagefile.HeadKey) {
		raw, ok, err := d.Page(ctx, key)
		if err != nil {
			return nil, err
		}
		out = append(out, actor.Entry{Key: key})
		if ok {
			out[len(out)-1].Value = hosting.NewValue(raw)
		}
	}
	return out, nil
}

// size returns about the bytes that were written.
func (d *draft) size() int64 { return d.slots * pagefile.PageSize }

// fill adds the pages of a template that the draft has not changed.
func (d *draft) fill(ctx context.Context, t template) error {
	var entries []actor.Entry
	for key, raw := range t {
		if key != pagefile.HeadKey && !d.changed(key) {
			entries = append(entries, actor.Entry{Key: key, Value: hosting.NewValue(raw)})
		}
	}
	return d.WritePages(ctx, entries)
}

// each passes all that was written to fn, some pages at a time, and the head last. It leaves out
// the removal of what is not in stored.
func (d *draft) each(ctx context.Context, stored pagefile.Store,
	fn func([]actor.Entry) error) error {
	keys := append(slices.Sorted(maps.Keys(d.written)), pagefile.HeadKey)
	for some := range slices.Chunk(keys, pagefile.StagedPages) {
		entries := make([]actor.Entry, 0, len(some))
		for _, key := range some {
			raw, ok, err := d.Page(ctx, key)
			if ok {
				entries = append(entries, actor.Entry{Key: key, Value: hosting.NewValue(raw)})
			} else if err == nil {
				if _, ok, err = stored.Page(ctx, key); ok {
					entries = append(entries, actor.Entry{Key: key})
				}
			}
			if err != nil {
				return err
			}
		}

		if err := fn(entries); err != nil {
			return err
		}
	}
	return nil
}
