package work

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// state is a shard with one object.
type state map[string][]byte

func (s state) Get(key []byte) ([]byte, bool, error) {
	v, ok := s[string(key)]
	return v, ok, nil
}

func (s state) Scan(start, end []byte, _ bool, fn func(key, value []byte) bool) error {
	var keys []string
	for k := range s {
		if k >= string(start) && k < string(end) {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	for i := 0; i < len(keys) && fn([]byte(keys[i]), s[keys[i]]); i++ {
	}
	return nil
}

func (s state) object() Object { return Stored(s, actor.ID{Class: "C", Key: "k"}) }

// apply panics on an error, which no test that uses it expects.
func (s state) apply(ws []shard.Write, err error) {
	if err != nil {
		panic(err)
	}
	for _, w := range ws {
		switch {
		case w.IsRange():
			maps.DeleteFunc(s, func(k string, _ []byte) bool { return w.Removes([]byte(k)) })
		case w.Delete:
			delete(s, string(w.Key))
		default:
			s[string(w.Key)] = w.Value
		}
	}
}

// due returns the times of a part in the due index.
func (s state) due(part string) (times []int64) {
	for k := range s {
		if at, _, _, p, ok := shard.ParseDueKey([]byte(k)); ok && p == part {
			times = append(times, at)
		}
	}
	return times
}

// planned is a schedule in the model. A cron runs each minute.
type planned struct {
	name       string
	when       When
	arg        []byte
	nonce      uint64
	next, runs int64 // runs is the time that the next run is for
	tries      int
}

// model keeps an object's schedules in a map.
type model struct {
	*rand.Rand
	state   state
	plans   map[string]*planned
	running []*Schedule
	now     int64
	held    bool
}

const minute = 60_000

// sorted returns the schedules in the order in which they begin, without those with these names.
func (m *model) sorted(without ...string) []*planned {
	all := slices.SortedFunc(maps.Values(m.plans), func(a, b *planned) int {
		return cmp.Or(cmp.Compare(a.next, b.next), cmp.Compare(a.name, b.name))
	})
	return slices.DeleteFunc(all, func(p *planned) bool { return slices.Contains(without, p.name) })
}

func (m *model) set(name string) {
	p := &planned{name: name, nonce: m.Uint64(), arg: []byte("xy")[:m.IntN(3)]}
	p.when.At = (m.now/10_000 + m.Int64N(8)) * 10_000
	if m.IntN(5) == 0 {
		p.when = When{Spec: "* * * * *"}
	}
	p.runs = cmp.Or(p.when.At, (m.now/minute+1)*minute)
	p.next = p.runs
	m.state.apply(m.state.object().SetSchedule(
		Schedule{Name: name, Method: "M", When: p.when, Nonce: p.nonce}, p.arg, m.now))
	old := m.plans[name]
	if old != nil && old.when.At == 0 && p.when.At == 0 { // a cron takes over the next run
		p.runs, p.next, p.tries = old.runs, old.next, old.tries
	}
	if old == nil || old.when != p.when || !bytes.Equal(old.arg, p.arg) {
		m.plans[name] = p
	}
}

func (m *model) turn() error {
	var names []string
	for _, s := range m.running {
		names = append(names, s.Name)
	}
	turn, err := m.state.object().Turn(m.now, names, true)
	m.state.apply(turn.Writes, err)
	var want Turn
	if rest := m.sorted(names...); len(rest) > 0 && !m.held {
		if p := rest[0]; p.next <= m.now {
			want.Run, rest = &Schedule{Name: p.name, For: p.runs}, rest[1:]
			if p.when.At == 0 && p.tries == 0 {
				want.Run.For = m.now / minute * minute
			}
		}
		if len(rest) > 0 {
			want.Next = rest[0].next
		}
	}
	if got := turn.Run; turn.Next != want.Next || (got == nil) != (want.Run == nil) ||
		got != nil && (got.Name != want.Run.Name || got.For != want.Run.For) {
		return fmt.Errorf("at %d, %+v begins and the next is at %d; want %+v and %d", m.now, got,
			turn.Next, want.Run, want.Next)
	}
	if turn.Run != nil {
		m.running = append(m.running, turn.Run)
	}
	return nil
}

func (m *model) end(i int) {
	run, fails := m.running[i], m.IntN(4) == 0
	m.running = slices.Delete(m.running, i, i+1)
	ws, _, err := m.state.object().Ran(run, End{Retry: fails, Now: m.now})
	m.state.apply(ws, err)
	switch p := m.plans[run.Name]; {
	case p == nil || p.nonce != run.Nonce: // the change wins
	case fails:
		p.runs, p.next = run.For, m.now+min(int64(1000)<<p.tries, 5*minute)
		p.tries++
	case p.when.At == 0:
		p.runs, p.next, p.tries = run.For+minute, run.For+minute, 0
	default:
		delete(m.plans, run.Name)
	}
}

func (m *model) step() error {
	o, name := m.state.object(), fmt.Sprint(m.IntN(2*fewSchedules))
	switch p := m.IntN(100); {
	case p < 35:
		m.set(name)
	case p < 40:
		m.state.apply(o.Unschedule(name))
		delete(m.plans, name)
	case p < 42:
		m.state.apply(o.Clear())
		clear(m.plans)
	case p < 43:
		m.state.apply(o.Hold(), nil)
		m.held = true
	case p < 50:
		m.state.apply(o.Release())
		m.held = false
	case p < 60:
		m.now += m.Int64N(1 << m.IntN(19))
	case p < 80 && len(m.running) > 0:
		m.end(m.IntN(len(m.running)))
	default:
		return m.turn()
	}
	return nil
}

// compare compares the records with the model. The index has one entry, which is never too late.
func (m *model) compare() error {
	o, want := m.state.object(), m.sorted()
	got, err := o.Schedules()
	if err != nil || !slices.EqualFunc(got, want, func(s *Schedule, p *planned) bool {
		arg, _ := o.Argument(s.Name)
		return s.Name == p.name && s.Next() == p.next && s.Nonce == p.nonce &&
			s.Failure.Tries == p.tries && bytes.Equal(arg, p.arg)
	}) {
		return fmt.Errorf("%d schedules differ from the model's %d (%v)", len(got), len(want), err)
	}
	switch due := m.state.due(PartSchedules); {
	case len(want) == 0 && !m.held && len(m.state) > 0:
		return fmt.Errorf("no schedule is left, but the keys %q", slices.Sorted(maps.Keys(m.state)))
	case len(want) > 0 && (len(due) != 1 || due[0] > want[0].next):
		return fmt.Errorf("the index has the times %v, and one is due at %d", due, want[0].next)
	}
	return nil
}

func history(seed uint64) error {
	m := &model{Rand: rand.New(rand.NewPCG(seed, 48)), state: state{}, now: 10 * minute,
		plans: map[string]*planned{}}
	for i := range 300 {
		if err := cmp.Or(m.step(), m.compare()); err != nil {
			return fmt.Errorf("seed %d, step %d: %w", seed, i, err)
		}
	}
	return nil
}

func TestSchedulesAgainstAModel(t *testing.T) {
	for seed := range uint64(25) {
		if err := history(seed); err != nil {
			t.Fatal(err)
		}
	}
}

func TestExpiry(t *testing.T) {
	s := state{}
	o := s.object()
	expired := func(now int64, want bool) {
		t.Helper()
		if got, err := o.Expired(now); got != want || err != nil {
			t.Errorf("expired at %d: %v, %v; want %v", now, got, err, want)
		}
	}
	s.apply(o.SetExpiry(50))
	s.apply(o.SetExpiry(100))
	if due := s.due(PartExpiry); !slices.Equal(due, []int64{100}) {
		t.Errorf("the index has the times %v, want 100", due)
	}
	expired(99, false)
	s.apply(o.Hold(), nil)
	expired(100, false)
	s.apply(o.Release())
	s.apply(o.Clear())
	expired(100, true)
	s.apply(o.SetIndex(IndexEntry{Index: "i", By: []byte{3}}))
	s.apply(o.SetSchedule(Schedule{Name: "s", When: When{At: 5}}, []byte{1}, 0))
	s.apply(o.Removal())
	if len(s) > 0 {
		t.Errorf("the removal has left %q", slices.Sorted(maps.Keys(s)))
	}
}
