package drill

import (
	"slices"
	"sync"
	"time"
)

// write is a key that the cluster has acknowledged.
type write struct {
	key string
	at  time.Time
}

func (w write) String() string { return w.key + " of " + w.at.Format(time.TimeOnly) }

// ledger has the writes that the cluster must keep.
type ledger struct {
	mu     sync.Mutex
	writes []write
}

func (l *ledger) add(key string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes = append(l.writes, write{key, time.Now()})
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
