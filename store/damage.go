package store

import (
	"errors"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// The rule: damage is remembered, in the file DAMAGED, until the database is rebuilt or the part
// that failed is found intact. Otherwise the node would come back from a restart as an intact one,
// and the cluster would count on a replica that it does not have.
//
// One observation justifies no rebuild. Reads of a network volume fail for some seconds, often on
// all nodes at once, and a rebuild leaves the cluster without a spare replica.

// ErrLostWrites says that another node has proof of acknowledged writes which the directory lacks.
// No read can refute such damage, so it is lasting at once.
var ErrLostWrites = errors.New("store: acknowledged writes are lost")

// damage is what an engine knows of its damage.
type damage struct {
	worst  atomic.Pointer[suspect] // of suspects
	isOpen atomic.Bool             // Open has succeeded
	news   chan struct{}           // wakes recheck; capacity 1

	mu       sync.Mutex // also held while the file is written
	suspects suspects
}

// KnownDamage returns the cause of the directory's damage, or "" if none is known.
func (e *Engine) KnownDamage() string {
	if s := e.damage.worst.Load(); s != nil {
		return s.Cause
	}
	return ""
}

// IsDamageLasting reports whether the known damage justifies a rebuild: it was observed again half
// a minute after the first time, and no read in between has found it gone.
func (e *Engine) IsDamageLasting() bool {
	s := e.damage.worst.Load()
	return s != nil && s.IsLasting
}

// NoteDamage counts err as an observation if it says that the directory is damaged, and reports
// whether it does.
func (e *Engine) NoteDamage(err error) bool {
	u, ok := errors.AsType[*unusableError](err)
	if !ok || isRefusal(u.cause) {
		return false
	}

	e.remember(u.cause)
	return true
}

// isRefusal reports whether the system has refused a read for a reason other than the file.
func isRefusal(err error) bool {
	errno, ok := errors.AsType[syscall.Errno](err)
	return ok && errno != syscall.ENOENT && !isBadMedium(errno)
}

// isFailedRead reports whether err comes from a read that may succeed the next time. Such an error
// says neither what a file contains, nor that it is absent.
func isFailedRead(err error) bool {
	return IsUnreadable(err) || isRefusal(err) || isBadMedium(err)
}

// isBadMedium reports whether the disk, or the checksums of its file system, have failed.
func isBadMedium(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) || isUnclean(err)
}

// remember counts err as an observation of damage.
func (e *Engine) remember(err error) {
	e.damage.mu.Lock()
	defer e.damage.mu.Unlock()

	part := partUnknown
	isOpen := e.damage.isOpen.Load()
	switch path := unreadablePath(err); {
	case errors.Is(err, ErrLostWrites):
		part = partWrites
	case path != "" && (isOpen || len(e.damage.suspects) < maxSuspects):
		part = e.fs.PathBase(path)
	case !isOpen && e.damage.suspects.index(partUnknown) < 0: // or else it confirms that cause
		part = partOpen
	}

	if e.damage.suspects.observe(part, err.Error(), time.Now()) {
		e.saveDamage()
		poke(e.damage.news)
		// Reclaim's compaction could wait forever behind one that fails.
		if stop := e.space.interrupt.Load(); stop != nil {
			(*stop)()
		}
	}
}

// suspects returns a copy of the known damage.
func (e *Engine) suspects() suspects {
	e.damage.mu.Lock()
	defer e.damage.mu.Unlock()
	return slices.Clone(e.damage.suspects)
}

// forget clears a suspect that was found intact, unless it has failed since s was copied.
func (e *Engine) forget(s suspect) {
	d := &e.damage
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := d.suspects.index(s.Part); i >= 0 && d.suspects[i].repeats == s.repeats {
		d.suspects = slices.Delete(d.suspects, i, i+1)
		e.saveDamage()
	}
}

// forgetFailedOpen follows an Open that has succeeded.
func (e *Engine) forgetFailedOpen() {
	e.damage.isOpen.Store(true)
	all := e.suspects()
	if i := all.index(partOpen); i >= 0 {
		e.forget(all[i])
	}
}

// saveDamage stores, publishes and logs a change of the suspects. Call it with damage.mu held.
func (e *Engine) saveDamage() {
	was := e.damage.worst.Load()
	is := e.damage.suspects.worst()
	defer e.damage.worst.Store(is) // last: the start that follows a verdict must find it on disk
	if e.isReadOnly {
		return
	}

	switch {
	case is == nil:
		e.log.Info("all files are sound again", "dir", e.dir, "was", was.Cause)
	case is.IsLasting && (was == nil || !was.IsLasting):
		e.log.Error("the damage of the data directory is lasting", "dir", e.dir, "error", is.Cause)
	case was == nil:
		e.log.Warn("cannot read a part of the data directory; retrying", "dir", e.dir,
			"error", is.Cause)
	}

	// A disk that refuses the file has the next start find the damage again.
	if err := e.writeSuspects(e.damage.suspects); err != nil {
		e.log.Warn("cannot record whether the data directory is damaged", "error", err)
	}
}

func (e *Engine) writeSuspects(all suspects) error {
	if len(all) == 0 {
		err := e.fs.Remove(e.fs.PathJoin(e.dir, fileDamaged))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return e.syncDir(e.dir)
	}

	b, err := all.encode()
	if err != nil {
		return err
	}
	return e.replaceFile(fileDamaged, b)
}

// loadDamage reads what an earlier process has remembered. Call it before the database opens.
func (e *Engine) loadDamage() error {
	b, err := e.readFile(fileDamaged)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case isFailedRead(err): // the next change of the suspects would overwrite the known ones
		return e.openError(err)
	}

	e.damage.suspects = decodeSuspects(b)
	e.damage.worst.Store(e.damage.suspects.worst())
	return nil
}
