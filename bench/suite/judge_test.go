package suite

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/node/ops"
)

// The check must notice if two activations ran at the same time, or an old one replied too late.
func TestWitnessesNotice(t *testing.T) {
	type reply struct {
		s, before classes.Sighting
		read      bool
	}
	for _, c := range []struct {
		name           string
		replies        []reply
		doubles, stale int
	}{
		{"one after the other", []reply{{seen(1, 1), seen(0, 0), false},
			{seen(1, 2), seen(1, 1), false}, {seen(2, 3), seen(1, 2), false}}, 0,
			0},
		{"replies that overtake each other", []reply{{seen(1, 2), seen(0, 0), false},
			{seen(1, 1), seen(0, 0), false}}, 0, 0},
		{"one number twice", []reply{{seen(1, 1), seen(0, 0), false},
			{seen(2, 1), seen(0, 0), false}}, 2, 0},
		{"numbers that mix", []reply{{seen(1, 1), seen(0, 0), false},
			{seen(2, 2), seen(0, 0), false}, {seen(1, 3), seen(0, 0), false}}, 1, 0},
		{"a count that does not grow", []reply{{seen(1, 2), seen(0, 0), false},
			{seen(1, 1), seen(1, 2), false}}, 0, 1},
		{"a read of the past", []reply{{seen(1, 2), seen(0, 0), false},
			{seen(1, 1), seen(1, 2), true}}, 0, 1},
		{"a read of an older activation", []reply{{seen(2, 2), seen(0, 0), false},
			{seen(1, 2), seen(2, 2), true}}, 0, 1},
		{"a read of now", []reply{{seen(1, 2), seen(0, 0), false},
			{seen(1, 2), seen(1, 2), true}}, 0, 0},
		{"a new activation that has only been read", []reply{{seen(1, 2), seen(0, 0), false},
			{seen(2, 2), seen(1, 2), true}, {seen(2, 3), seen(2, 2), false}}, 0, 0},
	} {
		w := newWitnesses(nil, "", bench.Load{Objects: 1})
		for _, r := range c.replies {
			w.all[0].see(r.s, r.before, r.read)
		}
		if doubles, stale := w.unique(); doubles != c.doubles || stale != c.stale {
			t.Errorf("%s: %d doubles, %d stale, want %d and %d", c.name, doubles, stale, c.doubles,
				c.stale)
		}
	}
}

func TestOutages(t *testing.T) {
	w := newWitnesses(nil, "", bench.Load{Objects: 3})
	for _, o := range w.all {
		o.see(seen(1, 1), seen(0, 0), false)
	}
	w.expect([]int{0, 2})
	w.all[0].see(seen(1, 2), seen(1, 1), false) // still the old activation
	if took, missing := w.outages([]int{0, 2}); len(took) != 0 || missing != 2 {
		t.Errorf("%v, %d missing", took, missing)
	}
	w.all[2].see(seen(2, 2), seen(1, 1), false)
	if took, missing := w.outages([]int{0, 2}); len(took) != 1 || missing != 1 || took[0] <= 0 {
		t.Errorf("%v, %d missing", took, missing)
	}
}

// The check must notice alarms that are lost, early, were not set, or got a wrong time.
func TestAlarmsAreJudged(t *testing.T) {
	start := time.UnixMilli(1_000_000)
	for _, c := range []struct {
		name   string
		change func(replies []error, logs []classes.AlarmLog)
		wrong  string // empty: nothing is wrong
	}{
		{"all well", func([]error, []classes.AlarmLog) {}, ""},
		{"twice", func(_ []error, logs []classes.AlarmLog) { logs[1].Runs = 2 }, ""},
		{"lost", func(_ []error, logs []classes.AlarmLog) { logs[1] = classes.AlarmLog{} },
			"alarm 1 has not run"},
		{"early", func(_ []error, logs []classes.AlarmLog) {
			logs[1].Ran = logs[1].Scheduled - 1
		}, "alarm 1 ran 1 µs early"},
		{"wrong time", func(_ []error, logs []classes.AlarmLog) {
			logs[2].Scheduled += 1000
		}, "alarm 2 ran with a due time that is 1000 µs off"},
		{"never set", func(replies []error, _ []classes.AlarmLog) {
			replies[3] = &actor.Error{Outcome: actor.DidNotRun}
		}, "alarm 3 ran although it was not set"},
		{"perhaps set, ran", func(replies []error, _ []classes.AlarmLog) {
			replies[3] = errors.New("no reply")
		}, ""},
		{"perhaps set, did not", func(replies []error, logs []classes.AlarmLog) {
			replies[3], logs[3] = errors.New("no reply"), classes.AlarmLog{}
		}, ""},
	} {
		a := &alarms{load: bench.Load{Objects: 4, Window: time.Second}, burst: start,
			steady: start.Add(time.Minute)}
		replies := make([]error, 4)
		var logs []classes.AlarmLog
		for i := range 4 {
			logs = append(logs, classes.AlarmLog{Runs: 1, Scheduled: a.due(i) * 1000,
				Ran: a.due(i)*1000 + 700})
		}
		c.change(replies, logs)
		told := bench.NewTally(bench.Load{Fresh: true})
		for i, err := range replies {
			told.Note(i, err)
		}
		check := a.judge(told, logs)
		if got := strings.Join(check.Wrong, "; "); check.OK != (c.wrong == "") ||
			!strings.Contains(got, c.wrong) {
			t.Errorf("%s: %v, want %q", c.name, check, c.wrong)
		}
	}
}

