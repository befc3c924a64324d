package replica

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// BenchmarkCopyLogs reads what a round of a backup reads, in the worst case: each record of the
// journal has an entry of every group. So a read of uncached entries visits all records.
func BenchmarkCopyLogs(b *testing.B) {
	for _, c := range []struct{ groups, entries, size, memory int }{
		{1, 100_000, 50, 0}, {64, 1000, 50, 0}, {64, 1000, 1000, 0},
		{64, 1000, 1000, 3 * keepCacheBytes},
	} {
		b.Run(fmt.Sprintf("%+v", c), func(b *testing.B) {
			e := openSmallJournal(b, vfs.NewMem(), 0)
			logs := make([]*LogStore, c.groups)
			for g := range logs {
				var err error
				logs[g], err = CreateLog(e, ring.GroupID(g), 1, []ring.ReplicaID{1})
				noErr(b, err)
				logs[g].cacheAfter(0, c.memory/c.groups)
			}
			batch := e.NewBatch()
			defer batch.Close()
			for i := range uint64(c.entries) {
				w := shard.Write{Key: fmt.Append(nil, "key", i%100),
					Value: bytes.Repeat([]byte{1}, c.size)}
				entry := &raftpb.Entry{Index: new(i + 2), Term: new(uint64(1)),
					Data: shard.AppendWrite(shard.AppendBatchHead(nil, 0, i+1, 1), &w)}
				for _, l := range logs {
					noErr(b, l.Stage(batch, nil, []*raftpb.Entry{entry}))
				}
				noErr(b, batch.Commit(false))
			}
			for b.Loop() {
				for _, l := range logs {
					entries, err := l.entries(2, uint64(c.entries)+2, 1<<30)
					noErr(b, err)
					_, _, err = Effects(shard.Position{Index: 1}, entries)
					noErr(b, err)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*c.groups*c.entries), "ns/entry")
		})
	}
}
