package clustertest

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/client"
)

// launch starts a command, and waits until a line of its output has a text.
func launch(b *testing.B, text string, args ...string) *exec.Cmd {
	c := cmdtest.Command(b.Context(), args...)
	out, err := c.StdoutPipe()
	mustDo(b, err)
	mustDo(b, c.Start())
	b.Cleanup(func() { _ = c.Wait() }) // the context has killed it

	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.Contains(lines.Text(), text) {
			return c
		}
	}
	b.Fatalf("%v has ended", args)
	return nil
}

func terminate(b *testing.B, c *exec.Cmd) {
	mustDo(b, c.Process.Signal(syscall.SIGTERM))
	mustDo(b, c.Wait())
}

// serveOne starts a cluster of one node, and returns a client.
func serveOne(b *testing.B, dir, backup string,
	flags ...string) (*exec.Cmd, *client.Client, string) {
	at, err := local.FreeAddrs(1)
	mustDo(b, err)
	node := launch(b, "serving at", append([]string{"node", "--data", dir, "--listen", at[0].Listen,
		"--gossip", at[0].Gossip, "--http", "off", "--backup", backup}, flags...)...)
	cl, err := client.Dial(b.Context(), []string{at[0].Listen}, nil)
	mustDo(b, err)
	b.Cleanup(func() { cl.Close() })
	return node, cl, at[0].Listen
}

// takeOver returns the first answer of the new cluster, to a write.
func takeOver(b *testing.B, follower *exec.Cmd, dir, backup string) int {
	terminate(b, follower)
	mustDo(b, launch(b, "restored", "restore", "--data", dir, "--from", backup, "--replace",
		"--yes").Wait())
	_, cl, _ := serveOne(b, dir, backup)
	n, err := actor.Call[int](b.Context(), cl.Object("Counter", "orders"), "Increment", 1)
	mustDo(b, err)
	return n
}

// BenchmarkTakeover measures from the stop of the standby to the first answer. Each object has ten
// values of 1,000 random bytes.
func BenchmarkTakeover(b *testing.B) {
	for _, mb := range []int{100, 2000} {
		b.Run(fmt.Sprint(mb, "MB"), func(b *testing.B) {
			c, backup := newBackup(b, 64)
			noise := make([]byte, 64<<20)
			rand.NewChaCha8([32]byte{}).Read(noise)
			for i := range mb * 1000 {
				key := strconv.Itoa(i / 10)
				c.Commit("Map", key, shard.Write{Key: append(shard.ObjectPrefix("Map", key), byte(i%10)),
					Value: noise[rand.N(len(noise)-1000):][:1000]})
			}
			c.StorePoint()
			dir := filepath.Join(b.TempDir(), "new")
			follower := launch(b, "following", "restore", "--data", dir, "--from", backup, "--follow")

			began := time.Now()
			takeOver(b, follower, dir, backup)
			b.ReportMetric(time.Since(began).Seconds(), "takeover-s")
		})
	}
}

// BenchmarkReshard measures from the last answer with 8 shards to the first with 24.
func BenchmarkReshard(b *testing.B) {
	backup, dir := b.TempDir(), filepath.Join(b.TempDir(), "new")
	node, cl, server := serveOne(b, b.TempDir(), backup, "--shards", "8")
	backUp := func() { mustDo(b, launch(b, "-", "backup", "now", "--server", server).Wait()) }
	backUp()
	follower := launch(b, "following", "restore", "--data", dir, "--from", backup, "--follow",
		"--shards", "24")

	last := 0
	ctx, cancel := context.WithTimeout(b.Context(), 3*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		var err error
		last, err = actor.Call[int](b.Context(), cl.Object("Counter", "orders"), "Increment", 1)
		mustDo(b, err)
	}

	began := time.Now()
	cl.Close()
	backUp()
	terminate(b, node)
	if n := takeOver(b, follower, dir, backup); n != last+1 {
		b.Fatalf("after %d comes %d", last, n)
	}
	b.ReportMetric(time.Since(began).Seconds(), "downtime-s")
}
