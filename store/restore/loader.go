package restore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/shard"
)

// batchBytes is how much the loader collects before it commits.
const batchBytes = 2 << 20

// loader puts writes of old shards into the groups of a new directory. Writes of one old shard must
// come in order.
type loader struct {
	Settings
	noAlarms bool
	carry    *Carry          // may be nil
	carried  []byte          // its value so far
	overdue  *overdueCounter // nil while a standby follows
	held     *oldHolds
	e        *store.Engine // nil in a dry run, which only checks the writes
	b        *store.Batch
}

// open creates the directory and its groups, as the first ring of one node has them. Their data is
// then part of the state at the first index, which a new replica can only get as a snapshot.
func (l *loader) open(dir string, opts store.Options) (err error) {
	if l.e, err = store.BeginRestore(dir, opts); err != nil {
		return err
	}
	l.b = l.e.NewBatch()
	// The IDs of replicas depend neither on the cluster's ID nor on the address.
	self := ring.Member{ID: l.e.Identity().Node, Addr: "unknown"}
	first, err := ring.First(ring.ClusterID{1}, []ring.Member{self}, l.Shards, l.Replicas)
	if err != nil {
		return err
	}
	for s := range ring.ShardID(l.Shards) {
		id := first.Shard(s).Replicas[0].ID
		if _, err := replica.CreateLog(l.e, s.Group(), id, []ring.ReplicaID{id}); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) close() error {
	if l.e == nil {
		return nil
	}
	return errors.Join(l.b.Close(), l.e.Close())
}

func (l *loader) apply(ctx context.Context, old ring.ShardID, ws []shard.Write) error {
	for _, w := range ws {
		l.held.addWrite(old, w)
		w, class, key, err := Route(w, l.noAlarms)
		if err != nil {
			return fmt.Errorf("cannot restore shard %d: %w", old, err)
		}
		if class == "" {
			continue
		}
		if l.overdue != nil {
			l.overdue.addWrite(class, w)
		}
		l.carry.see(w, &l.carried)
		if l.e != nil {
			if err := l.write(ring.ShardOf(class, key, l.Shards), w); err != nil {
				return err
			}
		}
	}
	return context.Cause(ctx)
}

func (l *loader) write(s ring.ShardID, ws ...shard.Write) error {
	l.b.ApplyWrites(s.Group(), ws)
	if l.b.Len() < batchBytes {
		return nil
	}
	return l.b.Commit(false)
}

// finish reads what the shards hold now, adds the records that are made anew, and completes the
// directory.
func (l *loader) finish(ctx context.Context, r *Report, progress progressFunc) error {
	if err := l.b.Commit(false); err != nil {
		return err
	}
	r.Restored = time.UnixMicro(time.Now().UnixMicro()).UTC()
	for s := range ring.ShardID(l.Shards) {
		progress("finishing", int64(s), int64(l.Shards))
		versions, uses := map[string]int{}, map[string]bool{}
		var working []byte // begins the records of the object that was counted last
		var ws []shard.Write
		var errHold error
		state := l.e.StateReader(s.Group())
		err := state.Scan(nil, nil, false, func(key, value []byte) bool {
			r.count(key, value)
			class, name, rest, ok := shard.ParseObject(key)
			if !ok || shard.IsObjectKey(key) {
				return ctx.Err() == nil
			}
			if shard.IsRecord(key, shard.Uses) {
				uses[string(class)] = true
			}
			if object := key[:len(key)-len(rest)]; !bytes.Equal(object, working) &&
				shard.IsRecord(key, shard.Work|shard.Listed|shard.Fires) {
				working = bytes.Clone(object)
				r.Working++
				hold, err := l.held.planObject(state, string(class), string(name))
				ws, errHold = append(ws, hold...), cmp.Or(errHold, err)
			}
			if rest[0] == shard.MetaState {
				versions[string(class)] = max(versions[string(class)], readVersion(value))
			}
			return ctx.Err() == nil
		})
		if err := errors.Join(err, errHold, context.Cause(ctx)); err != nil {
			return err
		}
		ws = append(ws, planMarks(r.Restored, r.HeldSince)...)
		for class, v := range versions {
			ws = append(ws,
				shard.Write{Key: shard.StateKey(class), Value: shard.AppendVersion(nil, v)})
		}
		for class := range uses {
			ws = append(ws, shard.Write{Key: shard.UsesKey(class), Value: []byte{}})
		}
		if err := l.write(s, ws...); err != nil {
			return err
		}
	}
	return l.complete(r)
}

// readVersion decodes a state version. A class without a record is not looked at, so an unreadable
// version needs one too.
func readVersion(b []byte) int {
	if v, ok := shard.DecodeVersion(b); ok {
		return v
	}
	return 1
}

// planMarks returns the records that each new shard gets. Without a hold, it removes the one that
// an interrupted attempt may have left in a standby.
func planMarks(restored, heldSince time.Time) []shard.Write {
	var hold shard.Hold
	if !heldSince.IsZero() {
		hold.Since = heldSince.UnixMilli()
	}
	return []shard.Write{{Key: shard.RestoredKey(), Value: shard.AppendRestored(nil, restored)},
		hold.Write("", "")}
}

// complete makes the directory one on which a node starts.
func (l *loader) complete(r *Report) error {
	if err := l.b.Commit(false); err != nil {
		return err
	}
	if err := storeOrigin(l.e, r); err != nil {
		return err
	}
	return l.e.FinishRestore(l.Shards, l.Replicas, l.Timing)
}
