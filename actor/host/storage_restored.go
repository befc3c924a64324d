package host

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/store/shard"
)

// Restored implements actor.State.Restored: the later of the shard's restore and the object's
// rewind.
func (b *instance) Restored(ctx context.Context) (time.Time, error) {
	if _, err := b.enter(ctx); err != nil {
		return time.Time{}, err
	}
	id := b.root()
	var last time.Time
	for _, key := range [...][]byte{shard.RestoredKey(),
		shard.MetaKey(id.Class, id.Key, shard.MetaRestored)} {
		raw, ok, err := b.recall(key)
		if err != nil {
			return time.Time{}, err
		}
		if !ok {
			continue
		}
		at, ok := shard.DecodeRestored(raw)
		if !ok {
			return time.Time{}, b.Fail("read", fmt.Errorf("the time of a restore is %x", raw))
		}
		if at.After(last) {
			last = at.UTC()
		}
	}
	return last, nil
}
