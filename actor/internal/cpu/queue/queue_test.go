package queue

import (
	"slices"
	"testing"
	"time"
)

const ms = time.Millisecond

// flow is a stream of calls, and what became of them.
type flow struct {
	key                    Key
	count                  int
	from, every, budget    time.Duration
	sleep, compute         time.Duration // of each event, in this order
	sent, ok, late, denied int
	slowest                time.Duration // of those that succeeded
}

type job struct {
	Ticket
	flow       *flow
	came, left time.Duration
}

// machine has one CPU, and a scheduler that preempts after 10 ms.
type machine struct {
	Queue
	now      time.Duration
	runnable []*job
	timers   map[time.Duration][]func() // by millisecond
	ticked   time.Duration
	foreign  int           // runnable goroutines that are no events
	pauseAt  time.Duration // it then stops for 3 s
	crowd    int           // the most runnable events
	open     int
}

func (m *machine) after(d time.Duration, f func()) {
	at := max((m.now+d)/ms, m.ticked)
	m.timers[at] = append(m.timers[at], f)
}

func (m *machine) refuse(j *job) { j.flow.denied, m.open = j.flow.denied+1, m.open-1 }

func (m *machine) compute(j *job) {
	d := min(j.left, 10*ms)
	m.now, j.left = m.now+d, j.left-d
	if j.left > 0 {
		m.runnable = append(m.runnable, j)
		return
	}
	m.End(&j.Ticket, m.now)
	if f, took := j.flow, m.now-j.came; f.budget > 0 && took > f.budget {
		f.late++
	} else {
		f.ok, f.slowest = f.ok+1, max(f.slowest, took)
	}
	m.open--
}

func (m *machine) deliver(f *flow) {
	for ; f.sent < f.count && f.from+time.Duration(f.sent)*f.every <= m.now; f.sent++ {
		j := &job{flow: f, came: m.now, left: f.compute}
		j.Ticket = Ticket{Key: f.key, Budget: f.budget, Data: j}
		d := m.Add(&j.Ticket, m.now)
		if f.budget > 0 {
			m.after(d, func() {
				if m.Expire(&j.Ticket, m.now) {
					m.refuse(j)
				}
			})
		}
	}
}

func (m *machine) runUsher() {
	for end := m.now + 2*ms; m.now < end; {
		t, verdict := m.Next(Crowd{CPUs: 1, Runnable: len(m.runnable) + m.foreign}, m.now)
		if t == nil {
			m.now += ms / 4
			return
		}
		j := t.Data.(*job)
		m.now += ms / 100
		if verdict == Refuse {
			m.refuse(j)
			continue
		} else if j.flow.sleep > 0 {
			m.after(j.flow.sleep, func() { m.runnable = append(m.runnable, j) })
		} else {
			m.compute(j)
		}
		m.NoteYield(t, m.now)
	}
}

func (m *machine) serve(t *testing.T, flows ...*flow) *machine {
	t.Helper()
	m.timers = map[time.Duration][]func(){}
	for _, f := range flows {
		m.open += f.count
	}
	for m.open > 0 && m.now < time.Hour {
		if m.pauseAt > 0 && m.now > m.pauseAt {
			m.now, m.pauseAt = m.now+3*time.Second, 0
		}
		for _, f := range flows {
			m.deliver(f)
		}
		for ; m.ticked <= m.now/ms; m.ticked++ {
			for _, f := range m.timers[m.ticked] {
				f()
			}
		}
		round := slices.Clone(m.runnable)
		m.runUsher()
		m.crowd, m.runnable = max(m.crowd, len(m.runnable)), m.runnable[len(round):]
		for _, j := range round {
			m.compute(j)
		}
	}
	if m.open != 0 || len(m.lines)+len(m.shares)+m.order.Len() > 0 {
		t.Fatalf("%d events and %d lines are left", m.open, len(m.lines))
	}
	return m
}

// overload returns 30 s of calls at a multiple of the capacity.
func overload(class string, compute time.Duration, times float64) *flow {
	every := time.Duration(float64(compute) / times)
	return &flow{key: Key{Class: class}, count: int(30 * time.Second / every), every: every,
		budget: 5 * time.Second, compute: compute}
}

