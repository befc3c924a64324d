package restore

import (
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/overdue"
	"github.com/ringfence/ringfence/store/shard"
)

func TestReportCountsOverdueWork(t *testing.T) {
	id, later := actor.ID{Class: "C", Key: in(0)}, time.Now().Add(time.Hour).UnixMilli()
	due := func(at int64, part string) shard.Write {
		return put(shard.DueKey(at, "C", id.Key, part), "")
	}
	fired := shard.Write{Key: shard.AlarmKey(4, "Fired", "k"), Delete: true}
	m := post.Message{To: id, Method: "M"}
	from := backupOf(t, map[ring.ShardID][]shard.Write{0: slices.Concat(
		m.Writes(id, 1), m.Writes(id, 2), []shard.Write{
			put(fired.Key, ""), fired, fired,
			put(shard.AlarmKey(5, "B", "k"), ""), put(shard.AlarmKey(later, "B", "later"), ""),
			due(5, work.PartSchedules), due(5, work.PartSchedules), due(5, work.PartExpiry),
			due(5, shard.PartReceipts), due(5, post.PartRetry+"1")})})
	for _, cfg := range []Config{{}, {DryRun: true}, {DryRun: true, NoAlarms: true}} {
		cfg.Data, cfg.Bucket, cfg.Store = "new", from, options(vfs.NewMem())
		r, err := Run(t.Context(), cfg)
		must(t, err)
		want := []overdue.Count{{Class: "B", Alarms: 1},
			{Class: "C", Schedules: 1, Messages: 2, Expiries: 1}}
		if cfg.NoAlarms {
			want = nil
		}
		if !slices.Equal(r.Overdue, want) {
			t.Errorf("dry run %t: got %+v, want %+v", cfg.DryRun, r.Overdue, want)
		}
	}
}
