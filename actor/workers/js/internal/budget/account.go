package budget

import (
	"context"
	"runtime"
)

// Account has the data in flight of one holder. It is safe for concurrent use, and must not be
// copied after its first use.
type Account struct {
	budget *Budget // its lock guards held and closed
	held   int
	kind   Kind
	closed bool
}

// Account returns an empty account.
func (b *Budget) Account(k Kind) Account { return Account{budget: b, kind: k} }

// Take charges n bytes, or returns ErrFull. It never waits.
func (a *Account) Take(n int) error {
	if a.TryTake(n) {
		return nil
	}
	return a.budget.Refuse(a.kind)
}

// TryTake is Take for a caller that has another way to go on, so it counts no refusal.
func (a *Account) TryTake(n int) bool {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	taken := a.take(n)
	if !taken {
		a.budget.checkPressure()
	}
	return taken
}

// Wait charges n bytes as soon as there is room. It returns the cause of ctx, or ErrFull after
// MaxWait.
func (a *Account) Wait(ctx context.Context, n int) error {
	if a.TryTake(n) {
		return nil
	}
	return a.budget.wait(ctx, a.kind, n, func() bool { return a.take(n) })
}

// TryTakeSparing is TryTake for data that causes further charges while it is sent. It leaves room
// for those, or they would take the reserve of small accounts.
func (a *Account) TryTakeSparing(n int) bool {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	return a.takeSparing(n)
}

// WaitSparing is Wait by the rule of TryTakeSparing.
func (a *Account) WaitSparing(ctx context.Context, n int) error {
	return a.budget.wait(ctx, a.kind, n, func() bool { return a.takeSparing(n) })
}

// Add charges n bytes even if there is no room. It is for data that exists and must not be lost.
func (a *Account) Add(n int) {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.add(n)
}

// Release gives n bytes back.
func (a *Account) Release(n int) {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.add(-n)
	a.budget.admitWaiters()
}

// ReleaseWith gives the bytes of data back when Go has collected it. It is for data that many
// share.
func (a *Account) ReleaseWith(data []byte) {
	if len(data) == 0 {
		return
	}
	// Waiters find the room at their next check. A cleanup runs outside a test's virtual time, so
	// it must not use their channels.
	runtime.AddCleanup(&data[0], a.Add, -len(data))
}

// Close gives all bytes back. Later charges succeed and count nothing, so that a holder may end
// while its goroutines still run.
func (a *Account) Close() {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.add(-a.held)
	a.closed = true
	a.budget.admitWaiters()
}

// takeSparing, take and add must be called with the lock held.
func (a *Account) takeSparing(n int) bool { return a.budget.ledger.spares(n) && a.take(n) }

func (a *Account) take(n int) bool {
	if !a.closed && n > 0 && !a.budget.ledger.admits(a.held, n) {
		return false
	}
	a.add(n)
	return true
}

func (a *Account) add(n int) {
	if a.closed {
		return
	}
	a.held += n
	a.budget.ledger.add(a.kind, n)
	if n > 0 && a.held > Small { // small calls would start an eviction each
		a.budget.checkPressure()
	}
}
