package stored

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// UsesMessages reports whether messages of an object wait, or it has received any.
func UsesMessages(r shard.Reader, id actor.ID) (bool, error) {
	return shard.HasRecords(r, id.Class, id.Key, shard.Post)
}

// withoutExpired removes the objects that have expired by now and only wait to be deleted. One
// whose messages wait stays, because those outlast it. So does a closed one: see closedIn.
func withoutExpired(r shard.Reader, ids []actor.ID, now int64) (out []actor.ID, err error) {
	uses := false
	for i, id := range ids {
		if i == 0 || id.Class != ids[i-1].Class {
			if _, uses, err = r.Get(shard.UsesKey(id.Class)); err != nil {
				return nil, err
			}
		}
		if !uses || !isGone(r, id, now) {
			out = append(out, id)
		}
	}
	return out, nil
}

// isGone is false for an object that cannot be read. It stays listed, so that an export names it.
func isGone(r shard.Reader, id actor.ID, now int64) bool {
	if expired, _ := work.Stored(r, id).Expired(now); !expired {
		return false
	}
	if closed, err := Closed(r, id); closed != nil || err != nil {
		return false
	}
	sends, err := shard.HasRecords(r, id.Class, id.Key, shard.Post|shard.Listed)
	return !sends && err == nil
}
