package hedge

import (
	"context"
	"iter"
	"sync"
	"time"
)

const (
	// Pause is how long a node may stay silent before the next one is asked as well.
	Pause = 150 * time.Millisecond
	// atOnce limits the requests in flight.
	atOnce = 16
)

// Answers asks the nodes in order, and yields each answer as it arrives. It asks the next node
// after an answer, or after Pause without one. When the loop ends, Answers cancels the requests in
// flight and waits for them, so ask must return when its context ends.
func Answers[N, A any](ctx context.Context, nodes []N, ask func(context.Context, N) A) iter.Seq[A] {
	return func(yield func(A) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		answers := make(chan A, atOnce)
		next := time.NewTimer(0)
		defer next.Stop()
		for asked, answered := 0, 0; answered < len(nodes); {
			select {
			case <-next.C:
				if asked < len(nodes) && asked-answered < atOnce {
					node := nodes[asked]
					running.Go(func() { answers <- ask(ctx, node) })
					asked++
					next.Reset(Pause)
				}
			case a := <-answers:
				answered++
				if !yield(a) {
					return
				}
				next.Reset(0)
			}
		}
	}
}