func TestGoodputHoldsUnderOverload(t *testing.T) {
	for _, compute := range []time.Duration{5 * ms, 50 * ms, 500 * ms} {
		for _, times := range []float64{1.2, 3, 10} {
			f := overload("A", compute, times)
			m := new(machine).serve(t, f)
			if time.Duration(f.ok)*compute < m.now*8/10 || f.late > 4+f.count/100 || m.crowd > 6 {
				t.Errorf("%v times: %+v in %v; %d computed at once", times, *f, m.now, m.crowd)
			}
		}
	}
}

func TestEventsThatBlockBeforeTheyComputeAreBounded(t *testing.T) {
	f := overload("A", 5*ms, 3)
	f.sleep = 10 * ms
	m := new(machine).serve(t, f)
	if time.Duration(f.ok)*f.compute < m.now*8/10 || f.late > f.count/100 || m.crowd > 60 {
		t.Errorf("%+v in %v; %d computed at once", *f, m.now, m.crowd)
	}
}

func TestBurstThatFitsIsServed(t *testing.T) {
	burst := &flow{count: 900, budget: 5 * time.Second, compute: 5 * ms}
	hasty := &flow{count: 40, every: 100 * ms, budget: 300 * ms, compute: 5 * ms}
	later := &flow{count: 40, every: 100 * ms, budget: 5 * time.Second, compute: 5 * ms}
	new(machine).serve(t, burst, hasty, later)
	if burst.ok != burst.count || later.ok != later.count || hasty.denied != hasty.count {
		t.Errorf("\n%+v\n%+v\n%+v", *burst, *hasty, *later)
	}
}

func TestBurstThatBeginsWithSlowCallsIsServed(t *testing.T) {
	cold := &flow{count: 330, budget: 5 * time.Second, compute: 9 * ms}
	warm := &flow{count: 3000, every: ms, budget: 5 * time.Second, compute: ms / 10}
	new(machine).serve(t, cold, warm)
	if cold.ok != cold.count || warm.ok != warm.count {
		t.Errorf("\n%+v\n%+v", *cold, *warm)
	}
}

// The call that sleeps keeps the line, and with it the memory of the overload.
func TestRefusalsDoNotProlongAnOverload(t *testing.T) {
	flows := []*flow{{count: 1, sleep: 2 * time.Minute}, overload("", 5*ms, 3)}
	for at := 30 * time.Second; at < time.Minute; at += 1800 * ms {
		flows = append(flows, &flow{count: 280, from: at, budget: 5 * time.Second, compute: 5 * ms})
	}
	new(machine).serve(t, flows...)
	if last := flows[len(flows)-1]; last.ok != last.count {
		t.Errorf("%+v", *last)
	}
}

func TestPauseOfTheMachineRefusesNobody(t *testing.T) {
	burst := &flow{count: 200, budget: 5 * time.Second, compute: 5 * ms}
	steady := overload("", 5*ms, 0.7)
	m := (&machine{pauseAt: 500 * ms}).serve(t, burst, steady)
	if s := m.Stats(m.now); s != (Stats{}) {
		t.Errorf("%+v", s)
	}
}

func TestOthersPassAClassThatComputes(t *testing.T) {
	for _, compute := range []time.Duration{5 * ms, 200 * ms, 20 * time.Second} {
		heavy := overload("A", compute, 10)
		quick := &flow{key: Key{Class: "A", Method: "Get"}, count: 300, every: 100 * ms,
			compute: ms / 20}
		asleep := &flow{key: Key{Class: "B"}, count: 1500, every: 20 * ms, sleep: 10 * time.Second}
		new(machine).serve(t, heavy, quick, asleep)
		if quick.slowest > 100*ms || asleep.slowest > asleep.sleep+time.Second {
			t.Errorf("beside %v:\n%+v\n%+v", compute, *quick, *asleep)
		}
	}
}

