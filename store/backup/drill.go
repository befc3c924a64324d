package backup

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// isRestoreTest reports whether the cluster was only a test of its source's backup: it was restored
// with a hold, nothing of it was ever resumed, and the source took a restore point after the
// restore and after this cluster last changed an object.
//
// The time of the restore counts, not that of the restore point: a recovery to an earlier point has
// a source with later files too. And calls run under a hold, so a recovery may serve clients before
// it is resumed. In doubt it is no test, because passing over a recovery would lose its writes.
func (b *Backup) isRestoreTest(ctx context.Context, source *Backup) (bool, error) {
	last := source.head.Log.Last
	if last.Millis <= b.Origin().Millis {
		return false, nil
	}
	changed, err := b.changedSince(ctx, last.time())
	if changed || err != nil {
		return false, err
	}
	return b.isHeldSince(ctx, last.time())
}

// MayBeChangedTest reports whether the cluster was restored with a hold, was never resumed, and has
// changed objects. Beside an idle source, a restore test with calls looks just like a recovery.
func (b *Backup) MayBeChangedTest(ctx context.Context) (bool, error) {
	if !b.Origin().Restored {
		return false, nil
	}
	if held, err := b.isHeldSince(ctx, b.head.Log.Last.time()); !held {
		return false, err
	}
	return b.changedSince(ctx, time.Time{})
}

// isHeldSince reports whether the cluster was restored before t, and is still held whole.
func (b *Backup) isHeldSince(ctx context.Context, t time.Time) (bool, error) {
	p, err := b.Find(ctx, When{end: true})
	if err != nil || slices.ContainsFunc(p.Shards, func(s ShardPoint) bool { return s.Missing }) {
		return false, err
	}
	for _, shards := range [][]ring.ShardID{{0}, nil} { // one shard settles most cases
		records, err := p.readHolds(ctx, shards)
		if err != nil {
			return false, err
		}
		for _, r := range records {
			if !r.isUntouchedSince(t) {
				return false, nil
			}
		}
	}
	return true, nil
}

// changedSince reports whether an object may have changed at or after a time.
func (b *Backup) changedSince(ctx context.Context, since time.Time) (bool, error) {
	var u unpacker
	changed := false
	note := func(ws []shard.Write) error {
		changed = changed || slices.ContainsFunc(ws, func(w shard.Write) bool {
			_, _, _, ofObject := shard.ParseObject(w.Key)
			return ofObject
		})
		return nil
	}
	for at := b.head.Log.File; !changed && at.Number > 0 && !at.time().Before(since); {
		o, err := b.openLog(ctx, at, 0)
		if err != nil {
			return false, err
		}
		if at.Number > 1 && o.Log.lastGap() == at.Number { // so does every archived copy
			return true, nil
		}
		for i := 0; i < len(o.Sections) && !changed; i++ {
			data, err := b.section(ctx, o, &o.Sections[i])
			if err == nil {
				err = u.unpack(o.Path, &o.Sections[i], data, note)
			}
			if err != nil {
				return false, err
			}
		}
		at = o.Log.Prev
	}
	return changed, nil
}

// holdRecords has one shard's holds and the time of its restore, by key.
type holdRecords map[string][]byte

// readHolds returns the records of some shards, or with nil of all.
func (p *Point) readHolds(ctx context.Context,
	shards []ring.ShardID) (map[ring.ShardID]holdRecords, error) {
	all := map[ring.ShardID]holdRecords{}
	for s := range ring.ShardID(len(p.Shards)) {
		if shards == nil || slices.Contains(shards, s) {
			all[s] = holdRecords{}
		}
	}
	start, end := shard.HoldRange()
	keys := []shard.ObjectRange{{Start: start, End: end}, shard.PrefixRange(shard.RestoredKey())}
	return all, p.Replay(ctx, Selection{Shards: shards, Keys: keys},
		func(s ring.ShardID, ws []shard.Write) error {
			for _, w := range ws {
				switch {
				case w.IsRange():
					maps.DeleteFunc(all[s],
						func(key string, _ []byte) bool { return w.Removes([]byte(key)) })
				case w.Delete:
					delete(all[s], string(w.Key))
				default:
					all[s][string(w.Key)] = w.Value
				}
			}
			return nil
		})
}

// isUntouchedSince reports whether the shard was restored before a time, and is still held whole.
func (r holdRecords) isUntouchedSince(t time.Time) bool {
	for key, value := range r {
		if _, _, ok := shard.ParseHoldKey([]byte(key)); ok && shard.DecodeHold(value).Resumed {
			return false
		}
	}
	restored, ok := shard.DecodeRestored(r[string(shard.RestoredKey())])
	return ok && restored.Before(t) && r[string(shard.HoldKey("", ""))] != nil
}
