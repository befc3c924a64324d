package stored

import (
	"bytes"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// Pages calls fn for the pages of an object's files, in order and starting at from, until fn
// returns false. The value is valid only during the call.
func Pages(r shard.Reader, id actor.ID, from string,
	fn func(name string, value []byte) bool) error {
	prefix := shard.PagePrefix(id.Class, id.Key)
	return r.Scan(append(bytes.Clone(prefix), from...), shard.PrefixEnd(prefix), false,
		func(k, v []byte) bool { return fn(string(k[len(prefix):]), v) })
}

// Page returns one page.
func Page(r shard.Reader, id actor.ID, name string) ([]byte, error) {
	value, _, err := r.Get(append(shard.PagePrefix(id.Class, id.Key), name...))
	return value, err
}
