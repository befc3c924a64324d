package sqlite

import (
	"context"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// draft is a database on which steps and scripts run before anything is stored. It reads the
// object's pages, and keeps what is written in a spill. So a step needs no journal and little
// memory, and one that fails leaves nothing. It implements pagefile.Store.
type draft struct {
	base    pagefile.Store // nil: the draft begins empty
	head    []byte
	written map[string]draftValue
	spill   spill
	slots   int64
	// overflows says that the pages have not fitted into the batch. Another try would sync it.
	overflows bool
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
		raw, v := actor.SharedBytes(e.Value), d.written[e.Key]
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
			if _, err := d.spill.WriteAt(raw, (v.slot-1)*pagefile.PageSize); err != nil {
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
			out[len(out)-1].Value = actor.NewValue(raw)
		}
	}
	return out, nil
}

// file returns the draft as it is now.
func (d *draft) file(ctx context.Context) (*pagefile.File, error) {
	f := pagefile.New(ctx, d)
	return f, f.Begin()
}
