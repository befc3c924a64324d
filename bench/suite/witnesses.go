package suite

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
)

// witnesses is the target that detects wrong activations: its callers compare each reply with the
// earlier ones.
type witnesses struct {
	cluster Objects
	keys    keys
	load    bench.Load
	all     []*sightings
}

// sightings summarizes the replies of one object.
type sightings struct {
	mu      sync.Mutex
	highest classes.Sighting // highest reply so far
	seen    []uint64         // one bit for each number received
	twice   int              // numbers received twice
	stale   int              // replies that were older than a reply received before the call
	fault   time.Time        // zero if no outage is measured
	before  int64            // activation at the time of the fault
	// time from the fault to the first reply of a later activation; 0: none yet
	restored time.Duration
	ranges   map[int64]*[2]int64 // activation → its lowest and highest number
}

func newWitnesses(c Objects, k keys, load bench.Load) *witnesses {
	w := &witnesses{cluster: c, keys: k, load: load}
	for range load.Objects {
		w.all = append(w.all, &sightings{ranges: map[int64]*[2]int64{}})
	}
	return w
}

func (w *witnesses) ref(i int) actor.Ref { return w.cluster.Object(classes.Witness, w.keys.of(i)) }

func (*witnesses) Close() error { return nil }

func (w *witnesses) Do(ctx context.Context, op bench.Op) error {
	o, method := w.all[op.Object], "Enter"
	if op.Read {
		method = "Peek"
	}
	before := o.latest()
	s, err := actor.Call[classes.Sighting](ctx, w.ref(op.Object), method, nil)
	if err == nil {
		o.see(s, before, op.Read)
	}
	return err
}

func (o *sightings) latest() classes.Sighting {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.highest
}

// see records a reply. before is the highest reply at the time of the call.
func (o *sightings) see(s, before classes.Sighting, read bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if s.Activation < before.Activation || s.N < before.N || !read && s.N == before.N {
		o.stale++
	}
	if !read {
		if o.mark(s.N) {
			o.twice++
		}
		r, ok := o.ranges[s.Activation]
		if !ok {
			r = &[2]int64{s.N, s.N}
			o.ranges[s.Activation] = r
		}
		r[0], r[1] = min(r[0], s.N), max(r[1], s.N)
	}
	if s.N > o.highest.N || s.N == o.highest.N && s.Activation > o.highest.Activation {
		o.highest = s
	}
	if !o.fault.IsZero() && o.restored == 0 && s.Activation > o.before {
		o.restored = time.Since(o.fault)
	}
}

// mark records a number and reports whether it had been received before.
func (o *sightings) mark(n int64) bool {
	word, bit := int(n/64), uint64(1)<<(n%64)
	for len(o.seen) <= word {
		o.seen = append(o.seen, make([]uint64, 1+len(o.seen))...)
	}
	was := o.seen[word]&bit != 0
	o.seen[word] |= bit
	return was
}

// doubles returns the number of pairs of activations that overlapped: the second wrote before the
// last write of the first.
func (o *sightings) doubles() (n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var order []int64
	for a := range o.ranges {
		order = append(order, a)
	}
	slices.Sort(order)
	for i, a := range order[:max(0, len(order)-1)] {
		if o.ranges[a][1] >= o.ranges[order[i+1]][0] {
			n++
		}
	}
	return n
}

// expect starts to measure the outage of the objects. It ends with the first reply of a later
// activation.
func (w *witnesses) expect(objects []int) {
	now := time.Now()
	for _, i := range objects {
		o := w.all[i]
		o.mu.Lock()
		o.fault, o.before, o.restored = now, o.highest.Activation, 0
		o.mu.Unlock()
	}
}

// restartUnmoved returns the objects that have kept their activation since expect, and measures
// their outages from now.
func (w *witnesses) restartUnmoved(objects []int) (unmoved []int) {
	now := time.Now()
	for _, i := range objects {
		o := w.all[i]
		o.mu.Lock()
		if o.restored == 0 {
			o.fault = now
			unmoved = append(unmoved, i)
		}
		o.mu.Unlock()
	}
	return unmoved
}

// outages returns the sorted outages of the objects, and the number of objects that are still
// unavailable.
func (w *witnesses) outages(objects []int) (took []time.Duration, missing int) {
	for _, i := range objects {
		o := w.all[i]
		o.mu.Lock()
		if o.restored > 0 {
			took = append(took, o.restored)
		} else {
			missing++
		}
		o.mu.Unlock()
	}
	slices.Sort(took)
	return took, missing
}

// unique returns the total numbers of double activations and stale replies.
func (w *witnesses) unique() (doubles, stale int) {
	for _, o := range w.all {
		doubles += o.doubles()
		o.mu.Lock()
		doubles, stale = doubles+o.twice, stale+o.stale
		o.mu.Unlock()
	}
	return doubles, stale
}

// Verify compares the counts and fails if two activations overlapped.
func (w *witnesses) Verify(ctx context.Context, told *bench.Tally) (*bench.Check, error) {
	c, err := checkCounts(ctx, w.load, told, func(ctx context.Context, i int) (int64, error) {
		s, err := call[classes.Sighting](ctx, w.ref(i), w.load, "Peek", nil)
		return s.N, err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the witnesses: %w", err)
	}
	c.What = "one activation at a time, and every acknowledged event counted"
	if doubles, stale := w.unique(); doubles > 0 || stale > 0 {
		c.Fail("%d double activations, %d stale replies", doubles, stale)
	}
	return c, nil
}
