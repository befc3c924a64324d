package post

import (
	"cmp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/store/shard"
)

// Head is what is known of a stored message without its record.
type Head struct {
	Ref
	To      actor.ID
	Failure retry.Failure
}

// Heads returns the stored messages of a sender in order. Unlike Each it reads no arguments, of
// which a sender may have more than 640 MiB.
func Heads(r shard.Reader, from actor.ID) ([]Head, error) {
	o := Office{senders: map[actor.ID]*sender{}, failing: map[*item]struct{}{}}
	var all []found
	var bad error
	prefix := shard.PostKey(from.Class, from.Key, nil)
	err := r.Scan(prefix, shard.PrefixEnd(prefix), false, func(key, value []byte) bool {
		all, bad = o.read(all, key, value)
		return bad == nil
	})
	if err = cmp.Or(err, bad); err != nil {
		return nil, err
	}
	heads := make([]Head, len(all))
	for i, f := range all {
		heads[i] = Head{f.Ref, f.to, f.failure}
	}
	return heads, nil
}
