package classes

import (
	"context"

	"github.com/ringfence/ringfence/actor"
)

// mail is a sender or a receiver. Both count their messages.
type mail struct {
	state *actor.State
	count counter
}

// Inbox is what a receiver has got.
type Inbox struct {
	Count     int64
	Misplaced int64 // messages whose number was not the next one
}

// Post sends the next number to the object with the key to.
func (m *mail) Post(ctx context.Context, to string) error {
	n, err := m.count.Get(ctx)
	if err != nil {
		return err
	}
	// Send comes first: if it is refused, the number must not be used up.
	if err := m.state.Send(ctx, actor.ID{Class: Mail, Key: to}, "Take", n+1); err != nil {
		return err
	}
	return m.count.s.Put(ctx, "n", n+1)
}

// Take counts the message with a number.
func (m *mail) Take(ctx context.Context, number int64) error {
	n, err := m.count.Increment(ctx, 1)
	if err != nil || n == number {
		return err
	}
	in, err := m.Read(ctx)
	if err != nil {
		return err
	}
	return m.count.s.Put(ctx, "misplaced", in.Misplaced+1)
}

func (m *mail) Read(ctx context.Context) (in Inbox, err error) {
	if in.Count, err = m.count.Get(ctx); err == nil {
		in.Misplaced, _, err = actor.Get[int64](ctx, m.count.s, "misplaced")
	}
	return in, err
}
