package host

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// quota enforces an object's storage limit. A separate record holds the object's size. The record
// changes in the same batch as the data, so transactions, resets and changes of owner cannot make
// it wrong. Only objects whose class has a limit have the record. If it is missing, the data is
// measured, because it may be older than the limit.
type quota struct {
	// mu is held from reading a size until the next one is written. Goroutines of one event may
	// write at the same time, and would otherwise lose one of the changes.
	mu   sync.Mutex
	none atomic.Bool // there is no limit, and no record from an earlier one

	shared atomic.Pointer[confinement] // nil unless the activation is confined
}

// limit returns how many bytes the object may store, or 0 for no limit.
func (b *instance) limit() int64 {
	if c := b.quota.shared.Load(); c != nil {
		return c.limit
	}
	return b.act.Policy().StorageLimit
}

// quotaKey returns the key of the record.
func (b *instance) quotaKey() []byte {
	id := b.id()
	return shard.MetaKey(id.Class, id.Key, shard.MetaSize)
}

// change adds writes to the event's batch, with the update of the size record. It adds all or none.
func (b *instance) change(r *run, ws []shard.Write, mode writeMode) error {
	return b.changeUpTo(r, ws, mode, b.limit())
}

// changeUpTo is change with another limit than that of the class, if the class has one.
func (b *instance) changeUpTo(r *run, ws []shard.Write, mode writeMode, limit int64) error {
	q := &b.quota
	if b.limit() == 0 && q.none.Load() {
		return b.add(r, ws, mode)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	var record []shard.Write
	var err error
	if b.limit() == 0 {
		record, err = b.unmeasured()
	} else {
		record, err = b.measured(r, ws, limit)
	}
	if err != nil {
		return err
	}
	return b.add(r, append(ws, record...), mode)
}

// unmeasured removes the record of an object whose class no longer has a limit. It would be wrong
// if the class got a limit again.
func (b *instance) unmeasured() ([]shard.Write, error) {
	_, present, err := b.recall(b.quotaKey())
	if err != nil {
		return nil, err
	}
	if !present {
		b.quota.none.Store(true)
		return nil, nil
	}
	return []shard.Write{{Key: b.quotaKey(), Delete: true}}, nil
}

// measured returns the write that updates the size record for ws, if one is needed.
func (b *instance) measured(r *run, ws []shard.Write, limit int64) ([]shard.Write, error) {
	before, known, err := b.size(r)
	if err != nil {
		return nil, err
	}
	after, storage, pages := before, len(b.prefix(0)), len(b.pageKey(""))
	for i := range ws {
		w := &ws[i]
		page, isPage := shard.PageName(w.Key)
		if isPage && bytes.HasPrefix(page, []byte(shard.Scratch)) {
			continue
		}
		old, present, err := b.read(r, w.Key)
		if err != nil {
			return nil, err
		}
		name := int64(len(w.Key) - storage)
		if isPage {
			name = int64(len(w.Key) - pages)
		}
		if present {
			after -= name + int64(len(old))
		}
		if !w.Delete {
			after += name + int64(len(w.Value))
		}
	}
	if c := b.quota.shared.Load(); c != nil && after > before {
		if total := c.sumWith(b.id().Key, after); total > limit {
			return nil, c.fullError(b, total)
		}
	}
	switch {
	case after > before && after > limit:
		return nil, &actor.Error{Code: actor.CodeStorageFull, Outcome: actor.Ran, Remote: true,
			Object: b.id(),
			Message: fmt.Sprintf("the object's storage is full: it holds %d bytes, this write "+
				"would make it %d, and its class allows %d; nothing was written",
				before, after, b.limit())}
	case after == before && known:
		return nil, nil
	case after == 0:
		return []shard.Write{{Key: b.quotaKey(), Delete: true}}, nil
	}
	return []shard.Write{{Key: b.quotaKey(), Value: binary.AppendUvarint(nil, uint64(after))}}, nil
}

// decodeSize decodes the record of an object's size. ok is false if it is not valid.
func decodeSize(raw []byte) (n int64, ok bool) {
	u, w := binary.Uvarint(raw)
	return int64(u), w > 0 && w == len(raw) && u <= math.MaxInt64
}

// size returns how many bytes of keys and values the object stores, as the event sees it. known
// says that the size comes from the record.
func (b *instance) size(r *run) (size int64, known bool, _ error) {
	raw, present, err := b.read(r, b.quotaKey())
	if err != nil {
		return 0, false, err
	}
	if n, ok := decodeSize(raw); present && ok {
		return n, true, nil
	}
	if c := b.quota.shared.Load(); c != nil {
		size, err = c.recallSize(r, b)
		return size, size == 0, err
	}
	for i, prefix := range [][]byte{b.prefix(0), b.pageKey("")} {
		o := actor.ListOptions{End: []string{"", shard.Scratch}[i]}
		for more := true; more; {
			var entries []actor.Entry
			if entries, more, err = b.listIn(r, prefix, o, 1<<20); err != nil {
				return 0, false, err
			}
			for _, e := range entries {
				size += int64(len(e.Key) + len(hosting.SharedBytes(e.Value)))
				o.Start = e.Key + "\x00"
			}
		}
	}
	return size, size == 0, nil
}

// emptied returns the write that removes the record when all data is removed. Call it with quota.mu
// held.
func (b *instance) emptied() ([]shard.Write, error) {
	if b.limit() == 0 {
		return b.unmeasured()
	}
	return []shard.Write{{Key: b.quotaKey(), Delete: true}}, nil
}
