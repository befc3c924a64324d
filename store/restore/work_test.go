package restore

import (
	"maps"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

func TestKeysOfWork(t *testing.T) {
	a, b := in(0), in(1)
	meta := func(object string, record byte, rest string) shard.Write {
		return put(append(shard.MetaKey("C", object, record), rest...), "v")
	}
	schedules := shard.MetaKey("C", a, shard.MetaSchedules)
	gone := []shard.Write{put(shard.UsesKey("Other"), ""), meta(a, shard.MetaSchedules, "nold"),
		{Key: schedules, End: shard.PrefixEnd(schedules), Delete: true}}
	fires := []shard.Write{meta(a, shard.MetaSchedules, "h"), meta(a, shard.MetaExpiry, ""),
		meta(a, shard.MetaHold, ""), meta(a, shard.MetaMessages, "1"),
		put(shard.DueKey(5, "C", a, "m\x00\x01"), ""), put(shard.PostKey("C", a, nil), ""),
		put(shard.PostKey("C", a, []byte{0, 1}), "v")}
	stays := map[string][]shard.Write{
		a: {meta(a, shard.MetaReceipts, "origin"), put(shard.StartedKey("C", a), ""),
			put(shard.DueKey(5, "C", a, shard.PartReceipts), "")},
		b: {meta(b, shard.MetaIndexes, ""), put(shard.IndexKey("C", "i", []byte{1, 0}, b), "v")}}
	from := backupOf(t, map[ring.ShardID][]shard.Write{0: slices.Concat(gone, fires, stays[a]),
		1: stays[b]})
	for shards, noAlarms := range map[int]bool{1: false, 2: true, 7: false} {
		fs := vfs.NewMem()
		r, err := Run(t.Context(), Config{Data: "new", Bucket: from, Store: options(fs),
			Settings: Settings{Shards: shards}, NoAlarms: noAlarms})
		must(t, err)
		want := make([]map[string]string, shards)
		for s := range want {
			want[s] = map[string]string{
				string(shard.RestoredKey()): string(shard.AppendRestored(nil, r.Restored))}
		}
		for object, ws := range stays {
			if object == a && !noAlarms {
				ws = slices.Concat(ws, fires)
			}
			if object == b || !noAlarms {
				ws = slices.Concat(ws, []shard.Write{put(shard.UsesKey("C"), "")})
			}
			for _, w := range ws {
				want[ring.ShardOf("C", object, shards)][string(w.Key)] = string(w.Value)
			}
		}
		if got := contents(t, fs, "new"); !slices.EqualFunc(got, want, maps.Equal) {
			t.Errorf("%d shards:\n%q, want\n%q", shards, got, want)
		}
		if r.Alarms != 0 || r.Working != map[bool]int64{false: 1}[noAlarms] {
			t.Errorf("%d shards: %+v", shards, r)
		}
	}
}
