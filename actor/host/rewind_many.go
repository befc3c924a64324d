package host

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/ticket"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// ShardRewinding gives the rewind of a class access to one shard, under one token. It closes and
// opens many objects in each batch. The other steps are those of each object's [Rewinding].
type ShardRewinding struct {
	s    *ownedShard
	book *ticket.Book
	job  string
}

// recordsAtOnce is how many objects one batch closes or opens.
const recordsAtOnce = 256

// ShardRewinding returns the access for the rewind whose records have the job.
func (h *Host) ShardRewinding(s ring.ShardID, job string) (*ShardRewinding, *actor.Error) {
	w, err := h.Rewinding(s, actor.ID{}, shard.Rewind{})
	if err != nil {
		return nil, err
	}
	return &ShardRewinding{w.s, w.book, job}, nil
}

// Token returns the owner's token.
func (m *ShardRewinding) Token() shard.Token { return m.s.lease.Token() }

// Lost reports whether the token has ended.
func (m *ShardRewinding) Lost() bool { return m.s.over.Load() }

// Stored returns a reader of what the shard has applied.
func (m *ShardRewinding) Stored() shard.Reader { return m.s.lease }

// Closed returns the objects that the rewind has closed, under any token, in no order.
func (m *ShardRewinding) Closed() (all []*Rewinding) {
	for id, rec := range m.s.closed.all() {
		if rec.Job == m.job {
			all = append(all, &Rewinding{m.s, m.book, id, rec})
		}
	}
	return all
}

// Close closes the open ones among the objects with rec. It returns those that other rewinds have
// closed, with their records.
func (m *ShardRewinding) Close(ids []actor.ID,
	rec shard.Rewind) (map[actor.ID]shard.Rewind, error) {
	rec.Job, rec.Token = m.job, m.Token()
	value := shard.AppendRewind(nil, rec)
	taken := map[actor.ID]shard.Rewind{}
	for ids := range slices.Chunk(ids, recordsAtOnce) {
		if m.s.gaugeSpace() == shard.SpaceShort { // the objects would be emptied, and stay closed
			return nil, noSpaceRefusal(ids[0])
		}
		err := m.note(ids[0], func() (ws []shard.Write) {
			for _, id := range ids {
				if old, closed := m.s.closed.get(id); !closed || old.IsPending() {
					ws = append(ws, shard.Write{Key: shard.RewindKey(id.Class, id.Key), Value: value})
				} else if old.Job != m.job {
					taken[id] = old
				}
			}
			return ws
		})
		if err != nil {
			return nil, err
		}
	}
	return taken, nil
}

// Settle is [Rewinding.Settle] for all closed objects, with one limit.
func (m *ShardRewinding) Settle(ctx context.Context, limit time.Duration) error {
	began, closed := time.Now(), m.Closed()
	for _, w := range closed {
		if err := w.drain(ctx, began, limit); err != nil {
			return err
		}
	}
	for _, w := range closed {
		if err := w.flush(); err != ErrReplaced { // one batch follows those of all objects
			return err
		}
	}
	return nil
}

// Flush waits until all that the shard has submitted is applied.
func (m *ShardRewinding) Flush() error {
	// The key never exists, and readers of the backup ignore its kind.
	none := shard.Write{Key: shard.CrashKey("", ""), Delete: true}
	return m.note(actor.ID{}, func() []shard.Write { return []shard.Write{none} })
}

// Abandon opens those of the objects whose data is untouched.
func (m *ShardRewinding) Abandon(objects []*Rewinding) error {
	for objects := range slices.Chunk(objects, recordsAtOnce) {
		err := m.note(objects[0].id, func() (ws []shard.Write) {
			for _, w := range objects {
				if rec, mine := w.Record(); mine && rec.Undo == "" {
					ws = append(ws, w.recordWrite(nil))
				}
			}
			return ws
		})
		if err != nil {
			return err
		}
	}
	return nil
}

var errNoWrites = errors.New("there is nothing to write")

// note is noteDurably for a batch that may be empty.
func (m *ShardRewinding) note(first actor.ID, plan func() []shard.Write) error {
	err := m.s.noteDurably(first, func() ([]shard.Write, error) {
		if ws := plan(); len(ws) > 0 {
			return ws, nil
		}
		return nil, errNoWrites
	}, nil)
	if err == errNoWrites {
		return nil
	}
	return err
}
