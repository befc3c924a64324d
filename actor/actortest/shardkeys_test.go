package actortest

import (
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/host"
)

// ShardKeys returns all keys of the test's shard.
func (o *Object[T]) ShardKeys() []string {
	o.waitIdle()
	o.w.s.mu.Lock()
	defer o.w.s.mu.Unlock()
	return slices.Sorted(maps.Keys(maps.Collect(o.w.s.data.all())))
}

// UpdateToNoClass goes on with a build that has no class at all.
func (o *Object[T]) UpdateToNoClass() {
	h, err := host.New(nil, o.w.c.host)
	if err == nil {
		err = o.w.host().Close(o.w.ctx)
	}
	if err != nil {
		o.w.t.Fatal(err)
	}
	o.w.s.give(h)
}
