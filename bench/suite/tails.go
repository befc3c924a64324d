package suite

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// Tails are people who watch the events of all nodes while a workload runs.
type Tails struct {
	Stalled int // tails that read nothing
	Reading int // tails that read everything
}

// String says who watches, for the name of a run. It is empty if nobody does.
func (t Tails) String() string {
	var parts []string
	if t.Stalled > 0 {
		parts = append(parts, plural(t.Stalled, "stalled tail"))
	}
	if t.Reading > 0 {
		parts = append(parts, plural(t.Reading, "tail"))
	}
	if len(parts) == 0 {
		return ""
	}
	return "with " + strings.Join(parts, " and ")
}

// A node forgets a tail that asks nothing for ten seconds. A stalled one begins anew before that,
// so that the node makes and keeps records for it all the time.
const stalledAgain = 8 * time.Second

// watch starts tails on all nodes. They end with stop.
func (e *Env) watch(ctx context.Context, t Tails) (stop func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	stop = func() { cancel(); wg.Wait() }
	for i := range t.Stalled + t.Reading {
		for _, addr := range e.Servers {
			q := tail.Question{Reader: rand.Text()}
			if err := e.askTail(ctx, addr, &q); err != nil {
				stop()
				return nil, fmt.Errorf("cannot tail %s: %w", addr, err)
			}
			wg.Go(func() {
				for ctx.Err() == nil {
					if i < t.Stalled {
						sleep.For(ctx, stalledAgain)
						q = tail.Question{Reader: rand.Text()}
					} else {
						q.Wait = ops.TailWait
					}
					if e.askTail(ctx, addr, &q) != nil {
						sleep.For(ctx, time.Second) // a workload may have stopped the node
					}
				}
			})
		}
	}
	return stop, nil
}

// askTail reads the next records of a node, and moves the question on.
func (e *Env) askTail(ctx context.Context, addr string, q *tail.Question) error {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	a, err := ops.At(e.Cluster, addr).Tail(ctx, q)
	if err != nil {
		return err
	}
	q.After = a.Last
	return nil
}

func plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return strconv.Itoa(n) + " " + what + "s"
}
