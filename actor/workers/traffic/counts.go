package traffic

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"
	"time"
)

// The kinds of events.
const (
	Request     = "request"     // to the stateless Worker, its entrypoints or its assets
	Call        = "call"        // of an object's method, including fetch
	Alarm       = "alarm"       // one attempt
	Socket      = "socket"      // a message or the close of an object's WebSocket
	Constructor = "constructor" // of an object
	Scheduled   = "scheduled"   // one run of a cron trigger
	Queue       = "queue"       // one batch
	Workflow    = "workflow"    // one pass of a run
	Email       = "email"       // one message for one recipient
)

var kinds = [...]string{Request, Call, Alarm, Socket, Constructor, Scheduled, Queue, Workflow,
	Email}

const ms = time.Millisecond

// bounds are the upper bounds of the latency buckets. A last bucket has all slower events. Never
// change them: processes of different releases add up their buckets by position.
var bounds = [...]time.Duration{ms / 10, ms / 4, ms / 2, ms, 5 * ms / 2, 5 * ms, 10 * ms, 25 * ms,
	50 * ms, 100 * ms, 250 * ms, 500 * ms, 1000 * ms, 2500 * ms, 5000 * ms, 10000 * ms, 30000 * ms}

// Counts describes events that have ended.
type Counts struct {
	Events  uint64                  `json:"events"`
	Errors  uint64                  `json:"errors"`
	Seconds float64                 `json:"seconds"` // the sum of their latencies
	Buckets [len(bounds) + 1]uint64 `json:"buckets"`
}

// Add adds other to c.
func (c *Counts) Add(other *Counts) {
	c.Events += other.Events
	c.Errors += other.Errors
	c.Seconds += other.Seconds
	for i, n := range other.Buckets {
		c.Buckets[i] += n
	}
}

// Cumulative yields each bucket's upper bound, and the number of events that took no longer.
func (c *Counts) Cumulative() iter.Seq2[time.Duration, uint64] {
	return func(yield func(time.Duration, uint64) bool) {
		var sum uint64
		for i, bound := range bounds {
			if sum += c.Buckets[i]; !yield(bound, sum) {
				return
			}
		}
	}
}

// Quantile returns the lowest bound within which the fraction q of the events ended. ok is false if
// they took longer than the highest bound.
func (c *Counts) Quantile(q float64) (bound time.Duration, ok bool) {
	rank := uint64(math.Ceil(q * float64(c.Events)))
	for bound, n := range c.Cumulative() {
		if n >= rank {
			return bound, true
		}
	}
	return 0, false
}

// Row has the events of one kind that one version has handled.
type Row struct {
	Worker  string `json:"worker"`
	Version string `json:"version"`
	Kind    string `json:"kind"`
	Counts  Counts `json:"counts"`
}

// Merge adds up the rows of several processes. The result is sorted by Worker, kind and version.
func Merge(processes ...[]Row) []Row {
	sums := map[[3]string]Row{}
	for _, rows := range processes {
		for _, r := range rows {
			key := [3]string{r.Worker, r.Kind, r.Version}
			earlier := sums[key].Counts
			r.Counts.Add(&earlier)
			sums[key] = r
		}
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b Row) int {
		return cmp.Or(cmp.Compare(a.Worker, b.Worker),
			slices.Index(kinds[:], a.Kind)-slices.Index(kinds[:], b.Kind),
			cmp.Compare(a.Version, b.Version))
	})
}
