package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// files returns the contents of all files of a database, joined.
func files(t *testing.T, fs vfs.FS, dir string) (all []byte) {
	t.Helper()
	dir = fs.PathJoin(dir, dirDatabase)
	names, err := fs.List(dir)
	must(t, err)
	for _, name := range names {
		f, err := fs.Open(fs.PathJoin(dir, name))
		if err != nil {
			continue // Pebble has just removed it
		}
		b, err := io.ReadAll(f)
		must(t, err)
		must(t, f.Close())
		all = append(all, b...)
	}
	return all
}

// TestDeletedValuesLeaveTheDisk: they leave tables, the journal and WALs, though nothing more is
// written and an idle group pins the journal's front.
func TestDeletedValuesLeaveTheDisk(t *testing.T) {
	slowtest.Only(t)
	const values = 60
	key := func(i int) []byte { return fmt.Appendf(nil, "k%03d", i) }
	for name, remove := range map[string]func(i int) shard.Write{
		"keys": func(i int) shard.Write { return shard.Write{Key: key(i), Delete: true} },
		"ranges": func(i int) shard.Write {
			return shard.Write{Key: key(i), End: key(i + 1), Delete: true}
		},
		"smaller values": func(i int) shard.Write {
			return shard.Write{Key: key(i), Value: []byte("x")}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fs := vfs.NewMem()
			e := openTest(t, fs, "/d")
			must(t, e.CreateReplica(1, 1, nil))
			b := e.NewBatch()
			defer b.Close()
			b.SetRecord(2, RecordHardState, []byte("idle"))
			b.ApplyWrites(1, []shard.Write{{Key: []byte("kept"), Value: []byte("here")}})
			value := make([]byte, 100<<10)
			_, _ = rand.NewChaCha8([32]byte{}).Read(value)
			for i := range values {
				b.SetEntry(1, uint64(i+1), nil, value)
				b.ApplyWrites(1, []shard.Write{{Key: key(i), Value: value}})
				must(t, b.Commit(true))
			}
			if !bytes.Contains(files(t, fs, "/d"), value[1000:1032]) {
				t.Fatal("the test does not find the value while it is stored")
			}
			for i := range values {
				b.ApplyWrites(1, []shard.Write{remove(i)})
			}
			b.DeleteEntries(1, 1, values+1)
			must(t, b.Commit(true))

			p := newReclaimPlan()
			for range retireRounds + 1 {
				must(t, e.reclaim(t.Context(), p))
			}
			// Pebble removes a table only when its own readers have let go of it.
			for end := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
				all, counted := files(t, fs, "/d"), e.Stats().DiskBytes
				if len(all) <= 200<<10 && counted <= 200<<10 &&
					!bytes.Contains(all, value[1000:1032]) {
					break
				}
				if time.Now().After(end) {
					t.Fatalf("%d bytes are left, or the value is; the statistics count %d\n%s",
						len(all), counted, dbOf(e).Metrics())
				}
			}
			must(t, e.Close())
			e = openTest(t, fs, "/d")
			hard, _, err := e.GroupRecord(2, RecordHardState)
			must(t, err)
			kept, _, err := e.StateReader(1).Get([]byte("kept"))
			if err != nil || string(hard) != "idle" || string(kept) != "here" {
				t.Errorf("what was not deleted: %q, %q, %v", hard, kept, err)
			}
		})
	}
}

// TestCrashWhileReclaiming: the power fails at any change of a file during the rounds, while synced
// writes go on. None of them is lost.
func TestCrashWhileReclaiming(t *testing.T) {
	type crash struct {
		disk  *vfs.MemFS
		acked uint64
	}
	var (
		mem     = vfs.NewCrashableMem()
		armed   atomic.Bool
		acked   atomic.Uint64
		changes atomic.Uint64
		crashes = make(chan crash, 150)
	)
	fs := errorfs.Wrap(crashFS{mem}, errorfs.InjectorFunc(func(o errorfs.Op) error {
		if armed.Load() && (o.Kind == errorfs.OpRemove || o.Kind == errorfs.OpCreate) {
			n := changes.Add(1)
			c := crash{acked: acked.Load()}
			c.disk = mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: int(n % 3 * 50),
				RNG: rand.New(rand.NewPCG(n, 0))})
			select {
			case crashes <- c:
			default:
			}
		}
		return nil
	}))
	e := openTest(t, fs, "/d")
	must(t, e.CreateReplica(1, 1, nil))
	write := func() {
		b := e.NewBatch()
		defer b.Close()
		n := acked.Load() + 1
		v := binary.BigEndian.AppendUint64(nil, n)
		b.SetEntry(1, n, nil, v)
		b.DeleteEntries(1, 0, n)
		b.ApplyWrites(1, []shard.Write{{Key: v, Value: v}})
		if err := b.Commit(true); err != nil {
			t.Error(err)
		}
		acked.Store(n)
	}
	write()
	armed.Store(true)
	for p, round := newReclaimPlan(), 0; round < 6; round++ {
		done := make(chan struct{})
		go func() {
			defer close(done)
			for range 20 {
				write()
			}
		}()
		must(t, e.replaceWALs(t.Context()))
		<-done
		must(t, e.reclaim(t.Context(), p))
		must(t, e.reclaim(t.Context(), p)) // an idle round
	}
	armed.Store(false)
	if len(crashes) < 50 {
		t.Fatalf("only %d crashes", len(crashes))
	}
	for range len(crashes) {
		c := <-crashes
		e := openTest(t, c.disk, "/d")
		var keys, last uint64
		must(t, e.StateReader(1).Scan(nil, nil, false, func(_, _ []byte) bool {
			keys++
			return true
		}))
		must(t, e.ScanEntries(1, 0, endOfLog, func(i uint64, _ []byte) error {
			last = i
			return nil
		}))
		if keys < c.acked || last != keys {
			t.Fatalf("%d writes were synced: %d keys are left, and the log ends at %d", c.acked,
				keys, last)
		}
		must(t, e.Close())
	}
}

func TestReclaimPlanFlushes(t *testing.T) {
	p, got := newReclaimPlan(), ""
	for _, next := range []uint64{5, 5, 5, 6, 7, 8, 9, 10, 11, 12, 12, 12} {
		_, idle := p.begin(next)
		got += map[bool]string{false: ".", true: "F"}[p.flush(journalSpan{1, next}, idle)]
	}
	if want := ".F......F.F."; got != want {
		t.Errorf("flushes %s, want %s", got, want)
	}
}

func TestReclaimPlanRewrites(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct {
		name  string
		data  dataTables
		times int // in a day
	}{
		{"nothing above the last level", dataTables{bytes: gib}, 0},
		{"a tenth is deleted", dataTables{100 * gib, 10 * gib, true, 0}, 2880},
		{"a little of much is deleted", dataTables{100 * gib, gib, true, 0}, 0},
		{"ten GiB, by the budget", dataTables{10 * gib, 0, true, 0}, 2},
		{"one GiB, by the budget", dataTables{gib, 0, true, 0}, 25},
		{"a tenth is loose", dataTables{100 * gib, 10 * gib, false, 10 * gib}, 2880},
		{"a little is, by the budget", dataTables{gib, 1, false, 1}, 25},
	} {
		p, times := newReclaimPlan(), 0
		for range 2880 {
			if p.rewrite(c.data, true) {
				times++
			}
		}
		if times != c.times {
			t.Errorf("%s: %d rewrites, want %d", c.name, times, c.times)
		}
	}
}
