package clustertest

import (
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var (
	spaceMB     = flag.Int("space.mb", 0, "TestSpace: megabytes to write and delete; 0 skips it")
	overwriteMB = flag.Int("space.overwrite", 5000, "TestSpace: megabytes to write to one key")
)

// diskMiB returns the space that the largest data directory takes, as du counts it.
func diskMiB(nodes []*cmdtest.Node) (most int) {
	for _, n := range nodes {
		var blocks int64
		dir := n.Args[slices.Index(n.Args, "--data")+1]
		_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
			if err == nil { // files come and go
				blocks += info.Sys().(*syscall.Stat_t).Blocks
			}
			return nil
		})
		most = max(most, int(blocks>>11))
	}
	return most
}

// TestSpace measures disk and memory of three nodes. It takes some minutes of real time; package
// nodetest has the same in virtual time.
func TestSpace(t *testing.T) {
	slowtest.Step(t, "space")
	if *spaceMB == 0 {
		t.Skip("it takes minutes, so it needs -space.mb: .ci/run space runs it")
	}
	nodes := cmdtest.StartNodes(t, 3)
	cl, err := client.Dial(t.Context(), []string{nodes[0].Listen}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	random, value, peak := rand.NewChaCha8([32]byte{}), make([]byte, 1e6), 0
	call := func(key, method string, arg any) {
		t.Helper()
		var err error
		for range 10 { // a busy machine may cost a lease, and these calls can be repeated
			if err = cl.Object("Map", key).Call(t.Context(), method, arg, nil); err == nil {
				return
			}
		}
		t.Fatal(err)
	}
	write := func(what string, mb int, key func(int) string) {
		for i := range mb {
			_, _ = random.Read(value)
			call(key(i), "Put", map[string][]byte{"v": value})
			if i%10 == 0 {
				peak = max(peak, diskMiB(nodes))
			}
		}
		t.Logf("%s: disk %d MiB, at most %d; memory at most %v MiB", what, diskMiB(nodes), peak,
			peakMiB(nodes...))
		peak = 0
	}
	shrink := func(what string, below int) {
		t.Helper()
		began := time.Now()
		for diskMiB(nodes) >= below {
			if time.Since(began) > 10*time.Minute {
				t.Fatalf("%s: %d MiB after ten minutes", what, diskMiB(nodes))
			}
			time.Sleep(time.Second)
		}
		t.Logf("%s: %d MiB after %v", what, diskMiB(nodes), time.Since(began).Round(time.Second))
	}
	t.Logf("new: disk %d MiB; memory %v MiB", diskMiB(nodes), peakMiB(nodes...))

	write("written", *spaceMB, func(i int) string { return fmt.Sprint(i) })
	const ballastMiB = 68 // see sizing.md
	shrink("at rest", *spaceMB+ballastMiB+20)
	for i := range *spaceMB {
		call(fmt.Sprint(i), "Delete", []string{"v"})
	}
	shrink("deleted", 150)
	shrink("deleted", 50)
	for part := range 5 {
		write(fmt.Sprintf("one key, after %d MB", (part+1)**overwriteMB/5), *overwriteMB/5,
			func(int) string { return "one" })
	}
	shrink("one key, at rest", 50)
}
