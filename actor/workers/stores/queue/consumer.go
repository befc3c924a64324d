package queue

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// A message may cause its own interruptions: it ends its node or its isolate, or outlasts them. It
// may also be innocent, so interruptions use up none of its retries. These counts of them tell the
// two apart, step by step.
const (
	// From suspectAfter on, a message waits after each interruption, so that the others go first.
	// It then gets a batch of its own.
	suspectAfter = 3
	// From isolateAfter on, it also runs beside no other such message.
	isolateAfter = 6
	// After maxInterruptions it becomes a dead letter, or is set aside.
	maxInterruptions = 10
)

const maxBackoff = 16 * time.Second

// consumer has the settings of an entry in queues.consumers, and makes the decisions that follow
// from them. Times are in milliseconds since 1970.
type consumer struct {
	program     *program.Program
	concurrency int
	BatchSize   int     `json:"max_batch_size"`
	Timeout     float64 `json:"max_batch_timeout"` // seconds
	Retries     int     `json:"max_retries"`
	RetryDelay  *int    `json:"retry_delay"` // seconds; nil: not set
	DeadLetters string  `json:"dead_letter_queue"`
}

// findConsumer returns the consumer of a queue, or nil. It reuses last if that is still valid.
func findConsumer(stable []*program.Program, queue string, last *consumer) *consumer {
	for _, p := range stable {
		if last != nil && last.program == p {
			return last
		}
		for _, b := range p.External {
			if b.Kind != binding.Consumer || b.Target != queue {
				continue
			}
			c := &consumer{program: p, concurrency: b.FindConcurrency(), BatchSize: 10, Timeout: 5,
				Retries: 3}
			if json.Unmarshal([]byte(cmp.Or(b.Props, "{}")), c) == nil {
				c.BatchSize = min(max(c.BatchSize, 1), maxBatch)
				return c
			}
		}
	}
	return nil
}

// findStart returns when a batch of the first tickets is full, or has waited long enough.
func (c *consumer) findStart(first []ticket) int64 {
	start := first[0].Due + int64(c.Timeout*1000)
	if len(first) >= c.BatchSize {
		return min(start, first[c.BatchSize-1].Due)
	}
	return start
}

// A step is what happens next to the first tickets.
type step int

const (
	stepDeliver  step = iota
	stepRest          // wait after an interruption
	stepSetAside      // until an operator decides
	stepRetire        // become a dead letter
)

// chooseStep returns the step for one ticket. isolating says that an isolated message is running.
func (c *consumer) chooseStep(t ticket, isolating bool) step {
	n := t.countInterruptions()
	isGivenUp := t.Failures > c.Retries || n >= maxInterruptions

	switch {
	case isGivenUp && c.DeadLetters != "":
		return stepRetire
	case isGivenUp:
		return stepSetAside
	case n >= suspectAfter && t.Rested < n, n >= isolateAfter && isolating:
		return stepRest
	}
	return stepDeliver
}

// pickBatch returns the tickets to handle now, if any, and their step. Delivery comes last: a batch
// that is interrupted must not hold up the other steps.
func (c *consumer) pickBatch(first []ticket, now int64, isolating bool) (step, []ticket) {
	if len(first) == 0 || c.findStart(first) > now {
		return stepDeliver, nil
	}
	var picked [stepRetire + 1][]ticket
	size := 0
	for _, t := range first[:min(len(first), c.BatchSize)] {
		if size += t.Size; t.Due > now || size > maxDeliveryBytes {
			break
		}
		s := c.chooseStep(t, isolating)
		picked[s] = append(picked[s], t)
	}
	for s := stepRetire; s > stepDeliver; s-- {
		if len(picked[s]) > 0 {
			return s, picked[s]
		}
	}
	batch := picked[stepDeliver]
	if i := slices.IndexFunc(batch, ticket.isSuspect); i >= 0 {
		batch = batch[:max(i, 1)]
	}
	return stepDeliver, batch
}

// findDelay returns how long the retry of t waits. threw says that its handler has failed. Without
// a backoff then, an outage of a moment would use up the retries of all messages.
func (c *consumer) findDelay(t ticket, d program.Decision, threw bool) time.Duration {
	switch {
	case d.Delay >= 0:
	case c.RetryDelay != nil:
		d.Delay = *c.RetryDelay
	case threw:
		return findBackoff(t.Failures)
	default:
		return 0
	}
	return min(time.Duration(d.Delay)*time.Second, maxDelay)
}

// findBackoff returns the wait after the nth setback: 1, 4, and from then on 16 seconds.
func findBackoff(n int) time.Duration {
	wait := time.Second
	for ; n > 1 && wait < maxBackoff; n-- {
		wait *= 4
	}
	return wait
}
