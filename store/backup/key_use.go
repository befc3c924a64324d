package backup

import (
	"context"
	"slices"
)

// KeyUse is how many files need one key.
type KeyUse struct {
	ID    string // "" for files that are not encrypted
	Files int
}

// place returns the name of a log file, or of the one at which a base began.
func (f *listed) place() Name {
	if f.base != nil {
		return f.base.start
	}
	return f.log.name()
}

// countKeyUses returns the keys that files need, the newest first. It reads one log file for each
// change of the key. A base that was under way at a change counts for the earlier key.
func (b *Backup) countKeyUses(ctx context.Context, all []listed) ([]KeyUse, error) {
	if b.head.key == nil && !b.HoldsCopies() {
		return []KeyUse{{Files: len(all)}}, nil
	}
	all = slices.Clone(all) // log files come first, and stay before their bases
	slices.SortStableFunc(all, func(x, y listed) int { return y.place().compareAge(x.place()) })
	h, uses := b.head, []KeyUse{{ID: b.head.key.String()}}
	for _, f := range all {
		if !h.sharesKeyWith(f.place()) {
			o, err := b.open(ctx, f.path, 0)
			if isFault(err) {
				continue
			} else if err != nil {
				return nil, err
			}
			h = o.header
		}
		id := h.key.String()
		i := slices.IndexFunc(uses, func(u KeyUse) bool { return u.ID == id })
		if i < 0 {
			i, uses = len(uses), append(uses, KeyUse{ID: id})
		}
		uses[i].Files++
	}
	return uses, nil
}

// sharesKeyWith reports whether an earlier file is known to have the key of h.
func (h *header) sharesKeyWith(n Name) bool {
	return h.Log != nil && (h.Log.KeySince == nil || n.compareAge(h.Log.KeySince.name()) >= 0)
}

// locked is the beginning of a chain, if a key for it is missing. The files after it can be read
// and continued: the loss of an old key must not cost the restore points of the new one.
type locked struct {
	upTo uint64
	why  error
}

// checkUnlocked refuses a file of that part. Its token is unknown, so it would seem to be lost.
func (l locked) checkUnlocked(number uint64) error {
	if number > 0 && number <= l.upTo {
		return l.why
	}
	return nil
}
