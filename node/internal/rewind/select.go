package rewind

import (
	"context"
	"errors"
	"fmt"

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
	storage, records := shard.ObjectRanges(q.Class, q.Prefix, "", "")
	err := to.ReplayChanges(ctx, from, in, []shard.ObjectRange{storage, records},
		func(file uint64, ws []shard.Write) error {
			sel.Add(file, ws)
			return nil
		})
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