func TestAlarmsAreDue(t *testing.T) {
	a := &alarms{
		load:   bench.Load{Objects: 10, Window: 10 * time.Second},
		burst:  time.UnixMilli(5000),
		steady: time.UnixMilli(60_000),
	}
	var due []int64
	for i := range 5 {
		due = append(due, a.due(i))
	}
	if want := []int64{5000, 61_000, 5000, 63_000, 5000}; !slices.Equal(due, want) {
		t.Errorf("due at %v, want %v", due, want)
	}
}

// The memory of the activations is the nodes' memory, without what was there before and without
// garbage that is not collected yet.
func TestFootprint(t *testing.T) {
	collections, live := 0.0, 1000.0
	e := &Env{Servers: []string{"a", "b"},
		Metrics: func(_ context.Context, addr string) (map[string]float64, error) {
			collections++
			const stacks = 500
			return map[string]float64{
				"go_gc_duration_seconds_count":  collections,
				"go_gc_gogc_percent":            25,
				"go_memstats_stack_inuse_bytes": stacks,
				"go_memstats_next_gc_bytes":     live + (live+stacks)*0.25,
				"process_resident_memory_bytes": 3 * live,
				"ringfence_activations":         live / 10,
			}, nil
		}}
	m := newMemory()
	m.free = true
	f, err := e.footprint(t.Context(), &quiets{cluster: m, load: bench.Load{Timeout: time.Second}})
	if err != nil || f != (footprint{heap: 2 * live, resident: 6 * live, activations: live / 5}) {
		t.Errorf("%+v (%v)", f, err)
	}
	e.Metrics = nil
	if _, err := e.footprint(t.Context(), &quiets{cluster: m}); err == nil {
		t.Error("a footprint without metrics")
	}
}

func TestLeast(t *testing.T) {
	j := joining{shards: 4, copies: 3}
	at := func(owner string, replicas ...string) place {
		p := place{owner, map[string]bool{}}
		for _, r := range replicas {
			p.replicas[r] = true
		}
		return p
	}
	j.compare(
		map[uint32]place{0: at("a", "a", "b", "c"), 1: at("b", "a", "b", "c")},
		map[uint32]place{0: at("d", "d", "b", "c"), 1: at("b", "a", "b", "c")},
	)
	if j.gained != 1 || j.owners != 1 {
		t.Errorf("%d replicas and %d owners moved", j.gained, j.owners)
	}
}

func TestShares(t *testing.T) {
	for _, c := range []struct{ shards, nodes, low, high int }{{64, 4, 4, 20}, {16, 4, 1, 5},
		{8, 2, 2, 5}, {64, 3, 10, 27}, {3, 5, 1, 1}} {
		if low, high := shares(c.shards, c.nodes); low != c.low || high != c.high {
			t.Errorf("%d shards on %d nodes: %d to %d, want %d to %d", c.shards, c.nodes, low, high,
				c.low, c.high)
		}
	}
}

// A cluster is whole if every node sees all nodes up and an owner for every shard.
func TestLacks(t *testing.T) {
	for _, c := range []struct {
		s       ops.Status
		settled bool
		want    string // empty: nothing is wrong
	}{
		{ops.Status{Shards: 4, Nodes: []ops.NodeStatus{{State: "up", Owned: 2},
			{State: "up", Owned: 2}}}, true, ""},
		{ops.Status{Shards: 4, Nodes: []ops.NodeStatus{{State: "up", Owned: 2},
			{State: "suspect", Owned: 2}}}, false, "1 of 2 nodes are up"},
		{ops.Status{Shards: 4, Unowned: 1, Nodes: []ops.NodeStatus{{State: "up"}, {State: "up"}}},
			false, "1 of 4 shards have no owner"},
		{ops.Status{Shards: 4, Moves: make([]ops.Move, 2),
			Nodes: []ops.NodeStatus{{State: "up", Owned: 2}, {State: "up", Owned: 2}}}, true,
			"2 replicas are moving"},
		{ops.Status{Shards: 8, Nodes: []ops.NodeStatus{{State: "up", Owned: 1},
			{State: "up", Owned: 7}}}, true, "owns 1 of 8"},
		{ops.Status{Shards: 8, Nodes: []ops.NodeStatus{{State: "up", Owned: 1},
			{State: "up", Owned: 7}}}, false, ""},
	} {
		m := newMemory()
		m.status = c.s
		err := (&Env{Cluster: m}).lacks(t.Context(), []string{"a", "b"}, c.settled)
		if c.want == "" && err != nil || c.want != "" &&
			(err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: %v, want %q", c.s, err, c.want)
		}
	}
}

func TestNoOutageIsAwaitedForAnObjectThatMovedBeforeTheFault(t *testing.T) {
	w := newWitnesses(nil, "", bench.Load{Objects: 2})
	for _, o := range w.all {
		o.see(seen(1, 1), seen(0, 0), false)
	}

	w.expect([]int{0, 1})
	w.all[0].see(seen(2, 2), seen(1, 1), false)
	w.all[1].see(seen(1, 2), seen(1, 1), false)
	objects := w.restartUnmoved([]int{0, 1})

	if len(objects) != 1 || objects[0] != 1 {
		t.Fatalf("the unmoved objects are %v, want only 1", objects)
	}
	if _, missing := w.outages(objects); missing != 1 {
		t.Errorf("%d objects are awaited, want the one that stayed", missing)
	}
}

func seen(activation, n int64) classes.Sighting {
	return classes.Sighting{Activation: activation, N: n}
}
