package nodetest_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/store/shard"
)

// The node starts with a committed stage of a facet, and a slow disk stretches its fold.
func TestToolsSeeTheWholeEventOfAFacet(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var writes []shard.Write
		for i := range 200 {
			writes = append(writes, facetItem(roomID, fmt.Sprintf("%03d", i), "a", "b"))
		}
		writes = append(writes, facetPages(roomID, 20, "a", "b")...)
		slices.SortFunc(writes, func(a, b shard.Write) int { return bytes.Compare(a.Key, b.Key) })
		folded, _ := startWithFacets(t, roomID, writes)
		want := readTree(folded, roomID)

		stage := parts.Stage{Object: roomID, Name: 1}
		staged := stage.CommitBy(actor.ID{Class: roomID.Class, Key: facetKey(roomID, "a", "b")})
		for i := range writes {
			staged = append(staged, stage.Store(writes[i:i+1])...)
		}
		c, b := nodetest.StartSmall(t, nil, memos(nil)), bucket.NewMemory()
		c.SlowDisk(0, 200*time.Millisecond)
		c.EditShard(roomID, memos(nil), b, staged...)
		if _, err := operator(c).FullMoment(t.Context()); err != nil {
			t.Fatal(err)
		}
		point, text := mustMoment(t, c), exportText(t, c)
		if n := len(readTree(c, roomID)); n == 0 || n >= 200 {
			t.Fatalf("%d keys are folded", n)
		}
		c.SlowDisk(0, 0)

		other := nodetest.StartSmall(t, nil, memos(nil))
		importText(t, other, text, ops.Refuse, false)
		wantTree(t, "export", other, roomID, want)

		at, err := backup.ParseWhen(point, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		restored := nodetest.StartRestored(t, restore.Config{Bucket: b, At: at,
			Settings: restore.Settings{Shards: 3}}, nil, memos(nil))
		time.Sleep(time.Minute)
		wantTree(t, "restore", restored, roomID, want)
		wantTree(t, "fold", c, roomID, want)

		mustRewind(t, c, roomID.Class, roomID.Key, point, "copy")
		wantTree(t, "rewind --as", c, actor.ID{Class: roomID.Class, Key: "copy"}, want)
		mustRewind(t, c, roomID.Class, roomID.Key, point, "")
		wantTree(t, "rewind", c, roomID, want)
	})
}
