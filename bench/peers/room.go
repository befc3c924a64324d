package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/parallel"
)

// room is a target that says something to many readers, each with a connection of its own. It is
// said when the last of them has it.
type room struct {
	tell  func(ctx context.Context, text string) error
	count int
	said  atomic.Int64
	ctx   context.Context // of the readers
	leave context.CancelFunc

	mu      sync.Mutex
	missing map[string]*arrival
	replies
}

// arrival is a message that not all readers have.
type arrival struct {
	left int
	done chan struct{}
}

// openRoom lets so many readers in. enter opens the connection of reader i, which passes on what it
// reads to hear until ctx ends.
func openRoom(ctx context.Context, readers int, tell func(context.Context, string) error,
	enter func(ctx context.Context, i int, hear func(string)) error) (bench.Target, error) {
	r := &room{tell: tell, count: readers, missing: map[string]*arrival{}}
	r.ctx, r.leave = context.WithCancel(context.WithoutCancel(ctx))
	err := parallel.Do(ctx, workers, readers, func(_ context.Context, i int) error {
		return enter(r.ctx, i, r.hear)
	})
	if err != nil {
		r.leave()
		return nil, fmt.Errorf("cannot connect the readers: %w", err)
	}
	return r, nil
}

// overWebSocket is for openRoom. at returns the URL for reader i.
func overWebSocket(at func(i int) string) func(context.Context, int, func(string)) error {
	return func(ctx context.Context, i int, hear func(string)) error {
		c, _, err := websocket.Dial(ctx, at(i), nil)
		if err != nil {
			return err
		}
		go func() {
			defer c.CloseNow()
			for {
				_, text, err := c.Read(ctx)
				if err != nil {
					return
				}
				hear(string(text))
			}
		}()
		return nil
	}
}

func (r *room) hear(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.missing[text]
	r.expect(a != nil)
	if a == nil {
		return
	}
	if a.left--; a.left == 0 {
		close(a.done)
		delete(r.missing, text)
	}
}

func (r *room) Do(ctx context.Context, _ bench.Op) error {
	text := fmt.Sprint("message ", r.said.Add(1))
	a := &arrival{r.count, make(chan struct{})}
	r.mu.Lock()
	r.missing[text] = a
	r.mu.Unlock()
	if err := r.tell(ctx, text); err != nil {
		return err
	}
	select {
	case <-a.done:
		return nil
	case <-ctx.Done():
		return errors.New("not all readers got a message in time")
	}
}

func (r *room) Verify(context.Context, *bench.Tally) (*bench.Check, error) {
	return r.check("each reader had each message once"), nil
}

func (r *room) Close() error {
	r.leave()
	return nil
}
