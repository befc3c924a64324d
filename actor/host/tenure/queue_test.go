package tenure

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func callOf(method string, budget time.Duration, steps ...time.Duration) visit {
	return visit{method: method, budget: budget, steps: steps}
}

func messageOf(steps ...time.Duration) visit {
	return visit{Event: Event{Message: true}, method: "Post", steps: steps}
}

// workload generates calls that cost 20 ms on average.
type workload struct {
	interleaved bool
	next        func(*desk) visit
}

var workloads = map[string]workload{
	"constant": {false, func(*desk) visit { return callOf("A", 0, 20*ms) }},
	"uniform": {false, func(d *desk) visit {
		return callOf("A", 0, time.Duration(d.rand.IntN(41))*ms)
	}},
	"exponential": {false, func(d *desk) visit { return callOf("A", 0, d.vary(20*ms)) }},
	"two methods": {false, func(d *desk) visit {
		if d.rand.IntN(4) == 0 {
			return callOf("Dear", 0, 65*ms)
		}
		return callOf("Cheap", 0, 5*ms)
	}},
	"two costs of one method": {false, func(d *desk) visit {
		return callOf("A", 0, []time.Duration{65, 5, 5, 5}[d.rand.IntN(4)]*ms)
	}},
	"works, then waits": {true, func(*desk) visit { return callOf("A", 0, 20*ms, 50*ms, 0) }},
	"waits, then works": {true, func(*desk) visit { return callOf("A", 0, 0, 50*ms, 20*ms) }},
	"waits, then varies": {true, func(d *desk) visit {
		return callOf("A", 0, 0, d.vary(10*ms), 10*ms+d.vary(10*ms))
	}},
	"waits twice": {true, func(*desk) visit {
		return callOf("A", 0, 2*ms, 10*ms, 9*ms, 10*ms, 9*ms)
	}},
}

// offer sends factor times as many calls as the object can serve.
func (d *desk) offer(w workload, factor float64, budget, length time.Duration) []*visit {
	first := len(d.visits)
	for end := d.now + length; d.now < end; d.pass(time.Duration(float64(20*ms) / factor)) {
		v := w.next(d)
		v.budget = budget
		d.send(1, v)
	}
	return d.visits[first:]
}

// checkGoodput measures the work done by calls that succeed during an overload, starting cold.
func checkGoodput(name string, factor float64, budget time.Duration) (string, error) {
	w := workloads[name]
	// The queue needs budget/(factor-1) to become too long.
	length := max(time.Duration(float64(budget)*(2+1/(factor-1))), 30*time.Second)
	d := newDesk(w.interleaved)
	visits := d.offer(w, factor, budget, length)
	var during []*visit
	for _, v := range visits {
		if v.answered >= 0 {
			during = append(during, v)
		}
	}
	all := d.finish(visits)
	good := 100 * float64(d.finish(during).useful) / float64(length)
	unheard := 100 * float64(all.unheard) / float64(len(visits))
	text := fmt.Sprintf("%s, %v times, %v: goodput %.1f %%, unheard %.1f %%, refused at once %d %%",
		name, factor, budget, good, unheard, 100*all.atOnce/max(all.refused, 1))
	if good < 90 || unheard >= 2 {
		return text, errors.New(text)
	}
	return text, nil
}

func TestOverloadedObjectServesItsCapacity(t *testing.T) {
	for name := range workloads {
		for _, factor := range slowtest.Pick([]float64{3}, []float64{1.2, 3, 10}) {
			for _, budget := range slowtest.Pick([]time.Duration{200 * ms},
				[]time.Duration{200 * ms, 2000 * ms, 30_000 * ms}) {
				if text, err := checkGoodput(name, factor, budget); err != nil {
					t.Error("missed:", err)
				} else {
					t.Log(text)
				}
			}
		}
	}
}

// This repeats the measurement of "bench overload" for more costs and deadlines.
func TestGoodputHoldsForEachCostAndDeadline(t *testing.T) {
	for _, c := range []struct{ cost, budget time.Duration }{
		{2 * ms, 100 * ms}, {5 * ms, 1000 * ms}, {20 * ms, 1000 * ms}, {250 * ms, 1000 * ms},
		{100 * ms, 5000 * ms}, {2000 * ms, 30_000 * ms},
	} {
		for _, factor := range []float64{1.2, 2, 3, 10} {
			d, length := newDesk(false), max(10*c.budget, 300*c.cost)
			for ; d.now < length; d.pass(time.Duration(float64(c.cost) / factor)) {
				d.send(1, callOf("A", c.budget, c.cost))
			}
			got := d.finish(d.visits)
			if got.useful < (length+c.budget)*9/10 || got.unheard >= len(d.visits)/50 {
				t.Errorf("calls of %v with %v, at %v times for %v: %v", c.cost, c.budget, factor,
					length, got)
			}
		}
	}
}

