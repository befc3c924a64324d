package clustertest

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var snapshotMB = flag.Int("snapshot.mb", 50, "size of the shard in TestSnapshotUnderLoad")

// A large shard that gets 10 MB of writes a second needs one snapshot, and bounded memory.
func TestSnapshotUnderLoad(t *testing.T) {
	slowtest.Only(t)
	const shards, writers, maxMiB = 4, 10, 1024
	first := cmdtest.StartNodes(t, 1, "--shards", fmt.Sprint(shards), "--timing", "slow",
		"--log-level", "info")[0]
	cl, err := client.Dial(t.Context(), []string{first.Listen}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var keys []string
	for i := 0; len(keys) < writers; i++ {
		if key := fmt.Sprint(i); ring.ShardOf("Map", key, shards) == 0 {
			keys = append(keys, key)
		}
	}
	var written atomic.Int64
	putMB := func(key string) {
		n, value := written.Add(1), make([]byte, 1e6)
		_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(value)
		arg := map[string][]byte{fmt.Sprint(n): value}
		if err := cl.Object("Map", key).Call(t.Context(), "Put", arg, nil); err != nil {
			t.Error(err)
		}
	}
	for i := 0; i < *snapshotMB && !t.Failed(); i++ {
		putMB(keys[i%writers])
	}
	t.Logf("filled: memory at most %v MiB", peakMiB(first))

	var wg sync.WaitGroup
	var stop atomic.Bool
	defer wg.Wait()
	defer stop.Store(true)
	began, pace := time.Now(), time.Tick(time.Second/10)
	for _, key := range keys {
		wg.Go(func() {
			for <-pace; !stop.Load(); <-pace {
				putMB(key)
			}
		})
	}
	at, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	second := &cmdtest.Node{Number: 2, Err: cmdtest.NewOutput(), Args: []string{"node", "--timing",
		"slow",
		"--data", t.TempDir(), "--listen", at[0].Listen, "--gossip", at[0].Gossip,
		"--http", at[0].HTTP, "--join", first.Args[slices.Index(first.Args, "--gossip")+1]}}
	second.Start(t)
	second.WaitServing(t)
	countSnapshots := func() int { return strings.Count(first.Err.String(), "sending a snapshot") }
	const groups = shards + 1
	awaitStatus(t, ops.At(cl, first.Listen), func(s *ops.Status) bool {
		return countSnapshots() >= groups && len(s.Nodes) == 2 && len(s.Moves) == 0
	})
	awaitPage(t, "http://"+at[0].HTTP+"/metrics", http.StatusOK,
		fmt.Sprintf("\nringfence_snapshots_installed_total %d\n", groups))
	peaks := peakMiB(first, second)
	t.Logf("copied in %v, during %d MB of writes: memory at most %v MiB",
		time.Since(began).Round(time.Second/10), int(written.Load())-*snapshotMB, peaks)
	if n := countSnapshots(); n != groups || slices.Max(peaks) > maxMiB {
		t.Errorf("%d snapshots, want %d, within %d MiB:\n%s", n, groups, maxMiB, first.Err)
	}
}
