package current

import (
	"testing"
	"time"
)

func TestJudge(t *testing.T) {
	// Times are seconds after the newest file of the cluster "own".
	at := func(s int64) time.Time { return time.Unix(1e6+s, 0) }
	run := func(id, source string, began, written int64, c Cluster) Cluster {
		c.ID, c.Source = id, source
		c.Began, c.Written = at(began), at(written)
		return c
	}
	heir := func(began, written int64, c Cluster) []Cluster {
		return []Cluster{run("b", "own", began, written, c)}
	}
	newer := func(c Certainty) Verdict { return Verdict{Newer: "b", Certainty: c} }
	plain := Cluster{HasPoint: true}
	successor := Cluster{HasPoint: true, Replaces: true}

	for name, c := range map[string]struct {
		others  []Cluster
		silence time.Duration // in seconds
		want    Verdict
	}{
		"it has merely died":      {nil, 900, Verdict{}},
		"a test has ended before": {heir(-50, -40, plain), 900, Verdict{}},
		"a held test outlives it": {heir(-50, 900, Cluster{IsTest: true}), 900, Verdict{}},
		"a held test begins later": {heir(5, 900, Cluster{IsHeld: true, IsUnchanged: true}), 900,
			Verdict{}},
		"a held recovery serves": {heir(5, 90, Cluster{IsHeld: true}), 90, newer(Likely)},
		"it may be idle":         {heir(5, 50, plain), 60, newer(Possible)},
		"it is silent":           {heir(5, 50, plain), 80, newer(Likely)},
		"the other continues":    {heir(5, 200, plain), 200, newer(Lasting)},
		"survivors": {heir(5, 6, Cluster{HasPoint: true, FromRemains: true}), 7,
			newer(Likely)},
		"a slow clock": {heir(-90, -10, Cluster{FromLastPoint: true}), 80,
			Verdict{ContinuedBy: "b", Newer: "b", Certainty: Likely}},
		"an archive":             {heir(5, 5, Cluster{IsCopy: true}), 900, Verdict{}},
		"a successor that began": {heir(5, 5, Cluster{Replaces: true}), 5, newer(Declared)},
		"an answered claim":      {heir(-9, -1, Cluster{MayReplace: true}), 1, newer(Claimed)},
		"a claimant outlives it": {heir(5, 90, Cluster{MayReplace: true}), 90, newer(Likely)},
		"two takeovers": {append(heir(5, 9, successor), run("c", "b", 6, 8, successor)), 9,
			Verdict{ReplacedBy: "b", Newer: "c", Certainty: Declared}},
		"a recovery and staging": {append(heir(5, 80, plain), run("c", "own", -9, 90, plain)), 90,
			newer(Likely)},
		"a second restore": {[]Cluster{run("b", "first", 5, 9, plain)}, 9, newer(Possible)},
		"its source runs":  {[]Cluster{run("first", "", -999, 9, plain)}, 9, Verdict{}},
		"its source outlives it": {[]Cluster{run("first", "", -999, 90, plain)}, 90,
			Verdict{Newer: "first", Certainty: Likely, RanBeside: true}},
		"an unknown origin": {[]Cluster{run("b", "", 5, 90, plain)}, 90, newer(Likely)},
		"an older stranger": {[]Cluster{run("b", "", -5, 90, plain)}, 90, Verdict{}},
		"an empty cluster": {[]Cluster{run("b", "", 5, 90, Cluster{BeganEmpty: true})}, 90,
			Verdict{}},
	} {
		all := append(c.others, run("own", "first", -500, 0, plain))
		if got := Judge(all, "own", c.silence*time.Second); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