func (d *desk) wantServed(visits []*visit, within time.Duration) error {
	if got := d.finish(visits); got.served < len(visits) || got.longest > within {
		return fmt.Errorf("%v; want all served within %v", got, within)
	}
	return nil
}

// sendMixed sends n calls at ten per second. One call in slowEvery uses most of its budget.
func (d *desk) sendMixed(n, slowEvery int) (calls []*visit) {
	for i := range n {
		cost := ms
		if i%slowEvery == 0 {
			cost = 1700 * ms
		}
		calls = append(calls, d.send(1, callOf("A", 2000*ms, cost))...)
		d.pass(100 * ms)
	}
	return calls
}

// keepBusy makes callers without a deadline send 20 ms calls back to back.
func (d *desk) keepBusy(callers int, until time.Duration) {
	call := callOf("Other", 0, 20*ms)
	call.then = func(*visit) {
		if d.now < until {
			d.after(0, func() { d.send(1, call) })
		}
	}
	d.send(callers, call)
}

const patience = 5 * time.Second

// queueRules apply to both plain and interleaved classes.
var queueRules = map[string]func(*desk) error{
	"a burst that just fits is served": func(d *desk) error {
		return d.wantServed(d.send(245, callOf("A", patience, 0, 0, 20*ms)), patience)
	},
	"bursts of varying calls are served": func(d *desk) error {
		for range 10 {
			for sum := 0 * ms; sum < 4500*ms; {
				sum += d.send(1, callOf("A", patience, d.vary(20*ms)))[0].cost()
			}
			d.pass(patience)
		}
		return d.wantServed(d.visits, patience)
	},
	"quick calls are served behind a slow one": func(d *desk) error {
		d.send(1, callOf("A", patience, 4000*ms))
		for range 800 {
			d.send(1, callOf("A", patience, ms))
			d.pass(6 * ms)
		}
		return d.wantServed(d.visits, patience)
	},
	"quick calls are served behind many slow ones": func(d *desk) error {
		d.send(20, callOf("A", patience, 100*ms))
		d.pass(1500 * ms)
		return d.wantServed(d.send(2000, callOf("A", patience, ms)), patience)
	},
	"a burst is served right after an overload": func(d *desk) error {
		for d.offer(workloads["constant"], 3, patience, 3*patience); d.Busy() > 0; {
			d.pass(ms)
		}
		return d.wantServed(d.send(2000, callOf("A", patience, 2*ms)), patience)
	},
	"a burst is served beside impatient callers": func(d *desk) error {
		d.offer(workloads["constant"], 3, 200*ms, patience)
		burst := d.send(230, callOf("A", patience, 20*ms))
		d.offer(workloads["constant"], 3, 200*ms, patience)
		return d.wantServed(burst, patience)
	},
	"calls that only wait outside are served": func(d *desk) error {
		d.policy.Interleaved = true
		for range 80 {
			d.send(40, callOf("A", patience, ms, 4500*ms, ms))
			d.pass(100 * ms)
		}
		return d.wantServed(d.visits, patience)
	},
	"a burst is served that begins with a cold cache": func(d *desk) error {
		d.send(30, callOf("A", patience, 100*ms))
		d.send(470, callOf("A", patience, ms))
		return d.wantServed(d.visits, patience)
	},
	"quick calls are served behind three that use most of their time": func(d *desk) error {
		d.send(3, callOf("A", patience, 1300*ms))
		d.send(197, callOf("A", patience, ms))
		return d.wantServed(d.visits, patience)
	},
	"slow calls that meet fail only those whose time runs out": func(d *desk) error {
		d.sendMixed(100, 50)
		d.send(1, callOf("A", 2000*ms, 1700*ms))
		calls := d.sendMixed(600, 50)
		return d.wantServed(calls[16:], 2000*ms)
	},
	"shedding ends soon after an overload": func(d *desk) error {
		d.offer(workloads["constant"], 3, 2000*ms, 20*time.Second)
		d.sendMixed(100, 20) // keeps the object 85 % busy
		return d.wantServed(d.sendMixed(600, 20), 2000*ms)
	},
	"shedding ends although the object stays busy": func(d *desk) error {
		d.keepBusy(20, time.Minute)
		d.offer(workloads["constant"], 3, 2000*ms, 20*time.Second)
		d.pass(10 * time.Second)
		return d.wantServed(d.send(70, callOf("A", 2000*ms, 20*ms)), 2000*ms)
	},
	"impatient callers are shed after a patient one has missed": func(d *desk) error {
		d.send(2, callOf("Long", time.Minute, 40*time.Second))
		d.pass(80 * time.Second)
		got := d.finish(d.offer(workloads["constant"], 3, 200*ms, 10*time.Second))
		if got.served < 450 {
			return errors.New(got.String())
		}
		return nil
	},
	"the rest of too large a burst hears that it did not run": func(d *desk) error {
		burst := d.send(1000, callOf("A", patience, 20*ms))
		if got := d.finish(burst); got.served < 245 || got.unheard > 0 {
			return errors.New(got.String())
		}
		return nil
	},
	"a lasting overload is refused at once, and far callers hear it": func(d *desk) error {
		d.trip, d.commit = 200*ms, 200*ms
		d.offer(workloads["uniform"], 3, 2000*ms, 20*time.Second)
		got := d.finish(d.offer(workloads["uniform"], 3, 2000*ms, 20*time.Second))
		if got.served < 900 || got.unheard > 30 || got.atOnce < got.refused*9/10 {
			return errors.New(got.String())
		}
		return nil
	},
	"a method that was slow gets a new start": func(d *desk) error {
		d.keepBusy(15, 2*time.Minute)
		for ; d.now < 10*time.Second; d.pass(500 * ms) {
			d.send(1, callOf("Report", time.Second, 900*ms))
		}
		var reports []*visit
		for ; d.now < 90*time.Second; d.pass(100 * ms) {
			reports = append(reports, d.send(1, callOf("Report", time.Second, 0))...)
		}
		return d.wantServed(reports[len(reports)-50:], time.Second)
	},
	"a call behind an endless event hears that it did not run": func(d *desk) error {
		d.send(1, callOf("A", 0, time.Minute))
		calls := d.send(3, callOf("A", patience, ms))
		if got := d.finish(calls); got.refused < 3 || calls[0].why != WhyStuck {
			return fmt.Errorf("%v: %v", got, calls[0].why)
		}
		return nil
	},
	"calls pass a backlog of messages": func(d *desk) error {
		d.send(1000, messageOf(0, 10*ms, 200*ms))
		for range 1000 {
			d.pass(10 * ms)
			d.send(1, callOf("A", patience, ms, ms, ms))
		}
		return d.wantServed(d.visits[1000:], 700*ms)
	},
	"messages pass a backlog of calls": func(d *desk) error {
		d.send(4097, callOf("A", 0, 20*ms))
		first := d.send(1, messageOf(20*ms))
		d.pass(3 * time.Second)
		return d.wantServed(append(first, d.send(100, messageOf(20*ms))...), 4100*ms)
	},
	"messages leave half of the mailbox to calls": func(d *desk) error {
		d.policy.Mailbox = 10
		if last := d.send(20, messageOf(ms))[19]; last.why != WhyBusy || last.RetryAfter() == 0 {
			return fmt.Errorf("the last message: %q, again after %v", last.why, last.RetryAfter())
		}
		return d.wantServed(d.send(5, callOf("A", patience, ms)), patience)
	},
	"a receiver that is stuck for minutes is more than busy": func(d *desk) error {
		d.send(1, callOf("A", 0, 10*time.Minute))
		early := d.send(1, messageOf(ms))[0]
		d.pass(3 * time.Minute)
		late := d.send(1, messageOf(ms))[0]
		d.finish(nil)
		if early.why != WhyBusy || late.why != WhyStuck {
			return fmt.Errorf("refused as %q, and then as %q", early.why, late.why)
		}
		return nil
	},
}

