package clustertest

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

// TestUpgradeOfAMirror lets the last release and this version take turns at one file.
func TestUpgradeOfAMirror(t *testing.T) {
	slowtest.Step(t, "upgrade")
	old := buildRevision(t, lastRelease)
	url := t.TempDir()
	files, err := bucket.Open(url)
	if err != nil {
		t.Fatal(err)
	}
	c := backuptest.New(t, files, 1, 2)
	put := func(object, key string, value any) {
		b, _ := actor.Marshal(value)
		c.Commit("Cart", object,
			shard.Write{Key: append(shard.ObjectPrefix("Cart", object), key...), Value: b})
		c.StorePoint()
	}
	out := filepath.Join(t.TempDir(), "all.db")
	want := func(query, want string) {
		t.Helper()
		if got := fmt.Sprint(queryFile(t, out, query)); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}

	put("still", "n", 1)
	for round := 1; round <= 6; round++ {
		year := 2020 + round
		put("a", "at", time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC))
		put("#1", program.OldIDKey, "a")
		exported := fmt.Sprintf(`[[{"$time":"%d-01-01T00:00:00Z"}]]`, year)
		if round%2 == 1 {
			runShell(t, fmt.Sprintf("%q mirror --from %q --out %q", old, url, out))
		}
		if round == 3 { // the view must not have the value of round 2
			want(`SELECT instr(value, '2023') > 0 FROM "Cart._plain" WHERE key = 'at'`, "[[1]]")
			continue
		}

		cmdtest.Run(t, "mirror", "--from", url, "--out", out).Want(t, 0)
		want(`SELECT value FROM "Cart._storage" WHERE key = 'at'`, exported)
		want(`SELECT value ->> '$' FROM "Cart._plain" ORDER BY key`,
			fmt.Sprintf("[[%d-01-01T00:00:00.000Z] [1]]", year))
		want(`SELECT key, changed FROM _objects ORDER BY key`,
			fmt.Sprintf("[[a %d] [still 1]]", round))
	}
}
