package store

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
)

// pebbleFormat is the on-disk format that we ask Pebble for. Pebble's default is its oldest format,
// which hides damage in the middle of the WAL: at open it silently drops everything after the
// damage. This number may only grow.
const pebbleFormat = pebble.FormatValueSeparation

// Names in a data directory.
const (
	fileLock      = "LOCK"
	filePID       = "PID"
	fileFormat    = "FORMAT"
	fileWatermark = "WATERMARK"
	fileBallast   = "BALLAST"
	fileErrors    = "ERRORS"
	fileMember    = "MEMBER"
	fileDamaged   = "DAMAGED"
	fileRebuilds  = "REBUILDS"
	dirDatabase   = "db"
)

const (
	defaultCacheBytes    = 64 << 20
	defaultMemTableBytes = 32 << 20
	defaultCompactions   = 2
	walBytesPerSync      = 512 << 10
)

// Options configures an engine. A zero field means the default.
type Options struct {
	FS            vfs.FS       // default: the operating system's
	Logger        *slog.Logger // default: slog.Default()
	CacheBytes    int64        // block cache, default 64 MiB
	MemTableBytes uint64       // default 32 MiB
	Compactions   int          // how many may run at once when they fall behind; default 2
	// JournalBytes limits the journal of the logs. Above the limit, entries that are still needed
	// move to keys of their own, which costs more. Default 512 MiB.
	JournalBytes int
	// Reserve is the free space below which the disk is short: see Pressure. By default it is what
	// deleting needs, which grows with the database from 8 MiB to 1 GiB.
	Reserve uint64
	// Fatal ends the process and must not return. After a failed fsync the contents of the disk are
	// unknown, so the process must not continue. By default it logs the message and exits with
	// status 1.
	Fatal func(msg string)
	// BeforeSync, if not nil, is called before a batch is committed with a sync, outside of the
	// engine's locks. A test in virtual time plays a slow disk with it. A slow FS would stop that
	// time as soon as a goroutine waits for a lock that is held during the fsync.
	BeforeSync func()
	// BeforeRead, if not nil, is called before each Get and each step of a Scan of a group's state.
	// Its error fails the read. A failing FS would miss what the memtable and the cache answer.
	BeforeRead func(key []byte) error
	// Rescue is what Open may do about damage. By default it only remembers it.
	Rescue Rescue

	flushPatience  time.Duration // for tests; 0 means flushPatience
	baseLevelBytes int64         // for tests, so that little data has several levels
	zerosInMemory  bool          // for tests, so that WALs in memory are zeroed and sampled
}

// Engine is a node's one Pebble database. It has the Raft logs, which are synced, and the state of
// the shards, which is not: after a crash the logs are applied again. Both use the same WAL. All
// methods are safe for concurrent use, and return ErrClosed after Close.
type Engine struct {
	dir   string
	fs    vfs.FS
	log   *slog.Logger
	fatal func(string)
	lock  io.Closer
	disk  *diskGuard // the file system that Pebble uses
	db    io.Closer  // see dbOf
	gate  *gate

	beforeSync func()                 // see Options
	beforeRead func(key []byte) error // see Options
	rescue     Rescue
	isReadOnly bool
	isSalvage  bool // see OpenDamaged
	lacksLogs  bool

	damage        damage
	scrubbed      atomic.Pointer[time.Time]
	lastSave      atomic.Pointer[time.Time]
	isMemberStale atomic.Bool // the file MEMBER differs from the database
	isRaised      atomic.Bool // FORMAT has raisedFormat
	rebuilds      []Rebuild   // not changed after Open
	isRebuilt     bool

	journal  journal
	replicas replicaRecords
	space    space

	admin sync.Mutex // held for one change of the identity or the replicas; locked before mu
	stage string     // stageRestoring or stageRestored, if FORMAT says so; guarded by admin

	mu       sync.Mutex // guards the fields below; held briefly
	identity Identity
	groups   map[ring.GroupID]*groupState
	frozen   map[*Frozen]struct{}

	watermarkMu sync.Mutex    // held while a watermark is written
	wmSeq       uint64        // number of the newest watermark
	firstSound  atomic.Uint64 // see recordFirstSound; 0 while it is unknown
	watermark   watermark     // as read at Open, never changed
	lastLoss    time.Time     // see LastLoss
}

