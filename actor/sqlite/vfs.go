package sqlite

import (
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// The file systems of statements and of steps.
const vfsName, draftVFS = "ringfence", "ringfence-draft"

func init() {
	vfs.Register(vfsName, files{spillMost})
	vfs.Register(draftVFS, files{})
}

// files is SQLite's file system. It has only the files that are being opened, and temporary ones.
type files struct{ spillLimit int64 }

var (
	offered   sync.Map // *file by name
	journaled sync.Map // the same, while a file with a journal is open
	lastFile  atomic.Uint64
)

// offer gives a file a name under which SQLite can open it until done is called.
func offer(f *file) (name string, done func()) {
	path := strconv.FormatUint(lastFile.Add(1), 36)
	offered.Store(path, f)
	system := vfsName
	if f.draft {
		system = draftVFS
	}
	return "file:" + path + "?vfs=" + system, func() { offered.Delete(path) }
}

// Open implements vfs.VFS. Temporary files have no name. SQLite asks for no other file than those
// and its journal, unless a statement names one.
func (fs files) Open(name string, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	if name == "" {
		return &spill{limit: fs.spillLimit}, flags, nil
	}
	if flags&vfs.OPEN_MAIN_JOURNAL != 0 {
		if f, ok := journaled.Load(strings.TrimSuffix(name, "-journal")); ok {
			return f.(*file).openJournal(), flags, nil
		}
	}
	f, ok := offered.LoadAndDelete(name)
	if !ok || flags&vfs.OPEN_MAIN_DB == 0 {
		return nil, flags, sqlite3.CANTOPEN
	}
	if f := f.(*file); f.change != nil {
		f.name = name
		journaled.Store(name, f)
	}
	return f.(*file), flags | vfs.OPEN_MEMORY, nil
}

func (files) Delete(string, bool) error                   { return nil }
func (files) Access(string, vfs.AccessFlag) (bool, error) { return false, nil }
func (files) FullPathname(name string) (string, error)    { return name, nil }

// file is the database's file as SQLite sees it. What a transaction writes is flushed when SQLite
// has committed, all or nothing. If that fails, SQLite forgets its cache, and the transaction has
// not taken place.
type file struct {
	*pagefile.File
	change    *change // nil unless the engine runs an object's statements
	journal   journal
	name      string // under which it is journaled
	lock      vfs.LockLevel
	draft     bool   // it is flushed also within a transaction, to bound its memory
	reads     int64  // of pages: see growCache
	maxSize   int64  // while the change has a draft; 0: none
	writes    bool   // SQLite has begun to write during this use
	failure   error  // why the statement must not commit
	committed bool   // the statement has taken effect
	head      []byte // the current value under pagefile.HeadKey, or nil if it must be read
	endLarge  func() // nil unless a large statement runs under a CPU limit
}

var _ vfs.FileCommitPhaseTwo = (*file)(nil)

// Begin begins a transaction. It reuses the head that DB.run has read, because a short query
// spends much of its time on reading that.
func (f *file) Begin() error {
	if f.head != nil {
		return f.BeginAt(f.head)
	}
	return f.File.Begin()
}

// keep remembers the first failure: SQLite only passes on that there was one.
func (f *file) keep(err error) error {
	if err != nil && f.failure == nil {
		f.failure = err
	}
	return err
}

// Lock implements vfs.File. Each transaction begins with a lock, and looks at the storage anew:
// the event's writes may have been rolled back since.
func (f *file) Lock(l vfs.LockLevel) error {
	if f.lock == vfs.LOCK_NONE && l > f.lock {
		if err := f.Begin(); err != nil {
			return f.keep(err)
		}
	}
	f.lock, f.writes = max(f.lock, l), f.writes || l > vfs.LOCK_SHARED
	return nil
}

// Unlock implements vfs.File.
func (f *file) Unlock(l vfs.LockLevel) error {
	if f.lock > vfs.LOCK_SHARED && l <= vfs.LOCK_SHARED {
		f.Discard()
		if f.change != nil {
			f.change.dropDraft(f)
		}
	}
	f.lock = min(f.lock, l)
	return nil
}

// ReadAt implements vfs.File.
func (f *file) ReadAt(b []byte, off int64) (int, error) {
	if f.lock == vfs.LOCK_NONE { // SQLite reads the header when it opens the file
		if err := f.Begin(); err != nil {
			return 0, f.keep(err)
		}
	}
	n, err := f.File.ReadAt(b, off)
	f.reads += int64(n / pagefile.PageSize)
	if err == io.EOF {
		return n, err
	}
	return n, f.keep(err)
}

// WriteAt implements vfs.File.
func (f *file) WriteAt(b []byte, off int64) (int, error) {
	if f.failure != nil { // SQLite rolls back, and what it restores is still stored
		return len(b), nil
	}
	if f.maxSize > 0 && off >= f.maxSize {
		f.change.db.host.ExceedBound(f.Context, errGrowth)
		return 0, f.keep(errGrowth)
	}

	switch c := f.change; {
	case c != nil && c.draft == nil:
		c.makeRoom(f)
	case f.Dirty() >= pagefile.StagedPages && (c != nil || f.draft):
		if err := f.Spill(); err != nil {
			return 0, f.keep(err)
		}
	}
	return f.File.WriteAt(b, off)
}

// CommitPhaseTwo implements vfs.FileCommitPhaseTwo.
func (f *file) CommitPhaseTwo() error {
	if f.failure != nil {
		return f.failure
	}
	f.head = nil
	_, err := f.Flush()
	if f.change != nil {
		err = f.change.commit(f, err)
	}
	f.committed = err == nil && !f.draft
	return f.keep(err)
}

func (f *file) Size() (int64, error)             { return f.File.Size(), nil }
func (f *file) Sync(vfs.SyncFlag) error          { return nil }
func (f *file) CheckReservedLock() (bool, error) { return f.lock >= vfs.LOCK_RESERVED, nil }
func (f *file) SectorSize() int                  { return pagefile.PageSize }

func (f *file) Close() error {
	journaled.Delete(f.name)
	return nil
}

func (f *file) DeviceCharacteristics() vfs.DeviceCharacteristic {
	return vfs.IOCAP_POWERSAFE_OVERWRITE | vfs.IOCAP_SAFE_APPEND | vfs.IOCAP_SEQUENTIAL
}

// alive notes it if the object has moved, or its storage no longer answers.
func (f *file) alive() { _ = f.keep(f.Alive()) }
