package sweeptest

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/store/backup/bucket"
)

// Bucket returns b with failure points. A read that fails returns half of its result with the
// error. A change has two points: before it takes effect, and afterwards.
func (f *Fault) Bucket(b bucket.Bucket) bucket.Bucket { return failingBucket{b, f.Check} }

type failingBucket struct {
	bucket.Bucket
	check func(op, name string) error
}

func (b failingBucket) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	data, err := b.Bucket.Get(ctx, name, offset, length)
	if err := b.check("get", name); err != nil {
		return data[:len(data)/2], err
	}
	return data, err
}

func (b failingBucket) List(ctx context.Context, dir string) ([]bucket.Entry, error) {
	entries, err := b.Bucket.List(ctx, dir)
	if err := b.check("list", dir); err != nil {
		return entries[:len(entries)/2], err
	}
	return entries, err
}

func (b failingBucket) Put(ctx context.Context, name string, data []byte) error {
	if err := b.check("put", name); err != nil {
		return err
	}
	return cmp.Or(b.Bucket.Put(ctx, name, data), b.check("answer to put", name))
}

func (b failingBucket) Delete(ctx context.Context, name string) error {
	if err := b.check("delete", name); err != nil {
		return err
	}
	return cmp.Or(b.Bucket.Delete(ctx, name), b.check("answer to delete", name))
}

// Disk returns disk with a failure point at each operation.
func (f *Fault) Disk(disk vfs.FS) vfs.FS {
	return plainFS{errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		select {
		case <-f.exited:
			select {}
		default:
		}

		err := f.Check(cmp.Or(opNames[op.Kind], "use"), op.Path)
		if err != nil && isFatal(disk, op) {
			f.Exit(err.Error())
		}
		return err
	}))}
}

// plainFS does not reuse old files, because errorfs does not see the writes to a reused one.
type plainFS struct{ vfs.FS }

func (p plainFS) ReuseForWrite(oldname, newname string,
	category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.Create(newname, category)
	if err == nil {
		_ = p.Remove(oldname) // Pebble's next start removes it too
	}
	return f, err
}

// isFatal reports whether the failure of an operation may end the process with a panic from which
// no test can recover. Pebble panics if it cannot write its WAL or sync its directory. And if Open
// fails in its last steps, it closes the caches under the goroutine that reads table statistics.
func isFatal(disk vfs.FS, op errorfs.Op) bool {
	if strings.HasSuffix(op.Path, ".log") || strings.HasSuffix(op.Path, ".dbtmp") {
		return op.Kind == errorfs.OpFileStat ||
			op.Kind != errorfs.OpRemove && op.Kind.ReadOrWrite() == errorfs.OpIsWrite
	}
	if op.Kind != errorfs.OpFileSync && op.Kind != errorfs.OpList {
		return false
	}
	if info, err := disk.Stat(op.Path); err != nil || !info.IsDir() {
		return false
	}

	names, _ := disk.List(op.Path) // the disk beneath does not fail
	return slices.ContainsFunc(names,
		func(name string) bool { return strings.HasPrefix(name, "MANIFEST-") })
}

var opNames = map[errorfs.OpKind]string{
	errorfs.OpCreate:       "create",
	errorfs.OpOpen:         "open",
	errorfs.OpRemove:       "remove",
	errorfs.OpRename:       "rename",
	errorfs.OpList:         "list",
	errorfs.OpStat:         "stat",
	errorfs.OpFileRead:     "read",
	errorfs.OpFileReadAt:   "read",
	errorfs.OpFileWrite:    "write",
	errorfs.OpFileWriteAt:  "write",
	errorfs.OpFileSync:     "sync",
	errorfs.OpFileSyncData: "sync",
}

// Clone returns what the next process finds on a disk: all that was written, and no locks.
func Clone(disk *vfs.MemFS) *vfs.MemFS {
	return disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100,
		RNG: rand.New(rand.NewPCG(0, 0))})
}
