package scheduler

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// model runs a random program: parallel branches of steps that all have the same name. An attempt
// returns its place in the program, so a result that reaches another branch shows.
type model struct {
	t        *testing.T
	random   *rand.Rand
	branches [][]string // of kinds
	stored   map[string][]byte
	seen     map[int]bool // the places whose results the code has got
	now      int64
}

const placesOfBranch = 100

func (m *model) put(key string, value any) { m.stored[key], _ = json.Marshal(value) }

func readAll[T any](m *model, prefix string) (all []T) {
	for key, b := range m.stored {
		if strings.HasPrefix(key, prefix) {
			all = append(all, *new(T))
			if err := json.Unmarshal(b, &all[len(all)-1]); err != nil {
				m.t.Fatal(err)
			}
		}
	}
	return all
}

// save stores the changes in order, and the head last. It returns false after a crash among them.
func (m *model) save(r *Run, mayCrash bool) bool {
	crashes := func() bool { return mayCrash && m.random.IntN(15) == 0 }
	for _, c := range r.TakeChanges() {
		if crashes() {
			return false
		}
		for key, value := range c.Put {
			m.put(key, value)
		}
		if c.Step != nil {
			m.put(c.Step.Key(), c.Step)
		}
		for _, key := range c.Delete {
			delete(m.stored, key)
		}
	}
	if crashes() {
		return false
	}
	m.put(journal.RunKey, r.Head)
	return !crashes()
}

func (m *model) load() *Run {
	r := &Run{Head: readAll[Head](m, journal.RunKey)[0]}
	err := r.Load(readAll[*Step](m, journal.StepKey), readAll[Event](m, journal.EventKey))
	if err != nil {
		m.t.Fatal(err)
	}
	return r
}

func (m *model) makePass(r *Run) {
	p, report, open := r.Begin(0, m.now), program.Report{Idle: true}, len(m.branches)
	var running []program.End
	ask := func(place int) {
		if kinds := m.branches[place/placesOfBranch]; place%placesOfBranch < len(kinds) {
			report.Asks = append(report.Asks, program.Ask{ID: place, Name: "x", Type: "go",
				Kind: kinds[place%placesOfBranch], Duration: m.random.Int64N(9000),
				Config: &program.StepConfig{Retries: 1000, Delay: 3000, Timeout: 1e9}})
		} else if open--; open == 0 {
			report.Outcome = &program.End{Verdict: program.Returned}
		}
	}
	for i := range m.branches {
		ask(i * placesOfBranch)
	}
	for {
		p.Apply(report, m.now)
		d := p.Decide(Conditions{Now: m.now, Halts: m.random.IntN(20) == 0})
		if !m.save(r, true) {
			return
		}
		if d.Stops {
			if d.Until == 0 && r.Head.Active() {
				m.t.Fatalf("no pass is planned: %+v", r.Head)
			}
			m.now = max(m.now, d.Until)
			return
		}
		report = program.Report{Idle: true, Obeyed: report.Obeyed + min(len(d.Orders), 1)}
		for _, o := range d.Orders {
			own := program.Result{JSON: fmt.Sprint(o.Ask)}
			switch isWork := strings.HasPrefix(o.ResultKey, journal.ResultKey); {
			case o.Action == program.Attempt && m.seen[o.Ask]:
				m.t.Fatalf("the finished step %d runs again", o.Ask)
			case o.Action == program.Attempt:
				running = append(running, program.End{Attempt: o.Attempt, Result: own,
					Verdict: []program.Verdict{program.Returned, program.Threw}[m.random.IntN(2)]})
			case isWork && readAll[program.Result](m, o.ResultKey)[0].JSON != own.JSON:
				m.t.Fatalf("step %d gets %s", o.Ask, m.stored[o.ResultKey])
			default:
				m.seen[o.Ask] = true
				ask(o.Ask + 1)
			}
		}
		m.random.Shuffle(len(running),
			func(i, j int) { running[i], running[j] = running[j], running[i] })
		ends := m.random.IntN(len(running) + 1)
		report.Ends, running = running[:ends], running[ends:]
		m.now += m.random.Int64N(1000)
	}
}

func TestRandomProgramsSurviveCrashesBetweenAnyWrites(t *testing.T) {
	for seed := range uint64(slowtest.Pick(12, 300)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &model{t: t, random: rand.New(rand.NewPCG(seed, 0)), stored: map[string][]byte{},
				seen: map[int]bool{}, now: 1, branches: make([][]string, 1+seed%4)}
			r := &Run{Head: Head{Run: journal.Run{State: journal.Running}}}
			steps, kinds := 0, []string{journal.Work, journal.Work, journal.Sleep, journal.Wait}
			for ; steps < 12; steps++ {
				i := m.random.IntN(len(m.branches))
				m.branches[i] = append(m.branches[i], kinds[m.random.IntN(len(kinds))])
			}
			for range 2 {
				_, _ = r.AddEvent("go", actor.Raw{1}, "", m.now)
			}
			m.save(r, false)
			for passes := 0; passes < 1000 && r.Head.Active(); passes++ {
				m.makePass(m.load())
				r = m.load()
			}
			bytes, events := 0, readAll[Event](m, journal.EventKey)
			for s := range r.eachStep {
				bytes += s.Size
			}
			if h := r.Head; h.State != journal.Done || len(m.seen) != steps ||
				len(r.records.byIdentity) != steps || h.Events != len(events) ||
				h.Bytes != bytes+len(events) {
				t.Errorf("%d results, %d events and %d bytes: %+v", len(m.seen), len(events), bytes, h)
			}
		})
	}
}

func TestRunHoldsAGibibyteAtMost(t *testing.T) {
	r := &Run{Head: Head{Run: journal.Run{State: journal.Running}}}
	if err := r.Load(nil, nil); err != nil {
		t.Fatal(err)
	}
	large := make(actor.Raw, MaxValue)
	for i := range MaxBytes/MaxValue + 1 {
		if _, err := r.AddEvent("go", large, "", 1); (err != nil) != (i == MaxBytes/MaxValue) {
			t.Fatalf("event %d: %v", i, err)
		}
	}
	p := r.Begin(0, 1)
	p.Apply(program.Report{Asks: []program.Ask{{ID: 1, Kind: journal.Work,
		Config: &program.StepConfig{Retries: 5, Timeout: 1000}}}}, 1)
	p.Apply(program.Report{Obeyed: 1, Ends: []program.End{{Verdict: program.Returned,
		Attempt: p.Decide(Conditions{Now: 1}).Orders[0].Attempt,
		Result:  program.Result{Value: large[:1]}}}}, 1)
	p.Decide(Conditions{Now: 1})
	if r.Head.State != journal.Failed ||
		!strings.Contains(r.Head.Error, "1GiB") {
		t.Errorf("got %+v", r.Head)
	}
}
