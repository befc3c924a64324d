package clustertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// hoard is a cluster on small disks, and a user who stores numbered values of 1 MiB there.
type hoard struct {
	t      *testing.T
	nodes  []*cmdtest.Node
	disks  []string
	client *client.Client

	mu     sync.Mutex
	next   int
	stored []int // what was acknowledged
}

func startHoard(t *testing.T, nodes int, size string) *hoard {
	addrs, err := local.FreeAddrs(nodes)
	if err != nil {
		t.Fatal(err)
	}
	h := &hoard{t: t}
	var seeds, servers []string
	for _, a := range addrs {
		seeds, servers = append(seeds, a.Gossip), append(servers, a.Listen)
	}
	for i, a := range addrs {
		disk := smallDisk(t, size)
		p := &cmdtest.Node{Number: i + 1, Listen: a.Listen, Err: cmdtest.NewOutput(),
			Args: []string{"node", "--data", filepath.Join(disk, "data"), "--listen", a.Listen,
				"--gossip", a.Gossip, "--http", "off", "--join", strings.Join(seeds, ","),
				"--bootstrap-expect", fmt.Sprint(nodes), "--shards", "8", "--timing", "slow",
				"--log-level", "info"}}
		p.Start(t)
		h.nodes, h.disks = append(h.nodes, p), append(h.disks, disk)
	}
	for _, p := range h.nodes {
		p.WaitServing(t)
	}
	if h.client, err = client.Dial(t.Context(), servers, nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.client.Close)
	return h
}

func makeHoarded(n int) []byte {
	b := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(b)
	return b
}

func (h *hoard) call(n int, method string, arg, reply any) error {
	ctx, cancel := context.WithTimeout(h.t.Context(), time.Minute)
	defer cancel()
	return h.client.Object("Map", fmt.Sprint(n%32)).Call(ctx, method, arg, reply,
		actor.Idempotent(rand.N(time.Duration(1<<62)).String()))
}

// store stores one more value, and reports whether the disks had room for it.
func (h *hoard) store() bool {
	h.mu.Lock()
	n := h.next
	h.next++
	h.mu.Unlock()
	err := h.call(n, "Put", map[string]any{fmt.Sprint(n): makeHoarded(n)}, nil)
	if err == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.stored = append(h.stored, n)
	} else if !errors.Is(err, actor.ErrStorageFull) {
		h.t.Errorf("value %d: %v", n, err)
	}
	return err == nil
}

// fillUp writes from several goroutines until each has been refused for ten seconds.
func (h *hoard) fillUp() {
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			pace := time.Tick(time.Second / 2)
			for last := time.Now(); time.Since(last) < 10*time.Second && !h.t.Failed(); {
				if h.store() {
					last = time.Now()
				} else {
					<-pace
				}
			}
		})
	}
	wg.Wait()
	h.t.Logf("the disks are full with %d MiB; %d writes were refused so far", len(h.stored),
		h.next-len(h.stored))
	h.wantRunning()
}

func (h *hoard) wantRunning() {
	h.t.Helper()
	for _, p := range h.nodes {
		select {
		case <-p.Ended:
			h.t.Fatalf("node %d has ended:\n%s", p.Number, p.Err)
		default:
		}
	}
}

func (h *hoard) wantAllStored() {
	h.t.Helper()
	for _, n := range h.stored {
		var got map[string][]byte
		key := fmt.Sprint(n)
		if err := h.client.Object("Map", fmt.Sprint(n%32)).Call(h.t.Context(), "Get", []string{key},
			&got); err != nil || !bytes.Equal(got[key], makeHoarded(n)) {
			h.t.Fatalf("value %d has %d bytes, or others: %v", n, len(got[key]), err)
		}
	}
}

// measureFree returns the free MiB of the fullest disk. They include the ballast, which grows
// back into freed space.
func (h *hoard) measureFree() (least int) {
	for i, disk := range h.disks {
		var fs unix.Statfs_t
		if err := unix.Statfs(disk, &fs); err != nil {
			h.t.Fatal(err)
		}
		var ballast unix.Stat_t
		_ = unix.Stat(filepath.Join(disk, "data", "BALLAST"), &ballast) // there may be none
		free := int((int64(fs.Bavail)*int64(fs.Bsize) + ballast.Blocks*512) >> 20)
		if i == 0 || free < least {
			least = free
		}
	}
	return least
}

// databaseSize returns the MiB of the largest database.
func (h *hoard) databaseSize() (most int) {
	for _, disk := range h.disks {
		files, err := os.ReadDir(filepath.Join(disk, "data", "db"))
		if err != nil {
			h.t.Fatal(err)
		}

		var size int64
		for _, f := range files {
			if info, err := f.Info(); err == nil { // a compaction may have removed it
				size += info.Size()
			}
		}
		most = max(most, int(size>>20))
	}
	return most
}

