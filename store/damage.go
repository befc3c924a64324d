package store

import (
	"errors"
	"io/fs"
	"strings"
	"syscall"
)

// The rule: damage that was found once is remembered, in the file DAMAGED, until the database is
// rebuilt or a whole scrub has found nothing. Otherwise the node would come back from its restart
// as a sound one, and the cluster would count on a copy that it does not have.

// maxCause is how many bytes of the text of an error are kept.
const maxCause = 500

// KnownDamage returns the cause of the directory's damage, or "" if none is known.
func (e *Engine) KnownDamage() string {
	if cause := e.damage.Load(); cause != nil {
		return *cause
	}
	return ""
}

// IsDamageLasting reports whether the known damage justifies a rebuild.
func (e *Engine) IsDamageLasting() bool { return e.KnownDamage() != "" }

// NoteDamage remembers err if it says that the directory is damaged, and reports whether it does.
// The first cause stays.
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

// isBadMedium reports whether the disk, or the checksums of its file system, have failed.
func isBadMedium(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) || isUnclean(err)
}

func (e *Engine) remember(err error) {
	cause := strings.Join(strings.Fields(err.Error()), " ")
	cause = strings.ToValidUTF8(cause[:min(len(cause), maxCause)], "")
	if !e.damage.CompareAndSwap(nil, &cause) || e.isReadOnly {
		return
	}

	// A disk that refuses this has the next start find the damage again.
	if err := e.replaceFile(fileDamaged, []byte(cause+"\n")); err != nil {
		e.log.Warn("cannot record that the data directory is damaged", "error", err)
	}
}

// loadDamage reads what an earlier process has remembered.
func (e *Engine) loadDamage() {
	b, err := e.readFile(fileDamaged)
	if errors.Is(err, fs.ErrNotExist) || isRefusal(err) {
		return
	}

	cause := strings.ToValidUTF8(strings.TrimSpace(string(b[:min(len(b), maxCause)])), "")
	if cause == "" {
		cause = "the file " + fileDamaged + " gives no cause"
	}
	e.damage.Store(&cause)
}

// forgetDamage follows a scrub that began after the damage was known, and has found nothing.
func (e *Engine) forgetDamage(known *string) error {
	if known == nil {
		return nil
	}
	err := e.fs.Remove(e.fs.PathJoin(e.dir, fileDamaged))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	e.damage.Store(nil)
	e.log.Info("all files are sound again", "dir", e.dir, "was", *known)
	return e.syncDir(e.dir)
}
