package budget

import (
	"container/list"
	"context"
	"time"
)

// MaxWait is how long work waits for room before it is refused.
const MaxWait = 10 * time.Second

const (
	checkEvery = 250 * time.Millisecond // by each waiter: instances may have become idle
	maxSkipped = 16                     // waiters that do not fit; it keeps a release cheap
)

type waiter struct {
	bytes    int
	take     func() bool // runs under the lock
	admitted chan struct{}
	place    *list.Element // nil once it has left the list
}

// WaitRoom waits until Room is at least n beside the running matches, and reserves nothing. Its
// errors are those of Account.Wait.
func (b *Budget) WaitRoom(ctx context.Context, n int) error {
	b.mu.Lock()
	room := b.ledger.roomBesideMatches()
	b.mu.Unlock()
	if room >= n {
		return nil
	}
	return b.wait(ctx, Isolates, n, func() bool { return b.ledger.roomBesideMatches() >= n })
}

func (b *Budget) wait(ctx context.Context, k Kind, n int, take func() bool) error {
	if n > b.Limit() {
		return b.Refuse(k)
	}
	w := &waiter{bytes: n, take: take, admitted: make(chan struct{})}
	b.mu.Lock()
	w.place = b.waiters.PushBack(w)
	b.wanted += n
	b.mu.Unlock()

	// It counts ticks, not time, so a pause of the machine refuses nothing.
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for left := MaxWait; ; left -= checkEvery {
		err := context.Cause(ctx)
		switch {
		case b.checkWaiter(w, err != nil || left <= 0):
			return nil
		case err != nil:
			return err
		case left <= 0:
			return b.Refuse(k)
		}
		select {
		case <-w.admitted:
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// checkWaiter reports whether w is admitted. After its last check, w has left the list either way.
func (b *Budget) checkWaiter(w *waiter, last bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if w.place == nil {
		return true
	}
	admitted := w.take()
	if admitted || last {
		b.removeWaiter(w)
	}
	b.checkPressure()
	return admitted
}

// admitWaiters and removeWaiter must be called with the lock held.
func (b *Budget) admitWaiters() {
	for e, skipped := b.waiters.Front(), 0; e != nil && skipped < maxSkipped; {
		w := e.Value.(*waiter)
		e = e.Next()
		if w.take() {
			b.removeWaiter(w)
			close(w.admitted)
		} else {
			skipped++
		}
	}
}

func (b *Budget) removeWaiter(w *waiter) {
	b.waiters.Remove(w.place)
	w.place = nil
	b.wanted -= w.bytes
}
