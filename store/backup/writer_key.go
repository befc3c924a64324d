package backup

import "fmt"

// UseKey chooses the key for the next log file and all after it, in place of the bucket's first.
// "" means none, and is refused once the backup is encrypted. After a change, new bases are due, so
// that retention can delete the files of the earlier key.
func (w *Writer) UseKey(id string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	k := KeysOf(w.bucket).findKey(id)
	if k == nil && (id != "" || w.head != nil && w.head.key != nil) {
		return fmt.Errorf("cannot write to %v: %w; give it with --backup-key-file", w.bucket,
			ErrKey)
	}
	w.key = k
	return nil
}

// changesKey reports whether the next log file begins another key. The caller holds the lock.
func (w *Writer) changesKey() bool { return w.head != nil && w.head.key != w.key }

// assignKey sets the key of a file that is about to be stored.
//
// A key begins at a log file, and bases follow the newest one. So that file alone tells the next
// writer which key it needs, and stops a writer that lacks it.
func (w *Writer) assignKey(h *header) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case h.Log == nil && w.head != nil:
		h.key = w.head.key
	case h.Log == nil || w.key == nil:
		h.key = w.key
	case w.head == nil || w.changesKey():
		h.key, h.Log.KeySince = w.key, new(h.Log.File)
	default:
		h.key, h.Log.KeySince = w.key, w.head.Log.KeySince
	}
}
