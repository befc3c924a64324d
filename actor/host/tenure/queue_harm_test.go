package tenure

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// between returns a random duration between low and high.
func (d *desk) between(low, high time.Duration) time.Duration {
	return low + time.Duration(d.rand.Int64N(int64(high-low)+1))
}

// plan schedules v to be sent at the given time.
func (d *desk) plan(at time.Duration, v visit) { d.after(at, func() { d.send(1, v) }) }

// drawCalls returns a call generator. Calls with different costs often share a method name.
func (d *desk) drawCalls(budget time.Duration) func(cost time.Duration) visit {
	method, outside := fmt.Sprint("M", d.rand.IntN(2)), d.between(0, budget/10)
	shape := d.rand.IntN(4)
	return func(cost time.Duration) visit {
		switch {
		case d.policy.Interleaved && shape == 0:
			return callOf(method, budget, cost, outside, 0)
		case d.policy.Interleaved && shape == 1:
			return callOf(method, budget, 0, outside, cost)
		}
		return callOf(method, budget, cost)
	}
}

// planBurst schedules a burst of calls in which either the first few or random ones are slow.
func (d *desk) planBurst(at, budget time.Duration) {
	call, work := d.drawCalls(budget), d.between(budget/3, budget)
	slow, quick := work/time.Duration(3+d.rand.IntN(60)), work/time.Duration(200+d.rand.IntN(600))
	cold, gap, mixed := d.between(0, work*9/10), d.between(0, quick), d.rand.IntN(3) == 0
	for sum := 0 * ms; sum < work; at += gap {
		cost := quick
		if mixed && d.rand.IntN(30) == 0 || !mixed && sum < cold {
			cost = slow
		}
		d.plan(at, call(cost))
		sum += cost
	}
}

// planStream schedules a steady stream of calls, a few of them slow.
func (d *desk) planStream(length, budget time.Duration) {
	call, gap := d.drawCalls(budget), budget/time.Duration(5+d.rand.IntN(30))
	slow, every := d.between(0, budget*9/10), 30+d.rand.IntN(100)
	for i, at := 1, 0*ms; at < length; i, at = i+1, at+d.vary(gap) {
		cost := d.vary(gap / 20)
		if i%every == 0 {
			cost = slow
		}
		d.plan(at, call(cost))
	}
}

// planPolls schedules long polls, each answered either early or close to its deadline.
func (d *desk) planPolls(length, budget time.Duration) {
	longest := d.between(budget/2, budget*9/10)
	for at := 0 * ms; at < length; at += d.vary(length / 100) {
		d.plan(at, callOf("Poll", budget, 0, min(d.vary(longest), longest), d.vary(ms/2)))
	}
}

// runDrawn runs the workload generated from a seed. Without guards, the object sees no deadlines.
func runDrawn(seed uint64, guards bool) *desk {
	d := newDesk(seed%2 == 0)
	d.rand, d.hidesDeadlines = rand.New(rand.NewPCG(seed, 3)), !guards
	budget := []time.Duration{500 * ms, 2000 * ms, 5000 * ms, 20_000 * ms}[d.rand.IntN(4)]
	length := 8 * budget
	bursts := d.rand.IntN(3)
	for range bursts {
		d.planBurst(d.between(0, length), budget)
	}
	if bursts == 0 || d.rand.IntN(2) == 0 {
		d.planStream(length, budget*time.Duration(1+d.rand.IntN(2)))
	}
	if d.policy.Interleaved && d.rand.IntN(2) == 0 {
		d.planPolls(length, budget*time.Duration(1+d.rand.IntN(4)))
	}
	d.pass(time.Hour)
	return d
}

// fits reports whether all calls finished in time. The last 1 % of a call's budget, but at least 8
// ms, is reserved for the answer: a call still waiting by then is refused, so that its caller
// learns the outcome.
func (d *desk) fits() bool {
	return !slices.ContainsFunc(d.visits, func(v *visit) bool {
		return v.answered-v.came > v.budget-max(v.budget/100, 8*ms)
	})
}

// checkNoHarm compares each workload with and without the guards.
func checkNoHarm(seeds int) (text string, ok bool) {
	var fitting, harmed, worstSeed int
	worst := 1.0
	for seed := range seeds {
		if !runDrawn(uint64(seed), false).fits() {
			continue
		}
		d := runDrawn(uint64(seed), true)
		share := float64(d.finish(d.visits).served) / float64(len(d.visits))
		fitting++
		if share < 0.99 {
			harmed++
		}
		if share < worst {
			worst, worstSeed = share, seed
		}
	}
	return fmt.Sprintf("%d of %d workloads fit; %d of those lose over 1 %% of their calls to the "+
		"guards; the worst keeps %.1f %% (seed %d)", fitting, seeds, harmed, 100*worst,
		worstSeed), harmed == 0 && fitting >= seeds/3
}

func TestWorkloadThatMeetsItsDeadlinesIsServed(t *testing.T) {
	slowtest.Only(t)
	text, ok := checkNoHarm(slowtest.Pick(300, 5000))
	t.Log(text)
	if !ok {
		t.Fail()
	}
}
