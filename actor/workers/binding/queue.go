package binding

import "encoding/json"

// MaxConcurrency is the highest max_concurrency of a consumer, as on Cloudflare.
const MaxConcurrency = 250

// consumerProps are the settings of a consumer that matter outside of its queue.
type consumerProps struct {
	Concurrency int    `json:"max_concurrency"`
	DeadLetters string `json:"dead_letter_queue"`
}

func (b Binding) readConsumer() (p consumerProps) {
	if b.Kind == Consumer {
		_ = json.Unmarshal([]byte(b.Props), &p) // without settings, Props is empty
	}
	return p
}

// FindConcurrency returns how many batches a consumer may run at a time. It is 1 for a stored
// version that has no record of max_concurrency.
func (b Binding) FindConcurrency() int {
	return min(max(b.readConsumer().Concurrency, 1), MaxConcurrency)
}

// ListQueues returns the queue of a producer or consumer, and then the dead-letter queue, if any.
func (b Binding) ListQueues() []string {
	if b.Kind.Class() != ClassQueue {
		return nil
	} else if dead := b.readConsumer().DeadLetters; dead != "" {
		return []string{b.Target, dead}
	}
	return []string{b.Target}
}
