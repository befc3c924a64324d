package queue

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/program"
)

// consumer has the settings of an entry in queues.consumers, and makes the decisions that follow
// from them. Times are in milliseconds since 1970.
type consumer struct {
	program     *program.Program
	BatchSize   int     `json:"max_batch_size"`
	Timeout     float64 `json:"max_batch_timeout"` // seconds
	Retries     int     `json:"max_retries"`
	RetryDelay  int     `json:"retry_delay"` // seconds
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
			c := &consumer{program: p, BatchSize: 10, Timeout: 5, Retries: 3}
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

// pickBatch returns the tickets to deliver now, and those that have used up their retries.
func (c *consumer) pickBatch(first []ticket, now int64) (batch, spent []ticket) {
	if len(first) == 0 || c.findStart(first) > now {
		return nil, nil
	}
	size := 0
	for _, t := range first[:min(len(first), c.BatchSize)] {
		if size += t.Size; t.Due > now || size > maxDeliveryBytes {
			break
		}
		if c.isSpent(t) {
			spent = append(spent, t)
		} else {
			batch = append(batch, t)
		}
	}
	return batch, spent
}

// isSpent reports whether a message gets no further attempt. A message may cause its own
// interruptions, and would then block the queue forever. It may also be innocent, so interruptions
// alone never delete it.
func (c *consumer) isSpent(t ticket) bool {
	return t.Failures > c.Retries || c.DeadLetters != "" && t.Attempts-t.Failures >= maxInterruptions
}

// findDelay returns how long a retry waits.
func (c *consumer) findDelay(d program.Decision) time.Duration {
	if d.Delay < 0 {
		d.Delay = c.RetryDelay
	}
	return min(time.Duration(d.Delay)*time.Second, maxDelay)
}
