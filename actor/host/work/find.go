package work

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/store/shard"
)

// Find returns the entries of one shard that may get onto a page. It leaves out objects that have
// expired and are not deleted yet. r must not change meanwhile: a deletion between the reads of an
// entry and of its expiry would let the entry pass.
func Find(r shard.Reader, q *index.Request, p *index.Page, now int64) (all []index.Entry, _ error) {
	start, end, ok := p.Range()
	if !ok {
		return nil, nil
	}
	prefix := shard.IndexPrefix(q.Class, q.Index)
	var failed error
	err := r.Scan(slices.Concat(prefix, start), slices.Concat(prefix, end), q.Reverse,
		func(key, value []byte) bool {
			at, expired := key[len(prefix):], false
			expired, failed = Stored(r, actor.ID{Class: q.Class, Key: index.KeyAt(at)}).Expired(now)
			if !expired {
				all = append(all, index.Entry{Position: bytes.Clone(at), Value: bytes.Clone(value)})
			}
			return failed == nil && len(all) < q.Limit
		})
	return all, cmp.Or(failed, err)
}
