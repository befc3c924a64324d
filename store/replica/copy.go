package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// A backup copies logs and states while the replicas run. The driver's goroutine only finds the
// replica; the caller's goroutine reads. Meanwhile the log may be truncated, a snapshot may replace
// it, and the replica may be removed. So each read ends with a check that the replica still runs.

var (
	// ErrBehind means that this node has no replica of the shard, or one that is not that far.
	ErrBehind = errors.New("replica: this node has no replica of the shard that has come that far")
	// ErrTruncated means that this node's log no longer has the entries.
	ErrTruncated = errors.New("replica: the log no longer has these entries")
)

// reached returns the replica of a shard if it has decided the entry at index. Only the driver's
// goroutine calls it.
func (d *Driver) reached(s ring.ShardID, index uint64) (*member, error) {
	m := d.groups[s.Group()]
	// A replica that waits for its first snapshot is empty, but the shard is not.
	if m == nil || m.halted || m.g.Position().Index < max(index, bootIndex) {
		return nil, ErrBehind
	}
	return m, nil
}

// ReadLog returns what took effect in the entries after from, up to the index to: each key's last
// write, and the removals of ranges. Applied in order, they lead from one state to the other. If
// the entries have more than maxBytes, it reads fewer, but one at least; reached says how far it
// came. The writes alias the log's entries and must not be changed. Safe from any goroutine.
func (d *Driver) ReadLog(ctx context.Context, s ring.ShardID, from shard.Position, to uint64,
	maxBytes int) (ws []shard.Write, reached shard.Position, err error) {
	if to < from.Index {
		return nil, from, fmt.Errorf("replica: cannot read the log of %v from %d back to %d",
			s.Group(), from.Index, to)
	}
	var m *member
	if err := d.on(ctx, func() (err error) {
		m, err = d.reached(s, to)
		return err
	}); err != nil {
		return nil, from, err
	}
	if to == from.Index {
		return nil, from, nil
	}
	entries, err := m.log.entries(from.Index+1, to+1, uint64(max(maxBytes, 0)))
	switch {
	case m.dropped.Load():
		return nil, from, ErrBehind
	case errors.Is(err, raft.ErrCompacted):
		return nil, from, ErrTruncated
	case err != nil:
		return nil, from, err
	}
	return Effects(from, entries)
}

// Effects steps the fence over the committed entries that follow from. It returns what ReadLog
// does. A log also has batches that the fence refused: their callers were never told of success,
// and no replica has their writes.
func Effects(from shard.Position, entries []*raftpb.Entry) ([]shard.Write, shard.Position, error) {
	var c shard.Command
	var last lastWrites
	at := from
	for _, e := range entries {
		f, err := retrace(nil, at.Fence, &c, e)
		if err != nil {
			return nil, from, err
		}
		if e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 && c.Kind == shard.KindBatch &&
			f != at.Fence {
			for i := range c.Writes {
				last.add(&c.Writes[i])
			}
		}
		at = shard.Position{Index: e.GetIndex(), Fence: f}
	}
	return last.all(), at, nil
}

// lastWrites collects the last write of each key, and all removals of ranges. Its memory grows with
// the keys and not with the writes, because a busy object writes the same few again and again.
//
// It also keeps a key's last write before each stamp of its object. Otherwise a version whose
// writes were overwritten would seem never to have written.
type lastWrites struct {
	writes   []shard.Write
	place    map[string]int // of each key in writes; the keys alias the writes
	ranges   int            // writes[ranges:] has no removal of a range
	replaced []int          // places of writes whose key was written again after such a removal
	stamps   map[string]int // the place of each object's last stamp, by nameObject
}

// nameObject returns the part of a key that names its object, or nil.
func nameObject(key []byte) []byte {
	_, _, rest, ok := shard.ParseObject(key)
	if !ok {
		return nil
	}
	return key[1 : len(key)-len(rest)]
}

func (l *lastWrites) add(w *shard.Write) {
	if w.IsRange() {
		l.writes = append(l.writes, *w)
		l.ranges = len(l.writes)
		return
	}
	if _, ok := shard.ParseStamp(w); ok {
		if l.stamps == nil {
			l.stamps = make(map[string]int)
		}
		l.stamps[string(nameObject(w.Key))] = len(l.writes)
	}

	key := unsafe.String(unsafe.SliceData(w.Key), len(w.Key))
	switch i, ok := l.place[key]; {
	case ok && l.isBeforeStamp(i):
	case ok && i >= l.ranges:
		l.writes[i] = *w
		return
	case ok:
		l.replaced = append(l.replaced, i)
	case l.place == nil:
		l.place = make(map[string]int)
	}
	l.place[key] = len(l.writes)
	l.writes = append(l.writes, *w)
}

// isBeforeStamp reports whether the write at a place is the last stamp of its object, or precedes it.
func (l *lastWrites) isBeforeStamp(place int) bool {
	if l.stamps == nil {
		return false
	}
	last, ok := l.stamps[string(nameObject(l.writes[place].Key))]
	return ok && place <= last
}

func (l *lastWrites) all() []shard.Write {
	slices.Sort(l.replaced)
	kept := l.writes[:0]
	for i, w := range l.writes {
		if len(l.replaced) > 0 && l.replaced[0] == i {
			l.replaced = l.replaced[1:]
		} else {
			kept = append(kept, w)
		}
	}
	return kept
}

// ReadPage returns a shard's keys after the key after, in ascending order; nil means from the
// beginning. They have maxBytes at most, but there is one at least if any is left. All are of the
// state at index, which is atLeast or later. The caller owns them. Safe from any goroutine.
func (d *Driver) ReadPage(ctx context.Context, s ring.ShardID, after []byte, atLeast uint64,
	maxBytes int) (ws []shard.Write, index uint64, more bool, err error) {
	f, err := d.freeze(ctx, s, atLeast)
	if err != nil {
		return nil, 0, false, err
	}
	defer f.Close()
	size := 0
	err = f.Export(after, func(key, value []byte) error {
		size += shard.WriteSize(&shard.Write{Key: key, Value: value})
		if more = size > maxBytes && len(ws) > 0; more {
			return errChunkFull
		}
		b := slices.Concat(key, value)
		ws = append(ws, shard.Write{Key: b[:len(key):len(key)], Value: b[len(key):]})
		return nil
	})
	if err != nil && !errors.Is(err, errChunkFull) {
		return nil, 0, false, err
	}
	return ws, f.Index, more, nil
}

// freeze returns a shard's stored state, once that includes the entry at index.
func (d *Driver) freeze(ctx context.Context, s ring.ShardID, index uint64) (*FrozenState, error) {
	for {
		var m *member
		stored := make(chan struct{})
		if err := d.on(ctx, func() (err error) {
			if m, err = d.reached(s, index); err == nil {
				m.whenStored(index, func() { close(stored) })
			}
			return err
		}); err != nil {
			return nil, err
		}
		select {
		case <-stored:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		f, err := m.state.Freeze()
		if m.dropped.Load() {
			err = ErrBehind
		}
		if err == nil && f.Index >= index {
			return f, nil
		}
		if f != nil {
			_ = f.Close() // nothing was read
		}
		if err != nil {
			return nil, err
		}
	}
}

// whenStored hands the tasks up to index to the appender, and calls done when it has stored them.
// Under a lease some may have to wait for a further call: see store.
func (m *member) whenStored(index uint64, done func()) {
	if m.handed < index {
		m.flush()
		m.d.apply()
	}
	m.d.disk.add(appendJob{m: m, flushed: done})
	m.d.disk.submit()
}
