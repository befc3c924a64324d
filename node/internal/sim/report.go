package sim

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// Stats counts the events of runs.
type Stats struct {
	Seeds      int
	Virtual    time.Duration
	Acked      int          // calls answered
	Kinds      [opKinds]int // by kind
	MayHaveRun int          // answered with an unknown outcome
	Refused    int          // tries that did not run and were repeated
	TimedOut   int          // calls that timed out
	Heard      int          // messages that have reached a WebSocket
	Resumed    int          // WebSockets that may have missed messages
	Moments    int          // that have counted
	Void       int          // tries to take one that have not
	Work       [workCounts]int
	Large      [largeCounts]int
	Turnover   [turnoverCounts]int
	Bundled    int // messages behind another in a bundle
	Overtook   int // messages that passed waiting appends
	Sick       int // nodes that found themselves sick
	Quick      int // calls that had to be quick during a slowdown
	Pairs      int // of faults, during which all shards took writes
	Long       int // events with a pause
	// storage accesses that failed because the object had moved
	Moved      int
	Stale      int                     // replies held back because their activation was stale
	Waited     int                     // storage accesses that waited for the verdict
	Asked      int                     // requests for promises, and promises, that arrived
	Promised   int                     // number of promises among them
	Removed    int                     // replicas that left a node
	Left       int                     // nodes that are no longer members
	GivenUp    int                     // members that were dead for too long and were given up
	Steps      [ring.StepOrder + 1]int // steps of the planner
	Damaged    int                     // nodes that found damage
	Regressed  int                     // replicas found behind their watermark
	Abstaining int                     // starts of such replicas
	Halted     int                     // of these replicas, how many halted
	AlarmsSet  int                     // by calls
	Rang       int                     // alarms whose handler began
	NotDue     int                     // deliveries of alarms that were not due, or gone
	// idempotent calls sent again before an answer, and alarms that failed
	Again int
	// idempotent calls answered with the result of an earlier try
	Recalled     int
	Quiet        int // process starts after the first
	Acquires     int // tokens opened
	Released     int // tokens released
	Snapshots    int // installed
	Chunks       int // of snapshots, sent
	Unsent       int // snapshots given up
	Truncations  int
	Told         int // tasks that an owner applied before they were stored
	Epochs       int
	Restarts     int
	Dropped      int // activations
	Syncs        int // events that waited for their writes
	Calls        int // of objects by objects
	Panics       int // events that were reset
	Faults       [classes]int
	SlowestServe time.Duration // slowest shard to answer after the last fault

	Merging        int // seeds with Profile.Merges
	MergedSeeds    int // seeds in which an entry omitted a write
	Merged         int // writes that entries omitted
	MergedVersions int // versions of objects among them
}

// Add adds the counters of another run.
func (s *Stats) Add(o *Stats) {
	s.Seeds += o.Seeds
	s.Virtual += o.Virtual
	for _, p := range []struct{ to, from *int }{{&s.Acked, &o.Acked},
		{&s.MayHaveRun, &o.MayHaveRun}, {&s.Refused, &o.Refused},
		{&s.TimedOut, &o.TimedOut}, {&s.Long, &o.Long}, {&s.Moved, &o.Moved}, {&s.Stale, &o.Stale},
		{&s.Waited, &o.Waited},
		{&s.Asked, &o.Asked}, {&s.Promised, &o.Promised}, {&s.Quiet, &o.Quiet},
		{&s.Removed, &o.Removed}, {&s.Left, &o.Left}, {&s.GivenUp, &o.GivenUp},
		{&s.Damaged, &o.Damaged},
		{&s.Regressed, &o.Regressed}, {&s.Abstaining, &o.Abstaining}, {&s.Halted, &o.Halted},
		{&s.Chunks, &o.Chunks}, {&s.Unsent, &o.Unsent},
		{&s.AlarmsSet, &o.AlarmsSet}, {&s.Rang, &o.Rang}, {&s.NotDue, &o.NotDue},
		{&s.Again, &o.Again}, {&s.Recalled, &o.Recalled},
		{&s.Acquires, &o.Acquires}, {&s.Released, &o.Released}, {&s.Snapshots, &o.Snapshots},
		{&s.Truncations, &o.Truncations}, {&s.Told, &o.Told},
		{&s.Epochs, &o.Epochs}, {&s.Restarts, &o.Restarts},
		{&s.Dropped, &o.Dropped}, {&s.Syncs, &o.Syncs}, {&s.Calls, &o.Calls},
		{&s.Panics, &o.Panics},
		{&s.Heard, &o.Heard}, {&s.Resumed, &o.Resumed}, {&s.Moments, &o.Moments},
		{&s.Void, &o.Void}, {&s.Overtook, &o.Overtook}, {&s.Sick, &o.Sick}, {&s.Quick, &o.Quick},
		{&s.Pairs, &o.Pairs}, {&s.Merging, &o.Merging}, {&s.MergedSeeds, &o.MergedSeeds},
		{&s.Merged, &o.Merged}, {&s.MergedVersions, &o.MergedVersions}} {
		*p.to += *p.from
	}
	for i := range s.Kinds {
		s.Kinds[i] += o.Kinds[i]
	}
	s.Bundled += o.Bundled
	for i := range s.Large {
		s.Large[i] += o.Large[i]
	}
	for i := range s.Turnover {
		s.Turnover[i] += o.Turnover[i]
	}
	for i := range s.Work {
		s.Work[i] += o.Work[i]
	}
	for i := range s.Steps {
		s.Steps[i] += o.Steps[i]
	}
	for i := range s.Faults {
		s.Faults[i] += o.Faults[i]
	}
	s.SlowestServe = max(s.SlowestServe, o.SlowestServe)
}