func TestQueueRules(t *testing.T) {
	for name, check := range queueRules {
		for _, interleaved := range []bool{false, true} {
			if err := check(newDesk(interleaved)); err != nil {
				t.Errorf("%s (interleaved: %v): %v", name, interleaved, err)
			}
		}
	}
}

func TestObjectThatHasBecomeIdleRefusesNobody(t *testing.T) {
	d := newDesk(true)
	call := callOf("A", 700*ms, 0, 10*ms, 400*ms)
	for d.send(8, call); d.Busy() > 0; {
		d.pass(ms)
	}
	if got := d.finish(d.send(1, call)); got.served != 1 {
		t.Error(got)
	}
}

func TestDrainIsNoOverload(t *testing.T) {
	d := newDesk(false)
	calls := d.send(200, callOf("A", patience, 20*ms))
	hasty := d.send(1, callOf("A", time.Second, 20*ms))[0]
	d.pass(300 * ms)
	d.Drain()
	d.pass(3 * time.Second)
	d.do(d.Lost(nil))
	if last := calls[199]; last.why != WhyMoved || hasty.why != WhyStuck {
		t.Errorf("refused as %q with time left, and as %q without", last.why, hasty.why)
	}
}

func TestWaitForTheLeaseIsNoWork(t *testing.T) {
	d := newDesk(false)
	waiters := d.send(10, callOf("A", patience, 300*ms))
	calls := d.send(100, callOf("A", patience, ms))
	for _, v := range waiters {
		d.BeginLeaseWait()
		d.pass(299 * ms)
		d.EndLeaseWait(&v.Event)
		d.pass(ms)
	}
	if err := d.wantServed(calls, patience); err != nil {
		t.Error(err)
	}
}