func TestClassesGetEqualTime(t *testing.T) {
	a, b1, b2 := overload("A", 8*ms, 2), overload("B", 2*ms, 1), overload("B", 4*ms, 1)
	b2.key.Source = Object
	new(machine).serve(t, a, b1, b2)
	if ofA, ofB := 8*a.ok, 2*b1.ok+4*b2.ok; ofA < ofB*9/10 || ofB < ofA*9/10 {
		t.Errorf("A computed for %d ms, and B for %d ms", ofA, ofB)
	}
}

func TestCrowdOfOthersStopsNoLine(t *testing.T) {
	f := &flow{count: 5000, every: ms, sleep: time.Second}
	(&machine{foreign: 50}).serve(t, f)
	if f.slowest > f.sleep+500*ms {
		t.Errorf("%+v", *f)
	}
}

func TestOnlyScriptsWaitForEngines(t *testing.T) {
	for scripted, want := range map[bool]Verdict{false: Begin, true: Hold} {
		var q Queue
		var got Verdict
		for range 2 {
			q.Add(&Ticket{Key: Key{Scripted: scripted}}, 0)
			_, got = q.Next(Crowd{CPUs: 1, AtEngines: 100}, 0)
		}
		if got != want {
			t.Errorf("scripted: %v; got verdict %d, want %d", scripted, got, want)
		}
	}
}

func TestEventThatResumesGoesFirst(t *testing.T) {
	var q Queue
	q.Add(&Ticket{}, 0)
	q.Add(&Ticket{Resumes: true}, 0)
	if first, _ := q.Next(Crowd{CPUs: 1}, 0); !first.Resumes {
		t.Error("a new event has begun")
	}
}

func TestCallingLessOftenEndsTheRefusals(t *testing.T) {
	f, less := overload("A", 5*ms, 3), overload("A", 5*ms, 0.8)
	less.from = 31 * time.Second
	m := new(machine).serve(t, f, less)
	want := Stats{Refused: uint64(f.denied), Recent: f.denied, Class: "A"}
	if s := m.Stats(m.now); s != want || less.ok != less.count || less.slowest > shortLine {
		t.Errorf("%+v, want %+v; %+v", s, want, *less)
	}
	if s := m.Stats(m.now + time.Minute); s != (Stats{Refused: want.Refused}) {
		t.Errorf("a minute later: %+v", s)
	}
}

func TestOnlyASlowCrowdIsAShortage(t *testing.T) {
	for _, c := range []struct {
		runnable, eventsPerLook int
		want                    bool
	}{{2, 1, false}, {200, 500, false}, {20, 1, true}} {
		var d Detector
		got := false
		for i := range 10 {
			got = got || d.FindsShortage(Crowd{CPUs: 2, Runnable: c.runnable},
				int64(i*c.eventsPerLook), time.Duration(i)*5*ms)
		}
		if got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// Such events work through their data in pieces, with a Sync after each.
func TestLongEventsResumeBesideACrowdOfOthers(t *testing.T) {
	var q Queue
	var now time.Duration
	const events = 2
	for range events {
		q.Add(&Ticket{}, now)
		q.Next(Crowd{CPUs: 1}, now)
	}
	for range events {
		q.Add(&Ticket{Resumes: true}, now)
	}
	crowd := Crowd{CPUs: 1, Runnable: 2}
	for piece := 0; piece < 20; now += ms {
		if next, _ := q.Next(crowd, now); next != nil {
			now += 6 * ms
			q.NoteYield(next, now)
			if piece++; piece >= 3 {
				if _, verdict := q.Next(crowd, now); verdict != Hold {
					t.Fatal("both compute at once")
				}
			}
			q.Add(&Ticket{Resumes: true}, now)
		}
	}
	if now > time.Second {
		t.Errorf("120 ms of work took %v", now)
	}
}

func TestHoldsDoNotGrowBesideAnEventThatWaitsOutside(t *testing.T) {
	outside := &flow{count: 1, sleep: time.Minute}
	long := &flow{count: 30, every: time.Second, compute: 15 * ms}
	(&machine{foreign: 2}).serve(t, outside, long)
	if long.slowest > 3*holdTime {
		t.Errorf("a call took %v", long.slowest)
	}
}
