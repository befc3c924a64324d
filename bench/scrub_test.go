//go:build unix

package bench

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/shard"
)

// BenchmarkScrub reports the share of one CPU that a scrub takes at its default rate.
func BenchmarkScrub(b *testing.B) {
	for _, size := range []int{100, 256 << 10} {
		b.Run(fmt.Sprint(size, "-byte-values"), func(b *testing.B) {
			dir := b.TempDir()
			fillForScrub(b, dir, size)

			var cpu, wall time.Duration
			for b.Loop() {
				took, used := scrubOnce(b, dir)
				wall, cpu = wall+took, cpu+used
			}
			b.ReportMetric(100*cpu.Seconds()/wall.Seconds(), "%-of-a-CPU")
		})
	}
}

func openForScrub(b *testing.B, dir string) *store.Engine {
	e, err := store.Open(dir, store.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	return e
}

// fillForScrub stores 32 MiB of values of a size, which compress to about half.
func fillForScrub(b *testing.B, dir string, size int) {
	e := openForScrub(b, dir)
	defer e.Close()
	if err := e.CreateReplica(1, 1, nil); err != nil {
		b.Fatal(err)
	}

	random, value := rand.NewChaCha8([32]byte{}), make([]byte, size)
	batch := e.NewBatch()
	defer batch.Close()
	for i := range 32 << 20 / size {
		random.Read(value[:size/2])
		batch.ApplyWrites(1, []shard.Write{{Key: fmt.Appendf(nil, "%08d", i), Value: value}})
		if err := batch.Commit(false); err != nil {
			b.Fatal(err)
		}
	}
}

// scrubOnce returns the time and the CPU time of one scrub. A mark of damage makes it begin at
// once.
func scrubOnce(b *testing.B, dir string) (wall, cpu time.Duration) {
	if err := os.WriteFile(filepath.Join(dir, "DAMAGED"), nil, 0o600); err != nil {
		b.Fatal(err)
	}
	e := openForScrub(b, dir)
	defer e.Close()
	for e.Stats().L0Sublevels > 1 || e.Stats().CompactionDebt > 0 { // or their CPU time would count
		time.Sleep(100 * time.Millisecond)
	}

	readCPU := func() time.Duration {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}

	ctx, cancel := context.WithCancel(b.Context())
	go func() {
		defer cancel()
		for e.KnownDamage() != "" {
			time.Sleep(100 * time.Millisecond)
		}
	}()
	began, before := time.Now(), readCPU()
	e.Scrub(ctx, 7*24*time.Hour)
	return time.Since(began), readCPU() - before
}
