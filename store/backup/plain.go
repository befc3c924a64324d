package backup

import (
	"context"
	"errors"
	"slices"

	"github.com/ringfence/ringfence/ring"
)

// Anyone who can write to the bucket can make an unencrypted file that fits. But a writer never
// returns to such files once its chain is encrypted: see [Writer.UseKey]. So readers refuse one
// that follows encrypted files. Those before them are the history of a backup that got its key
// later, or a forgery of it, and a reader with a key says that it has used them.

const plainNote = "unencrypted files were used, although a key was given; unless the backup got " +
	"its key later, someone with write access may have planted them"

// checkEncrypted returns a fault if h is unencrypted, although the newest file says that its place
// in the chain has a key.
func (c *chain) checkEncrypted(h *header, place Name) error {
	if h.key != nil || c.head == nil || c.head.key == nil || !c.has(place) ||
		!c.head.sharesKeyWith(place) {
		return nil
	}
	return &fileError{h.Path, damaged("it is unencrypted among encrypted files, so it may be forged")}
}

// checkPlainHead refuses an unencrypted newest file in a backup that was encrypted. It looks at the
// bases of one shard, which are few, and not at the links, which a forged file chooses itself.
//
// A cluster that has started over without its mount and its key leaves the same picture, so a
// bookmark must still restore. Each copy in an archive has its own key, or none.
func (b *Backup) checkPlainHead(ctx context.Context) error {
	if b.head.key != nil || len(KeysOf(b.bucket).all) == 0 || b.HoldsCopies() {
		return nil
	}
	all, err := b.basesOf(ctx, 0)
	if err != nil {
		return err
	}
	for _, x := range all {
		if err := b.readIndex(ctx, x); x.encrypted || errors.Is(err, ErrKey) {
			return refuse("cannot trust file %s: it is unencrypted but follows encrypted ones, so "+
				"it may be forged; remove such files, or give --at a bookmark from `backup list`",
				b.head.Path)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// notePlain adds plainNote if a shard was read from a base, and no key vouches for its data. If the
// index and the last log file are encrypted, their hashes vouch for all other files.
func (r *replay) notePlain() {
	if len(KeysOf(r.b.bucket).all) == 0 || slices.Contains(r.Notes, plainNote) {
		return
	}
	for s, d := range r.needs {
		if r.wants(ring.ShardID(s)) && !d.continues && (d.end.key == nil || !d.base.encrypted) {
			r.Notes = append(r.Notes, plainNote)
			return
		}
	}
}
