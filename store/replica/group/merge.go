package group

import (
	"bytes"

	"github.com/ringfence/ringfence/store/shard"
)

// appendWrites appends the writes from the batches that form one entry. If merge is set, it omits
// writes that the next batch overwrites, since a busy object tends to write the same keys
// repeatedly.
//
// Merging is safe only within one entry, which takes effect atomically. Across entries, the first
// batch could be acknowledged without its write, and the second could then be lost.
func appendWrites(buf []byte, batches []batch, merge bool) []byte {
	for i, b := range batches {
		var next []shard.Write
		if merge && i+1 < len(batches) {
			next = batches[i+1].writes
		}

		for j := range b.writes {
			// Calls to the same method write their keys in the same order, so comparing by position
			// is enough.
			if j >= len(next) || !replaces(&next[j], &b.writes[j]) {
				buf = shard.AppendWrite(buf, &b.writes[j])
			}
		}
	}
	return buf
}

func replaces(later, earlier *shard.Write) bool {
	return !later.IsRange() && !earlier.IsRange() && bytes.Equal(later.Key, earlier.Key)
}
