package budget

import (
	"context"
	"errors"
)

// Match has the stack of a regular expression, which grows while the match runs. It is not safe
// for concurrent use.
//
// Stacks share an eighth of the room. A match that needs more waits for its turn, and may then have
// all the rest. Without turns, several would each get a part of what they need, and all would fail.
type Match struct {
	budget    *Budget
	overdraft int
	held      int
	turn      *Turn
}

// maxStack bounds one stack, however large the budget is. The default budget is a third of the
// machine's memory, which other processes may be using. It suffices for 30 million characters.
const maxStack = 1 << 30

var errLargeStack = errors.New("the stack of a regular expression exceeds 1 GiB")

var matchLane = Lane{Use: "matches", Size: 1}

// Match returns a Match without memory. In its turn, it may exceed Room by up to overdraft.
func (b *Budget) Match(overdraft int) Match { return Match{budget: b, overdraft: overdraft} }

// Grow charges the stack as n bytes. It returns ErrFull if there is no room, or if its turn has not
// come after MaxWait or at the end of ctx. After an error the earlier charge stays.
func (m *Match) Grow(ctx context.Context, n int) error {
	if n > maxStack {
		return errLargeStack
	}

	b := m.budget
	if m.turn == nil {
		if m.growShared(n) {
			return nil
		}

		ctx, cancel := context.WithTimeout(ctx, MaxWait)
		defer cancel()
		turn, err := b.AwaitTurn(ctx, matchLane, 1, false)
		if err != nil {
			return b.Refuse(matches)
		}
		m.beginTurn(turn)
	}
	if !m.growInTurn(n) {
		return b.Refuse(matches)
	}
	return nil
}

func (m *Match) growShared(n int) bool {
	m.budget.mu.Lock()
	defer m.budget.mu.Unlock()
	l := &m.budget.ledger
	if l.sharedStacks+n-m.held > l.room()/8 {
		return false
	}
	l.sharedStacks += n - m.held
	m.setSizeLocked(n)
	return true
}

func (m *Match) beginTurn(t *Turn) {
	m.budget.mu.Lock()
	defer m.budget.mu.Unlock()
	m.turn = t
	m.budget.ledger.sharedStacks -= m.held
}

func (m *Match) growInTurn(n int) bool {
	m.budget.mu.Lock()
	defer m.budget.mu.Unlock()
	if !m.budget.ledger.admitsStack(m.held, n, m.overdraft) {
		return false
	}
	m.setSizeLocked(n)
	return true
}

func (m *Match) setSizeLocked(n int) {
	m.budget.ledger.used[matches] += n - m.held
	m.held = n
}

// End gives the memory and the turn back. The Match may then be used again.
func (m *Match) End() {
	b := m.budget
	b.mu.Lock()
	if m.turn == nil {
		b.ledger.sharedStacks -= m.held
	}
	m.setSizeLocked(0)
	b.admitWaiters()
	b.mu.Unlock()

	m.turn.End()
	m.turn = nil
}