// Open locks and opens the data directory. If there is none, it creates one with mode 0700. Its
// errors name the directory and a remedy.
func Open(dir string, opts Options) (*Engine, error) {
	e := newEngine(dir, opts)
	if err := e.prepareDir(); err != nil {
		return nil, err
	}
	if err := e.acquireLock(); err != nil {
		return nil, err
	}
	e, err := e.openOrRebuild(opts)
	if err != nil {
		return nil, errors.Join(e.abandon(err), e.lock.Close())
	}
	return e, nil
}

func newEngine(dir string, opts Options) *Engine {
	e := &Engine{
		dir:     dir,
		fs:      opts.FS,
		log:     opts.Logger,
		gate:    newGate(),
		journal: newJournal(opts.JournalBytes),
		groups:  make(map[ring.GroupID]*groupState),
		frozen:  make(map[*Frozen]struct{}),
	}
	e.beforeSync = opts.BeforeSync
	e.beforeRead = opts.BeforeRead
	e.rescue = opts.Rescue
	e.isMemberStale.Store(true)
	e.space.fixed = opts.Reserve
	e.space.measure, e.space.reclaim = make(chan struct{}, 1), make(chan struct{}, 1)
	if e.fs == nil {
		e.fs = privateFiles{vfs.Default}
	}
	if e.log == nil {
		e.log = slog.Default()
	}
	e.disk = &diskGuard{FS: e.fs, fatal: e.Fatal, log: e.log, dir: dir, space: &e.space,
		noteRead: e.noteRead, patience: cmp.Or(opts.flushPatience, flushPatience)}
	e.disk.zerosInMemory = opts.zerosInMemory
	e.damage.news = make(chan struct{}, 1)
	hook := opts.Fatal
	e.fatal = func(msg string) {
		if hook != nil {
			hook(msg)
		}
		e.log.Error("the data directory is unusable; the process ends", "error", msg)
		os.Exit(1)
	}
	return e
}

func (e *Engine) openLocked(opts Options) error {
	known, err := e.readFormat()
	if err != nil {
		return err
	}
	if known != 0 && e.checkManifest() != nil {
		if err := e.checkTornManifest(opts, known); err != nil {
			return err
		}
	}
	return e.openKnown(opts, known)
}

// openKnown opens the database of the node that FORMAT names, or creates one if known is 0.
func (e *Engine) openKnown(opts Options, known ring.NodeID) error {
	// A directory with a FORMAT file once had a complete database. If its MANIFEST is missing,
	// Pebble would silently create an empty database in its place.
	err := openDatabase(e, pebbleOptions(e, opts, known != 0))
	if err != nil && known == 0 && e.shortage(err) == nil && e.unfinished() {
		// Keep it: it may also be a database that was restored without the files beside it.
		db := e.fs.PathJoin(e.dir, dirDatabase)
		aside := fmt.Sprintf("%s.unfinished-%d", db, time.Now().UnixNano())
		e.log.Warn("the first start was interrupted, so the database is created again",
			"dir", e.dir, "kept", aside, "error", err.Error())
		if err = e.fs.Rename(db, aside); err == nil {
			err = openDatabase(e, pebbleOptions(e, opts, false))
		}
	}
	if err != nil {
		return e.openError(err)
	}
	if err := e.loadIdentity(known); err != nil {
		return err
	}
	if err := e.loadWatermark(); err != nil {
		return err
	}
	if err := e.loadJournal(); err != nil {
		return err
	}
	if err := e.firstWatermark(); err != nil {
		return err
	}
	return e.finishOpen()
}

func (e *Engine) finishOpen() error {
	if err := e.loadReplicas(); err != nil {
		return e.openError(err)
	}
	if err := e.loadLastLoss(); err != nil {
		return e.openError(err)
	}
	e.lastSave.Store(new(e.recordedTime(recordLastSave)))

	e.disk.armed.Store(true)
	e.judgeSpace(e.measureContents())
	if err := e.sweep(); err != nil && !IsUnreadable(err) { // a sweep only frees space
		return err
	}
	e.forgetFailedOpen()
	return nil
}