// deleteHalf deletes every other value, and waits until writes are taken again.
func (h *hoard) deleteHalf() {
	h.t.Helper()
	began, free := time.Now(), h.measureFree()
	var kept []int
	for i, n := range h.stored {
		if i%2 == 0 {
			kept = append(kept, n)
		} else if err := h.call(n, "Delete", []string{fmt.Sprint(n)}, nil); err != nil {
			h.t.Fatal(err)
		}
	}
	h.stored = kept
	deleted := time.Now()
	cmdtest.Eventually(h.t, "writes resume", h.store)
	h.t.Logf("deleting half took %v, and writes resumed %v later", deleted.Sub(began),
		time.Since(deleted))
	for pace := time.Tick(time.Second / 4); h.measureFree() < free+len(kept)/3; <-pace {
		if time.Since(deleted) > time.Minute {
			h.t.Fatalf("%d MiB are free, and %d were before:\n%s", h.measureFree(), free,
				h.nodes[0].Err)
		}
	}
	h.t.Logf("the space was back after %v", time.Since(deleted))
}

func TestClusterWithFullDisksServesAndRecovers(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	h := startHoard(t, 3, "400m")
	h.fillUp()
	full := len(h.stored)
	if o := cmdtest.Run(t, "doctor", "--server", h.nodes[0].Listen); o.Code != shell.ExitError ||
		!strings.Contains(o.Stdout, "nearly full") || !strings.Contains(o.Stdout, "delete data") {
		t.Errorf("doctor says:\n%s", o.Stdout)
	}
	h.wantAllStored()
	h.deleteHalf()
	h.fillUp()
	if full < 160 || len(h.stored) < full*4/5 {
		t.Errorf("the disks took %d MiB at first, and then %d", full, len(h.stored))
	}
	h.wantAllStored()
}

// crashHoard returns a cluster that was killed. Another program has taken the last byte of each
// disk, and keeps it.
func crashHoard(t *testing.T) *hoard {
	h := startHoard(t, 3, "400m")
	for range 60 {
		h.store()
	}
	for i, p := range h.nodes {
		if err := p.Cmd.Process.Signal(os.Kill); err != nil {
			t.Fatal(err)
		}
		<-p.Ended
		fill(t, h.disks[i])
	}
	return h
}

func TestNodesStartOnDisksWithNoByteLeft(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	h := crashHoard(t)
	for _, p := range h.nodes {
		p.Start(t)
	}
	for _, p := range h.nodes {
		p.WaitServing(t)
	}
	h.wantAllStored()
	h.deleteHalf()
	h.wantAllStored()
}

// The nodes keep their logs for the absent one at first, and have no room for a copy of them.
func TestNodesOnFullDisksOutlastAnAbsentOne(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	h := crashHoard(t)
	early := &hoard{t: t, nodes: h.nodes[:2], disks: h.disks[:2]}

	// A start frees the ballast and the WAL, whose sizes depend on the instant of the crash. With
	// all of that space, a copy of the logs would sometimes fit. So the other program takes more.
	const free = 35
	for i, p := range early.nodes {
		p.Err = cmdtest.NewOutput()
		p.Start(t)
		cmdtest.Eventually(t, "the node has opened its data", func() bool {
			return strings.Contains(p.Err.String(), "new ring")
		})
		one := &hoard{t: t, disks: h.disks[i : i+1]}
		excess := make([]byte, max(one.measureFree()-free, 0)<<20)
		if err := os.WriteFile(filepath.Join(h.disks[i], "more"), excess, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	cmdtest.EventuallyWithin(t, time.Minute, "the logs give way", func() bool {
		early.wantRunning()
		return early.databaseSize() < len(h.stored)*11/10 // the values, and no entries
	})
	h.nodes[2].Start(t)
	for _, p := range h.nodes {
		p.WaitServing(t)
	}
	h.wantAllStored()
	h.wantRunning()
}

func TestSmallDiskTakesEndlessRewrites(t *testing.T) {
	slowtest.Step(t, "large")
	h := startHoard(t, 1, "64m")
	value := makeHoarded(0)[:20<<10]
	for pace, n := time.Tick(10*time.Millisecond), 0; n < 3000; n++ {
		if err := h.call(n, "Put", map[string]any{"k": value}, nil); err != nil {
			t.Fatalf("write %d: %v\n%s", n, err, h.nodes[0].Err)
		}
		<-pace
	}
}
