package rewind

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
)

// Selection says which objects a rewind of many objects concerns.
type Selection struct {
	Class, Prefix string
	Version       string // a result of Config.ResolveVersion; empty: all changes count
}

// Changed is a selected object.
type Changed = plan.Changed

// selectChanged returns the objects of a shard whose data has changed between two restore points,
// sorted. It reads only the backup, so the same points always give the same objects.
func (s *Service) selectChanged(ctx context.Context, in ring.ShardID, from, to *backup.Point,
	q Selection) ([]Changed, error) {
	sel := plan.NewSelector(q.Version, from.Name.Number, to.FileOf)
	err := readChanges(ctx, in, from, to, q, sel)
	if errors.Is(err, backup.ErrGap) {
		return nil, fmt.Errorf("the backup has a gap after restore point %s, so it does not tell "+
			"which objects have changed; choose a point after the gap, which `backup list` shows, "+
			"or rewind the objects one by one", from.Bookmark)
	} else if err != nil {
		return nil, err
	}

	if keys := sel.Unstamped(q.Class); keys != nil {
		err := from.Replay(ctx, backup.Selection{Shards: []ring.ShardID{in}, Keys: keys},
			func(_ ring.ShardID, ws []shard.Write) error {
				sel.AddEarlier(ws)
				return nil
			})
		if err != nil {
			return nil, err
		}
	}
	return sel.End(q.Class)
}

// selectRewound returns the objects that the rewind with an undo point has changed, and that are
// not back at that point.
func selectRewound(ctx context.Context, in ring.ShardID, undo, to *backup.Point,
	q Selection) (all []Changed, _ error) {
	moments, err := readClosed(ctx, in, undo, q)
	if err != nil || len(moments) == 0 {
		return nil, err
	}

	sel := plan.NewUndoSelector(moments, undo.Name.Number, to.FileOf)
	switch err := readChanges(ctx, in, undo, to, q, sel); {
	case errors.Is(err, backup.ErrGap): // the undo still works, but any object may have new writes
		for _, key := range slices.Sorted(maps.Keys(moments)) {
			all = append(all, Changed{Key: key, HasLaterWrites: true})
		}
		return all, nil
	case err != nil:
		return nil, err
	}
	return sel.End(q.Class)
}

// readClosed returns the objects that were closed for the rewind of their class at a restore point.
// It maps their keys to the restore points that they were about to get.
func readClosed(ctx context.Context, in ring.ShardID, at *backup.Point,
	q Selection) (map[string]string, error) {
	moments := map[string]string{}
	keys := []shard.ObjectRange{shard.PrefixRange(shard.RewindKey(q.Class, q.Prefix))}
	err := at.Replay(ctx, backup.Selection{Shards: []ring.ShardID{in}, Keys: keys},
		func(_ ring.ShardID, ws []shard.Write) error {
			for _, w := range ws {
				_, key, _ := shard.ParseRewindKey(w.Key)
				if rec, _ := shard.DecodeRewind(w.Value); rec.Job != "" && rec.Undo == "" {
					moments[key] = rec.Moment
				} else {
					delete(moments, key)
				}
			}
			return nil
		})
	return moments, err
}

// readChanges passes the writes between two restore points to a selector.
func readChanges(ctx context.Context, in ring.ShardID, from, to *backup.Point, q Selection,
	sel *plan.Selector) error {
	storage, records := shard.ObjectRanges(q.Class, q.Prefix, "", "")
	return to.ReplayChanges(ctx, from, in, []shard.ObjectRange{storage, records},
		func(file uint64, ws []shard.Write) error {
			sel.Add(file, ws)
			return nil
		})
}