func pebbleOptions(e *Engine, opts Options, mustExist bool) *pebble.Options {
	compactions := opts.Compactions
	if compactions <= 0 {
		compactions = defaultCompactions
	}
	o := &pebble.Options{
		FS:                          e.disk,
		Logger:                      pebbleLogger{e},
		FormatMajorVersion:          pebbleFormat,
		ErrorIfNotExists:            mustExist,
		CacheSize:                   opts.CacheBytes,
		MemTableSize:                opts.MemTableBytes,
		MemTableStopWritesThreshold: 4,
		BytesPerSync:                walBytesPerSync,
		WALBytesPerSync:             walBytesPerSync,
		L0CompactionThreshold:       2,
		L0StopWritesThreshold:       1000, // the log must not stall when compactions fall behind
		LBaseMaxBytes:               cmp.Or(opts.baseLevelBytes, 64<<20),
		CompactionConcurrencyRange: func() (int, int) {
			if e.KnownDamage() != "" { // Pebble's first choice may fail each time
				return compactions + 1, compactions + 1
			}
			return 1, compactions
		},
		EventListener: &pebble.EventListener{
			DiskSlow: func(i vfs.DiskSlowInfo) {
				e.log.Warn("the disk is slow", "dir", e.dir, "what", i.String())
			},
			BackgroundError: e.disk.backgroundError,
			FlushEnd:        func(i pebble.FlushInfo) { e.disk.flushEnd(i.Err) },
			CompactionEnd: func(i pebble.CompactionInfo) {
				e.disk.compactionEnd(i.Duration, i.Err)
			},
			BlobFileRewriteBegin: func(i pebble.BlobFileRewriteInfo) {
				e.disk.rewriteBegin(i.Input.DiskFileNum.String(), i.Input.Size)
			},
			BlobFileRewriteEnd: func(i pebble.BlobFileRewriteInfo) { e.disk.rewriteEnd(i.Err) },
			DataCorruption: func(i pebble.DataCorruptionInfo) {
				_ = e.disk.failRead(i.Path, i.Details)
			},
		},
	}
	o.Experimental.SpanPolicyFunc = splitSpaces()
	o.Experimental.ValueSeparationPolicy = e.chooseBlobPolicy
	if o.CacheSize <= 0 {
		o.CacheSize = defaultCacheBytes
	}
	if o.MemTableSize == 0 {
		o.MemTableSize = defaultMemTableBytes
	}
	// Pebble takes the memory of its memtables from the block cache: that of the one being written,
	// and that of one kept for reuse. Without this addition, a cache of their size would have no
	// room for blocks. If more memtables wait for a flush, the cache shrinks, so the total stays
	// within this size.
	o.CacheSize += 2 * int64(o.MemTableSize)
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10) // most reads of new objects find nothing
		o.Levels[i].Compression = func() *sstable.CompressionProfile {
			return sstable.SnappyCompression
		}
		if i == 0 { // read once, by a compaction, and much of it is deleted by then
			o.Levels[i].Compression = func() *sstable.CompressionProfile { return flushCompression }
		}
	}
	if opts.FS == nil {
		o.WithFSDefaults() // reports operations that take seconds
	}
	return o
}

// Close waits for running operations and closes the database. It also closes frozen states that are
// still open.
func (e *Engine) Close() error {
	if !e.gate.close() {
		return ErrClosed
	}
	e.mu.Lock()
	for f := range e.frozen {
		_ = f.snap.Close()
	}
	clear(e.frozen)
	e.mu.Unlock()

	e.saveLostWAL() // Pebble closes without a flush
	err := e.db.Close()
	_ = e.fs.Remove(e.fs.PathJoin(e.dir, filePID))
	return errors.Join(err, e.lock.Close())
}

// Dir returns the data directory.
func (e *Engine) Dir() string { return e.dir }