// line is one counter of a report.
type line struct {
	name  string
	value int
}

func (s *Stats) lines() []line {
	out := []line{{"seeds", s.Seeds}, {"calls answered", s.Acked}}
	for k, n := range s.Kinds[:clientKinds] {
		out = append(out, line{"  " + opKindNames[k], n})
	}
	out = append(
		out,
		line{"calls that may have run", s.MayHaveRun},
		line{"calls timed out", s.TimedOut},
		line{"tries refused", s.Refused},
		line{"events that waited in the middle", s.Long},
		line{"storage accesses failed: moved", s.Moved},
		line{"storage accesses that waited", s.Waited},
		line{"stale replies held back", s.Stale},
		line{
			"pings about promises",
			s.Asked,
		},
		line{"promises", s.Promised},
		line{"starts with a quiet time", s.Quiet},
		line{"replicas removed", s.Removed},
		line{"nodes gone", s.Left},
		line{"members given up", s.GivenUp},
		line{
			"replicas found behind their watermark",
			s.Regressed,
		},
		line{"starts of such", s.Abstaining},
		line{"such halted", s.Halted},
		line{
			"alarms set by calls",
			s.AlarmsSet,
		},
		line{"alarms run", s.Rang},
		line{"alarms delivered that were not due", s.NotDue},
		line{
			"repetitions",
			s.Again,
		},
		line{"answered from an earlier try", s.Recalled},
		line{"tokens opened", s.Acquires},
		line{"tokens released", s.Released},
		line{"process starts", s.Restarts},
		line{
			"activations dropped",
			s.Dropped,
		},
		line{"events that synced", s.Syncs},
		line{"objects called by objects", s.Calls},
		line{"events that panicked", s.Panics},
		line{
			"snapshots installed",
			s.Snapshots,
		},
		line{"chunks of snapshots", s.Chunks},
		line{"snapshots given up", s.Unsent},
		line{"logs truncated", s.Truncations},
		line{"tasks told before they were stored", s.Told},
		line{"ring epochs", s.Epochs},
	)
	if s.Merging > 0 {
		out = append(out, line{"seeds that may merge writes", s.Merging},
			line{"seeds that did", s.MergedSeeds}, line{"writes merged", s.Merged},
			line{"versions of objects among them", s.MergedVersions})
	}
	if s.Moments+s.Void > 0 {
		out = append(out, line{"moments", s.Moments}, line{"void tries to take one", s.Void})
	}
	if s.Overtook+s.Sick+s.Quick+s.Pairs > 0 {
		out = append(out, line{"messages that overtook appends", s.Overtook},
			line{"nodes that fell sick", s.Sick}, line{"calls that had to be quick", s.Quick},
			line{"pairs of faults", s.Pairs})
	}
	if s.Large != [largeCounts]int{} {
		for i, n := range s.Large {
			out = append(out, line{largeNames[i], n})
		}
	}
	if s.Turnover != [turnoverCounts]int{} {
		for i, n := range s.Turnover {
			out = append(out, line{turnoverNames[i], n})
		}
	}
	if s.Work != [workCounts]int{} {
		for i, n := range s.Work {
			out = append(out, line{workNames[i], n})
		}
		out = append(out, line{"messages behind another in a bundle", s.Bundled})
	}
	for k := ring.StepJoin; k <= ring.StepOrder; k++ {
		out = append(out, line{"step: " + k.String(), s.Steps[k]})
	}
	total := 0
	for c, n := range s.Faults {
		total += n
		if n == 0 && !allClasses.Has(Class(c)) {
			continue
		}
		if Class(c) != reserved {
			out = append(out, line{"fault: " + Class(c).String(), n})
		}
	}
	return append(out, line{"faults, all classes", total})
}

// Zero returns the names of the counters that are 0: what never happened was not tested.
func (s *Stats) Zero() (names []string) {
	for _, l := range s.lines() {
		if l.value == 0 {
			names = append(names, strings.TrimSpace(l.name))
		}
	}
	return names
}

// String returns a table of all counters, one per line.
func (s *Stats) String() string {
	var b strings.Builder
	tw := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(tw, "virtual hours\t%.2f\t\n", s.Virtual.Hours())
	for _, l := range s.lines() {
		fmt.Fprintf(tw, "%s\t%d\t\n", l.name, l.value)
	}
	fmt.Fprintf(tw, "slowest shard to serve after the last fault\t%v\t\n",
		s.SlowestServe.Round(time.Millisecond))
	tw.Flush()
	return b.String()
}

// Minimise looks for a smaller set of fault classes with which a run still fails. It switches the
// classes off one at a time. It also tries some other seeds, because with one class less everything
// after it is drawn differently. fails runs a Config.
func Minimise(cfg Config, on Classes, seeds int, fails func(Config) bool) Config {
	cfg.Profile.Only = on
	for c := range classes {
		if !cfg.Profile.Only.Has(c) || cfg.Profile.Only == set(c) {
			continue
		}
		try := cfg
		try.Profile.Only &^= set(c)
		for i := range seeds {
			try.Seed = cfg.Seed + uint64(i)*1_000_003
			if fails(try) {
				cfg = try
				break
			}
		}
	}
	return cfg
}
