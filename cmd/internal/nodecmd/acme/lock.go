package acme

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// A holder writes its lock again every beatTime. Another process takes a lock that it has seen
// unchanged for staleTime. Each measures a duration on its own monotonic clock, and no time is
// stored: otherwise a wrong clock would break all locks, or keep a dead node's forever.
//
// A lock only saves orders. Two holders do no harm, because each writes a whole record at once.
const (
	beatTime  = 2 * time.Second
	staleTime = 10 * time.Second
)

// locks are those of the cluster, as one process sees them. They are safe for concurrent use.
type locks struct {
	vault store

	mu   sync.Mutex
	seen map[string]sighting // of the locks that others hold
}

type sighting struct {
	version uint64
	since   time.Time
}

// tryLock returns a nil unlock if another holds the lock. held ends with ctx, or with the lock.
func (l *locks) tryLock(ctx context.Context, name string) (held context.Context, unlock func(),
	err error) {
	key, me, began := "locks/"+name, []byte(rand.Text()), time.Now()
	l.mu.Lock()
	last, known := l.seen[key]
	delete(l.seen, key)
	l.mu.Unlock()
	var stale uint64
	if known && began.Sub(last.since) >= staleTime {
		stale = last.version
	}
	e, swapped, err := l.vault.Swap(ctx, key, stale, me)
	if err != nil || e == nil {
		return nil, nil, err
	}
	if !swapped {
		// While the vault was slow, the holder could not write either.
		if e.Version != last.version || time.Since(began) > beatTime {
			last = sighting{e.Version, time.Now()}
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.seen[key] = last
		return nil, nil, nil
	}
	held, end := context.WithCancel(ctx)
	released := make(chan struct{})
	go func() {
		defer close(released)
		defer end()
		l.keep(held, key, me, e.Version)
	}()
	return held, func() { end(); <-released }, nil
}

// keep writes a lock until ctx ends, and then removes it. It returns early if the lock is lost.
func (l *locks) keep(ctx context.Context, key string, me []byte, version uint64) {
	writing, cancel := outlast(ctx)
	defer cancel()
	for sleep.For(ctx, beatTime) == nil {
		// After an error the write may have happened. Then the next one learns the version.
		if e, _, err := l.vault.Swap(writing, key, version, me); err == nil {
			if e == nil || string(e.Value) != string(me) {
				return
			}
			version = e.Version
		}
	}
	_, _, _ = l.vault.Swap(writing, key, version, nil) // otherwise it goes stale
}

// outlast returns a context that ends a moment after ctx, for cleaning up.
func outlast(ctx context.Context) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		_ = sleep.For(longer, time.Second) // either way it is time
		cancel()
	})
	return longer, func() { stop(); cancel() }
}
