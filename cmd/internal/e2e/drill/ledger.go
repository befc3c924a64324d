//go:build linux

package drill

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// write is a key that the cluster has acknowledged.
type write struct {
	key   string
	slot  string // another key, which the same write has set to key; optional
	began time.Time
	at    time.Time
}

func (w write) String() string { return w.key + " of " + w.at.Format(time.TimeOnly) }

// ledger has the writes that the cluster must keep.
type ledger struct {
	mu     sync.Mutex
	writes []write
}

func (l *ledger) add(w write) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w.at = time.Now()
	l.writes = append(l.writes, w)
}

func (l *ledger) forgetSince(t time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes = slices.DeleteFunc(l.writes, func(w write) bool { return w.at.After(t) })
}

func (l *ledger) all() []write {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.writes)
}

// checkSlots wants no slot to have a value that an acknowledged write has replaced. A value that is
// not among writes may stay: its call has failed or is newer, so it may have been the last.
func checkSlots(writes []write, stored map[string]string) error {
	byKey := map[string]write{}
	for _, w := range writes {
		byKey[w.key] = w
	}

	for _, w := range writes {
		if w.slot == "" {
			continue
		}
		value, exists := stored[w.slot]
		if old, isKnown := byKey[value]; !exists || isKnown && old.at.Before(w.began) {
			return fmt.Errorf("%s is %q, although %v has overwritten it", w.slot, value, w)
		}
	}
	return nil
}
