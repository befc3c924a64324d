package restore

import (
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