// Fatal ends the process because of err and does not return. It is for errors after which the
// contents of the disk are unknown. It remembers damage first.
func (e *Engine) Fatal(err error) {
	if s := e.shortage(err); s != nil {
		err = s
	}
	e.NoteDamage(err)
	e.fatal(err.Error())
}

// Disk is the status of the disk that holds the data directory.
type Disk struct {
	Free, Total uint64        // bytes of the file system that this user may use; 0 if unknown
	Stalled     time.Duration // how long the WAL's present write or sync has taken, or 0
	Reserve     uint64        // see Options.Reserve
	Short       bool          // see PressureShort
	Refusing    bool          // a snapshot waits for room: see ErrSnapshotTooLarge
}

// Low reports whether the disk will soon be full, or would be with a snapshot that it refuses.
// Data that is set aside gives way then. Otherwise the snapshot would wait for the quarantine.
func (d Disk) Low() bool {
	return d.Free < d.Total/20 && d.Free < lowBytes || d.Free/2 < d.Reserve || d.Refusing
}

// lowBytes is enough free space on any disk: a twentieth of a large disk lasts for weeks.
const lowBytes = 10 << 30

// Disk returns the status of the disk. It does not wait for writes in progress.
func (e *Engine) Disk() Disk {
	var d Disk
	if at := e.disk.writing.Load(); at != 0 {
		d.Stalled = since(at)
	}
	if usage, err := e.fs.GetDiskUsage(e.dir); err == nil && usage.TotalBytes > 0 {
		d.Free, d.Total, d.Reserve = usage.AvailBytes, usage.TotalBytes, e.space.reserve.Load()
		d.Short = e.Pressure() == PressureShort
		d.Refusing = e.space.admissions.isRefusing()
	}
	return d
}

// IsFlushing reports whether a full memtable waits to be written to the disk.
func (e *Engine) IsFlushing() bool {
	if !e.gate.enter() {
		return false
	}
	defer e.gate.leave()
	return dbOf(e).Metrics().MemTable.Count > 1
}

// Stats are statistics of the database, for status and metrics.
type Stats struct {
	DiskBytes      uint64 // all files
	WALBytes       uint64 // live part of the WAL
	CompactionDebt uint64 // estimated bytes to rewrite
	L0Sublevels    int
	CacheHits      int64
	CacheMisses    int64
}

// Stats returns the current statistics. After Close they are zero.
func (e *Engine) Stats() Stats {
	if !e.gate.enter() {
		return Stats{}
	}
	defer e.gate.leave()
	m := dbOf(e).Metrics()
	return Stats{
		DiskBytes:      e.measureFiles(),
		WALBytes:       m.WAL.Size,
		CompactionDebt: m.Compact.EstimatedDebt,
		L0Sublevels:    int(m.Levels[0].Sublevels),
		CacheHits:      m.BlockCache.Hits,
		CacheMisses:    m.BlockCache.Misses,
	}
}

// pebbleLogger forwards Pebble's log messages. Pebble calls Fatalf if a commit, the MANIFEST or a
// block is bad, and relies on it not to return.
type pebbleLogger struct{ e *Engine }

func (l pebbleLogger) Infof(format string, args ...any) {
	l.e.log.Debug("pebble reports", "detail", fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.e.log.Error("pebble reports an error", "error", fmt.Sprintf(format, args...), "dir", l.e.dir)
}

func (l pebbleLogger) Fatalf(format string, args ...any) {
	err := error(pebbleError{
		fmt.Sprintf("data directory %s: pebble: "+format, append([]any{l.e.dir}, args...)...),
		args,
	}) // its text rarely names a file
	if pebble.IsCorruptionError(err) {
		err = l.e.Damaged(err)
	}
	l.e.Fatal(err)
}

// pebbleError is the text of a fatal error from Pebble, with the errors in it.
type pebbleError struct {
	text string
	args []any
}

func (p pebbleError) Error() string { return p.text }

func (p pebbleError) Unwrap() (errs []error) {
	for _, a := range p.args {
		if err, ok := a.(error); ok {
			errs = append(errs, err)
		}
	}
	return errs
}
