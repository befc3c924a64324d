package clustertest

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/store/shard"
)

var restoreMB = flag.Int("restore.mb", 20, "size of the backup in TestRestoreSize")

// noise is a cluster whose objects have ten values of 1,000 random bytes each.
type noise struct {
	backup.Packer
	objects [][]string // by shard, sorted
}

func (n *noise) ReadLog(_ context.Context, _ ring.ShardID, from shard.Position,
	_ uint64) (backup.Packed, shard.Position, error) {
	return backup.Packed{}, from, nil
}

func (n *noise) ReadPage(_ context.Context, s ring.ShardID, after []byte,
	_ uint64) (p backup.Page, err error) {
	left := n.objects[s]
	if _, key, _, ok := shard.ParseObject(after); ok {
		i, _ := slices.BinarySearch(left, string(key))
		left = left[i+1:]
	}
	var ws []shard.Write
	for _, key := range left[:min(len(left), 100)] {
		for k := range byte(10) {
			var value []byte
			for len(value) < 1000 {
				value = binary.LittleEndian.AppendUint64(value, rand.Uint64())
			}
			ws = append(ws, shard.Write{Key: append(shard.ObjectPrefix("Map", key), '0'+k),
				Value: value})
		}
	}
	p = (backup.Page{Index: 1, More: len(left) > 100})
	if len(ws) > 0 {
		p.First, p.Last = ws[0].Key, ws[len(ws)-1].Key
	}
	p.Packed, err = n.Pack(ws)
	return p, err
}

// TestRestoreSize prints the time and the peak memory of a restore into another number of shards.
// Then it runs the new cluster, and does the same for its first moment and for one rewind.
func TestRestoreSize(t *testing.T) {
	slowtest.Only(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const shards = 64
	objects, source := *restoreMB*100, &noise{objects: make([][]string, shards)}
	for i := range objects {
		key := fmt.Sprintf("%09d", i)
		s := ring.ShardOf("Map", key, shards)
		source.objects[s] = append(source.objects[s], key)
	}
	url := t.TempDir()
	b, err := bucket.Open(url)
	must(err)
	w, err := backup.NewWriter(t.Context(), backup.WriterConfig{Bucket: b, Token: 2, Boot: 1,
		Source: source, Failed: func(err error) { t.Error(err) }, Settings: backup.Settings{
			Cluster: ring.ClusterID{1}, Shards: shards, Replicas: 3, Timing: "lan"}})
	must(err)
	round := backup.Round{Positions: map[ring.ShardID]shard.Position{}, IsMoment: true,
		Time: time.Now(), Force: true}
	for s := range ring.ShardID(shards) {
		round.Positions[s] = shard.Position{Index: 1}
	}
	for range 2 {
		_, err := w.Append(t.Context(), round)
		must(err)
		for _, s := range w.Due() {
			must(w.StoreBase(t.Context(), s))
		}
	}

	dir := filepath.Join(t.TempDir(), "new")
	c := cmdtest.Command(t.Context(), "restore", "--json", "--from", url, "--shards", "48",
		"--yes", "--timing",
		"slow",
		"--data", dir)
	c.Stderr = t.Output()
	began := time.Now()
	out, err := c.Output()
	must(err)
	took := time.Since(began)
	var r restore.Report
	must(json.Unmarshal(out, &r))
	if r.Keys != int64(10*objects) {
		t.Errorf("%d keys, want %d", r.Keys, 10*objects)
	}
	peak := c.ProcessState.SysUsage().(*syscall.Rusage).Maxrss << 10
	t.Logf("%d MB in %v, with %v of CPU time; peak memory %s", *restoreMB,
		took.Round(10*time.Millisecond),
		(c.ProcessState.UserTime() + c.ProcessState.SystemTime()).Round(10*time.Millisecond),
		shell.Size(peak))
	if peak > 768<<20 {
		t.Error("the memory grows with the backup")
	}
	measureRewind(t, dir, fmt.Sprintf("Map/%09d", objects/2))
}

func measureRewind(t *testing.T, dir, object string) {
	began := time.Now()
	nodes, servers := backedUpNodes(t, 1, "--data", dir, "--shards", "48")
	run := func(args ...string) string {
		o := cmdtest.Run(t, append(args, "--server", servers[0], "--timeout", "55s")...)
		o.Want(t, 0)
		return strings.TrimSpace(o.Stdout)
	}
	moment := run("backup", "now")
	before := peakOf(nodes[0]) >> 10
	t.Logf("first moment %v after the node's start; its peak memory %d MiB",
		time.Since(began).Round(10*time.Millisecond), before)
	run("delete", object, "--yes")
	began = time.Now()
	said := run("rewind", object, "--at", moment, "--yes")
	t.Logf("rewind in %v; the node's peak memory %d MiB", time.Since(began).Round(time.Millisecond),
		peakOf(nodes[0])>>10)
	if strings.Contains(said, "no data") || !strings.Contains(run("inspect", object), "10 keys") {
		t.Errorf("after %q: %s", said, run("inspect", object))
	}
}
