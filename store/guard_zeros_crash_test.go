package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// powerCut is what a disk holds after it has lost its power before an operation on a WAL.
type powerCut struct {
	disk    *vfs.MemFS
	before  errorfs.OpKind
	percent int // of the unsynced blocks and names that it has kept
	synced  int // records
}

// powerCutter draws the operations on WALs before which the power fails.
type powerCutter struct {
	disk *vfs.MemFS

	mu      sync.Mutex
	rng     *rand.Rand
	synced  int
	isZeros bool // the last operation wrote zeros
	isFresh bool // the open WAL was never synced
	isDue   bool // zeros or a WAL are new since the last acknowledgement
	cuts    []powerCut
}

func (p *powerCutter) String() string { return "power cuts" }

// MaybeError implements errorfs.Injector. Pebble works on one WAL at a time, so no reuse is in
// progress, in which a crash clone would hang.
func (p *powerCutter) MaybeError(o errorfs.Op) error {
	if !isWAL(o.Path) || o.Kind.ReadOrWrite() != errorfs.OpIsWrite || o.Kind == errorfs.OpRemove {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()

	odds := 60 // one in so many; the rare moments get the most cuts
	switch o.Kind {
	case errorfs.OpCreate, errorfs.OpReuseForWrite:
		odds = 2
		p.isFresh = true
	case errorfs.OpFileSync, errorfs.OpFileSyncData:
		odds = 30
		if p.isZeros || p.isFresh {
			odds = 2
		}
		p.isFresh = false
	}
	p.isZeros = o.Kind == errorfs.OpFileWriteAt
	p.isDue = p.isDue || p.isZeros || p.isFresh

	isFirst := !slices.ContainsFunc(p.cuts, func(c powerCut) bool { return c.before == o.Kind })
	if p.rng.IntN(odds) == 0 || isFirst {
		percent := []int{0, 50, 50, 100}[p.rng.IntN(4)]
		blocks := rand.New(rand.NewPCG(p.rng.Uint64(), 0)) // it is used in the order of a map
		disk := p.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: blocks})
		p.cuts = append(p.cuts, powerCut{disk, o.Kind, percent, p.synced})
	}
	return nil
}

// noteSynced cuts the power after the first acknowledgement that follows zeros or a new WAL.
func (p *powerCutter) noteSynced(count int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.synced = count
	if p.isDue {
		p.isDue = false
		disk := p.disk.CrashClone(vfs.CrashCloneCfg{})
		p.cuts = append(p.cuts, powerCut{disk, errorfs.OpFileWrite, 0, count})
	}
}

// writeThroughWALs syncs drawn records into new and reused WALs of different lengths.
func writeThroughWALs(t *testing.T, p *powerCutter, rng *rand.Rand) (values [][]byte) {
	e := openTest(t, errorfs.Wrap(p.disk, p), "/d")
	for range 6 {
		for range 1 + rng.IntN(5*minSmallSyncs) {
			size := 1 + rng.IntN(3000)
			if rng.IntN(20) == 0 {
				size += smallSync
			}
			value := bytes.Repeat([]byte{byte(rng.IntN(4))}, size) // some are zeros themselves
			must(t, e.PutRecord(fmt.Sprint(len(values)), value))
			values = append(values, value)
			p.noteSynced(len(values))

			if rng.IntN(8) == 0 {
				must(t, e.WriteWatermark(nil))
			}
		}

		if rng.IntN(4) == 0 {
			must(t, e.replaceWALs(t.Context()))
		} else {
			must(t, e.flush(t.Context()))
		}
	}
	must(t, e.Close())
	return values
}

// check starts twice, because only the second start meets what the first has made of a torn WAL.
func (c powerCut) check(t *testing.T, values [][]byte) {
	disk := c.disk
	for range 2 {
		e := openTest(t, disk, "/d")
		must(t, e.Regressed(Mark{Group: 1, Replica: 1}))
		for i, want := range values[:min(c.synced+1, len(values))] {
			got, ok, err := e.Record(fmt.Sprint(i))
			if err != nil || (ok || i < c.synced) && !bytes.Equal(got, want) {
				t.Fatalf("record %d of %d has %d bytes, want %d: %v", i, c.synced, len(got),
					len(want), err)
			}
		}

		disk = disk.CrashClone(vfs.CrashCloneCfg{})
		must(t, e.Close())
		if e.KnownDamage() != "" || !e.LastLoss().IsZero() || !e.LastSave().IsZero() {
			t.Fatalf("a false report: %q, %v, %v", e.KnownDamage(), e.LastLoss(), e.LastSave())
		}
	}
}

// The power fails while WALs are zeroed, written, rotated and reused.
func TestPowerCutUnderZerosKeepsWhatWasSynced(t *testing.T) {
	met := map[errorfs.OpKind]int{}
	for seed := range slowtest.Pick[uint64](2, 40) {
		p := &powerCutter{disk: vfs.NewCrashableMem(), rng: rand.New(rand.NewPCG(seed, 1))}
		values := writeThroughWALs(t, p, rand.New(rand.NewPCG(seed, 2)))
		for i, c := range p.cuts {
			met[c.before]++
			name := fmt.Sprintf("seed %d, cut %d, %d%% kept", seed, i, c.percent)
			t.Run(name, func(t *testing.T) { c.check(t, values) })
		}
	}

	for name, kind := range map[string]errorfs.OpKind{"zeros": errorfs.OpFileWriteAt,
		"a write": errorfs.OpFileWrite, "a sync": errorfs.OpFileSyncData,
		"a new WAL": errorfs.OpCreate, "a reuse": errorfs.OpReuseForWrite} {
		t.Logf("%d cuts before %s", met[kind], name)
		if met[kind] == 0 {
			t.Errorf("the power never failed before %s", name)
		}
	}
}
