package tenure

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

const ms = time.Millisecond

// visit is an event delivered to a desk.
type visit struct {
	Event
	method string
	steps  []time.Duration // alternately holding the turn and suspended
	budget time.Duration   // 0 means no deadline
	sender string
	then   func(*visit) // called once it is answered; may be nil

	number         int
	came, answered time.Duration
	why            Why
}

func (v *visit) cost() (d time.Duration) {
	for i := 0; i < len(v.steps); i += 2 {
		d += v.steps[i]
	}
	return d
}

// desk drives one object in simulated time.
type desk struct {
	*Tenure
	policy     Policy
	rand       *rand.Rand
	commit     time.Duration // time to commit a batch
	trip       time.Duration // round trip from the caller
	now, timer time.Duration
	agenda     []appointment // latest first
	visits     []*visit
	lastCall   int

	hidesDeadlines bool // the Tenure sees no deadlines, so it refuses no call as late
}

type appointment struct {
	at time.Duration
	do func()
}

func newDesk(interleaved bool) *desk {
	d := &desk{Tenure: New(1, nil), rand: rand.New(rand.NewPCG(1, 2)), commit: 3 * ms, trip: 2 * ms,
		policy: Policy{Mailbox: 4096, MailboxBytes: 1, Interleaved: interleaved}}
	d.UseClock(d)
	return d
}

func (d *desk) Now() time.Duration { return d.now }

func (d *desk) Describe(ev *Event) (string, time.Duration) {
	v := ev.Data.(*visit)
	if v.budget == 0 || d.hidesDeadlines {
		return v.method, 0
	}
	return v.method, v.came + v.budget
}

func (d *desk) SenderOf(ev *Event) actor.ID { return actor.ID{Key: ev.Data.(*visit).sender} }

func (d *desk) ReviewAt(at time.Duration) {
	d.timer = at
	d.after(at-d.now, func() {
		if d.timer == at {
			d.do(d.Review(nil))
		}
	})
}

func (d *desk) after(wait time.Duration, do func()) {
	at := d.now + wait
	i := sort.Search(len(d.agenda), func(i int) bool { return d.agenda[i].at <= at })
	d.agenda = slices.Insert(d.agenda, i, appointment{at, do})
}

func (d *desk) pass(wait time.Duration) {
	end := d.now + wait
	for n := len(d.agenda); n > 0 && d.agenda[n-1].at <= end; n = len(d.agenda) {
		next := d.agenda[n-1]
		d.now, d.agenda = next.at, d.agenda[:n-1]
		next.do()
	}
	d.now = end
}

// send delivers n copies of v.
func (d *desk) send(n int, v visit) []*visit {
	for range n {
		v := v
		v.Object, v.Data = actor.ID{Class: "A", Key: "a"}, &v
		v.came, v.number, v.answered = d.now, len(d.visits), -1
		d.visits = append(d.visits, &v)
		d.do(d.Deliver(nil, &v.Event, &d.policy))
	}
	return slices.Clip(d.visits[len(d.visits)-n:])
}

func (d *desk) do(out []Action) {
	for _, a := range out {
		switch a.Kind {
		case ActStart:
			v := a.Event.Data.(*visit)
			if !v.Message {
				if v.number < d.lastCall {
					panic("a call was overtaken")
				}
				d.lastCall = v.number
			}
			d.work(v, v.steps)
		case ActWake:
			a.Waiter.(func())()
		case ActSubmit:
			pos := a.Pos
			d.after(d.commit, func() { d.do(d.Applied(nil, pos)) })
		case ActRespond, ActRefuse:
			v := a.Event.Data.(*visit)
			v.answered, v.why = d.now, a.Why
			if v.then != nil {
				v.then(v)
			}
		}
	}
}

func (d *desk) work(v *visit, steps []time.Duration) {
	d.after(steps[0], func() {
		if len(steps) == 1 {
			d.do(d.Ended(nil, &v.Event, End{Writes: []shard.Write{{Key: []byte("k")}}}))
			return
		}
		d.do(d.Yield(nil, &v.Event))
		d.after(steps[1], func() {
			d.do(d.Reacquire(nil, &v.Event, func() { d.work(v, steps[2:]) }))
		})
	})
}

// vary returns an exponentially distributed random duration.
func (d *desk) vary(mean time.Duration) time.Duration {
	return time.Duration(d.rand.ExpFloat64() * float64(mean))
}

// tally summarizes what the callers saw.
type tally struct {
	served, refused, atOnce, unheard int
	useful, longest                  time.Duration // among the calls served
}

func (t tally) String() string {
	return fmt.Sprintf("%d served (%v of work, within %v), %d refused (%d at once), %d unheard",
		t.served, t.useful.Round(ms), t.longest.Round(ms), t.refused, t.atOnce, t.unheard)
}

// finish runs all events to completion and tallies the given visits.
func (d *desk) finish(visits []*visit) (t tally) {
	d.pass(time.Hour)
	if d.Busy() > 0 {
		panic("the object is still busy")
	}
	for _, v := range visits {
		switch took := v.answered - v.came; {
		case took < 0 || v.budget > 0 && took+d.trip > v.budget:
			t.unheard++
		case v.why == 0:
			t.served, t.useful, t.longest = t.served+1, t.useful+v.cost(), max(t.longest, took)
		case took == 0:
			t.atOnce++
			fallthrough
		default:
			t.refused++
		}
	}
	return t
}
