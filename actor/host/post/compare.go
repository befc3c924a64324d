package post

import (
	"bytes"
	"cmp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// Matches reports whether the stored messages of a sender, after the first skip, begin with want.
// Origins do not count. If last is set, no other message may follow.
func Matches(r shard.Reader, from actor.ID, skip int, want []Message, last bool) (bool, error) {
	var first Number
	prefix, count := HoldKey(from), 0
	err := r.Scan(prefix, shard.PrefixEnd(prefix), false, func(k, _ []byte) bool {
		if n, failure, ok := parseName(k[len(prefix):]); ok && !failure {
			if count++; count == skip+1 {
				first = n
			}
		}
		return true
	})
	if total := skip + len(want); err != nil || count < total || last && count > total {
		return false, err
	}
	if len(want) == 0 {
		return true, nil
	}
	err = Each(r, from, first, func(w *Waiting) bool {
		m := &want[0]
		if w.To != m.To || !bytes.Equal(w.Arg, m.Arg) || cmp.Or(cmp.Compare(w.Method, m.Method),
			cmp.Compare(w.ReplyTo, m.ReplyTo), cmp.Compare(w.Tag, m.Tag)) != 0 {
			return false
		}
		want = want[1:]
		return len(want) > 0
	})
	return len(want) == 0, err
}
