package restore

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

func TestHoldCoversEveryShardAndKeepsOlderLostTime(t *testing.T) {
	from := backupOf(t, map[ring.ShardID][]shard.Write{0: {shard.Hold{Since: 5}.Write("", "")}})
	for _, hold := range []bool{false, true} {
		fs := vfs.NewMem()
		r, err := Run(t.Context(), Config{Data: "new", Bucket: from, Store: options(fs), Hold: hold,
			Settings: Settings{Shards: 5}})
		must(t, err)
		if strings.Contains(fmt.Sprint(r.Notes), "was held") == hold {
			t.Errorf("hold %t: the notes are %q", hold, r.Notes)
		}
		for s, keys := range contents(t, fs, "new") {
			b, ok := keys[string(shard.HoldKey("", ""))]
			if ok != hold || ok && shard.DecodeHold([]byte(b)).Since != 5 {
				t.Errorf("hold %t: shard %d has %q", hold, s, b)
			}
		}
	}
}

func TestSecondHoldCountsNoLostTimeTwice(t *testing.T) {
	key, held, resumed := in(0), shard.Hold{Since: 5}.Write("", ""), shard.Hold{Resumed: true}
	for name, c := range map[string]struct {
		own  []shard.Write // in the object's shard
		want shard.Hold    // zero: since the restore point
	}{
		"held":           {[]shard.Write{held}, shard.Hold{Since: 5}},
		"shard resumed":  {},
		"class resumed":  {own: []shard.Write{held, resumed.Write("C", "")}},
		"object resumed": {own: []shard.Write{held, resumed.Write("C", key)}},
		"imported": {[]shard.Write{shard.Hold{Since: 3}.Write("C", key)},
			shard.Hold{Since: 3}},
		"renewed": {[]shard.Write{held, shard.Hold{ExpirySet: 9}.Write("C", key)},
			shard.Hold{Since: 5, ExpirySet: 9}},
	} {
		from, fs := backupOf(t, map[ring.ShardID][]shard.Write{1: {held},
			0: append(c.own, put(shard.MetaKey("C", key, shard.MetaExpiry), "1"))}), vfs.NewMem()
		r, err := Run(t.Context(), Config{Data: "new", Bucket: from, Store: options(fs), Hold: true,
			Settings: Settings{Shards: 5}})
		must(t, err)
		keys := contents(t, fs, "new")[ring.ShardOf("C", key, 5)]
		got, err := shard.FindHold(func(k []byte) ([]byte, bool, error) {
			b, ok := keys[string(k)]
			return []byte(b), ok, nil
		}, "C", key)
		must(t, err)
		if want := cmp.Or(c.want, shard.Hold{Since: r.Moment.Time.UnixMilli()}); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}
