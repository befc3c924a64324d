package bench

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/ringfence/ringfence/actor"
)

// recorder records the operations of some of the callers. There are several, so that the callers do
// not all wait for one lock.
type recorder struct {
	mu     sync.Mutex
	hist   *hdrhistogram.Histogram // microseconds
	max    Micros
	ended  int64 // successful operations that ended within the window
	errors map[string]int64
	line   []bucket
	phases []bucket // indexed by Stage.phase
}

// bucket is one step or one phase of the time line.
type bucket struct {
	ok, failed int64
	hist       *hdrhistogram.Histogram // nil if empty
	max        Micros
}

// Latencies have three significant digits, from a microsecond to a minute. A longer one is recorded
// as a minute, but max has its true length.
const longest = int64(time.Minute / time.Microsecond)

const (
	bucketWidth = 100 * time.Millisecond
	maxBuckets  = 36_000 // an hour; later operations are not on the time line
)

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, longest, 3) }

func (r *recorder) init() { r.hist, r.errors = newHistogram(), map[string]int64{} }

// sample is one operation. Its times count from the beginning of the window, and are negative
// before it.
type sample struct {
	// due is the start of the operation; in an open loop, the time when it should have started
	due, ended time.Duration
	err        error
	phase      int // phase in which it ended
}

// add records a sample. Latencies and errors are those of operations that were due within the
// window, however late they ended. The rate and the time line count the operations that ended
// within it.
func (r *recorder) add(s sample, window time.Duration) {
	due, ended := s.due >= 0 && s.due < window, s.ended >= 0 && s.ended < window
	if !due && !ended {
		return
	}
	us := max(1, (s.ended - s.due).Microseconds())
	r.mu.Lock()
	defer r.mu.Unlock()
	if ended {
		r.mark(s, us)
	}
	switch {
	case s.err == nil && ended:
		r.ended++
	case s.err != nil && due:
		r.errors[kind(s.err)]++
	}
	if s.err == nil && due {
		r.max = max(r.max, Micros(us))
		// RecordValue fails only for values out of range, which min and max exclude.
		_ = r.hist.RecordValue(min(us, longest))
	}
}

// Precision of latencies, in digits, in a step of the time line and in a phase.
const (
	lineDigits  = 1
	phaseDigits = 3
)

// mark adds a sample to the time line.
func (r *recorder) mark(s sample, us int64) {
	if i := int(s.ended / bucketWidth); i < maxBuckets {
		grow(&r.line, i).add(s.err, us, lineDigits)
	}
	if s.phase > 0 {
		grow(&r.phases, s.phase).add(s.err, us, phaseDigits)
	}
}

func grow(all *[]bucket, i int) *bucket {
	for len(*all) <= i {
		*all = append(*all, bucket{})
	}
	return &(*all)[i]
}

func (b *bucket) add(err error, us int64, digits int) {
	if err != nil {
		b.failed++
		return
	}
	b.ok++
	b.max = max(b.max, Micros(us))
	if b.hist == nil {
		b.hist = hdrhistogram.New(1, longest, digits)
	}
	_ = b.hist.RecordValue(min(us, longest))
}

// missed counts operations that were due but never started.
func (r *recorder) missed(n int64, err string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.errors[err] += n
}

func (r *recorder) merge(o *recorder) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r.hist.Merge(o.hist)
	r.max = max(r.max, o.max)
	r.ended += o.ended
	for k, n := range o.errors {
		r.errors[k] += n
	}
	for i, b := range o.line {
		grow(&r.line, i).merge(b)
	}
	for i, b := range o.phases {
		grow(&r.phases, i).merge(b)
	}
}

func (b *bucket) merge(o bucket) {
	b.ok, b.failed, b.max = b.ok+o.ok, b.failed+o.failed, max(b.max, o.max)
	switch {
	case o.hist == nil:
	case b.hist == nil:
		b.hist = hdrhistogram.Import(o.hist.Export())
	default:
		b.hist.Merge(o.hist)
	}
}

func mergeRecorders(all []recorder) *recorder {
	var sum recorder
	sum.init()
	for i := range all {
		sum.merge(&all[i])
	}
	return &sum
}

// kind classifies an error for the report, by its code and outcome if it has them.
func kind(err error) string {
	if e := (*actor.Error)(nil); errors.As(err, &e) {
		return fmt.Sprintf("%v, %v", e.Code, e.Outcome)
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return "timeout"
	case errors.Is(err, context.Canceled):
		return "cancelled"
	}
	return err.Error()
}
