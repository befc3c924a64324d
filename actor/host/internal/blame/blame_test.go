package blame

import (
	"slices"
	"testing"
)

func TestAtMostOneCallGetsTheFullStake(t *testing.T) {
	const now = 100_000
	call := func(p Phase, age int64) *Call {
		return &Call{Phase: p, Began: now - age, Since: now - age}
	}
	usual := &Call{Phase: Outside, Began: now, Since: now, Usual: true}
	common := &Call{Phase: Inside, Began: now, Since: now, Usual: true}
	back := &Call{Phase: Inside, Began: now - 4000, Since: now}
	poll := &Call{Phase: Outside, Began: now - 500, Since: now - 500, Interleaved: true}
	reply := func(strikes int) *Call { return &Call{Phase: Returned, Since: now, Strikes: strikes} }
	crowd := slices.Repeat([]*Call{call(Inside, 1)}, 3)
	for name, tc := range map[string]struct {
		calls []*Call
		want  []int
	}{
		"alone":           {[]*Call{call(Outside, 900)}, []int{full}},
		"beside a poll":   {[]*Call{call(Outside, 10), call(Inside, 10)}, []int{0, full}},
		"beside slow":     {[]*Call{call(Inside, 500), call(Inside, 10)}, []int{0, full}},
		"slow":            {[]*Call{call(Inside, 5000), call(Returned, 10)}, []int{full, 0}},
		"two alike":       {[]*Call{call(Inside, 10), call(Inside, 20)}, []int{half, half}},
		"beside a reply":  {[]*Call{call(Outside, 500), call(Returned, 10)}, []int{full, 0}},
		"a long poll":     {[]*Call{call(Outside, pollTime)}, []int{slight}},
		"beside usual":    {[]*Call{call(Outside, 500), usual}, []int{full, 0}},
		"usual yields":    {[]*Call{common, call(Inside, 10)}, []int{0, full}},
		"usual alone":     {[]*Call{common, call(Inside, 500)}, []int{full, 0}},
		"after a wait":    {[]*Call{common, back}, []int{0, full}},
		"returned":        {[]*Call{call(Returned, 10)}, []int{slight}},
		"a young poll":    {[]*Call{poll}, []int{half}},
		"in a line":       {[]*Call{usual, usual, common}, []int{0, 0, half}},
		"usual, suspect":  {[]*Call{common, reply(1)}, []int{half, 0}},
		"a young suspect": {[]*Call{call(Inside, 10), reply(1)}, []int{full, 0}},
		"an old suspect":  {[]*Call{call(Inside, 10), reply(2)}, []int{half, 0}},
		"a crowd":         {crowd, []int{slight, slight, slight}},
	} {
		if got := Weigh(tc.calls, now); !slices.Equal(got, tc.want) {
			t.Errorf("%s: the stakes are %v, want %v", name, got, tc.want)
		}
	}
}

func TestArgumentsShareStrikesUntilOneReturns(t *testing.T) {
	f, culprit := File{{Method: "M", Sum: 1, Stake: full}}.Settle(true)
	if culprit != nil || !f.Find("M", 2).IsOnTrial() || f.Find("Other", 1).IsOnTrial() {
		t.Errorf("after one death: %+v", f[0])
	}
	f.NoteReturn("M")
	if f.Find("M", 2).IsOnTrial() || !f.Find("M", 1).IsOnTrial() {
		t.Errorf("after another argument has returned: %+v", f[0])
	}
	f[0].Stake = full
	if f, culprit = f.Settle(false); culprit != nil {
		t.Error("a hand-over convicts")
	}
	f[0].Stake = full
	if _, culprit = f.Settle(true); culprit == nil {
		t.Error("the second death does not convict")
	}
}

func TestDoubtfulDeathsConvictLate(t *testing.T) {
	f := File{{Method: "M"}}
	for death := 1; death <= 9; death++ {
		var culprit *Call
		f[0].Stake = half
		if f, culprit = f.Settle(true); (culprit != nil) != (death >= 8) {
			t.Errorf("death %d convicts %+v", death, culprit)
		}
	}
}

func TestInquiryOpensAfterTwoDeathsAndEnds(t *testing.T) {
	const start, minute = 1e12, 60_000
	first := Inquiry{}.AfterDeath(start)
	if first.IsOpen(start) || first.AfterDeath(start+memory).IsOpen(start+memory) {
		t.Error("a single death opens it")
	}
	for gap, length := range map[int64]int64{1000: 2 * minute, 9 * minute: 18 * minute} {
		q, end := first.AfterDeath(start+gap), start+gap+length
		if !q.IsOpen(end-1) || q.IsOpen(end) {
			t.Errorf("after a gap of %d ms: %+v", gap, q)
		}
		if q.IsOpen(start-24*60*minute) || q.KeepsStrikes(start-24*60*minute) {
			t.Error("a clock that was a day ahead keeps it open")
		}
	}
}
