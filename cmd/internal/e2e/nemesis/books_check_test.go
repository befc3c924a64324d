package nemesis

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

func TestCheckBank(t *testing.T) {
	transfer := func(id int) []step {
		return []step{
			{Do: stepNote, Table: journal, Value: id},
			{Do: stepAdd, Table: accounts, ID: 1, Value: -5},
			{Do: stepAdd, Table: accounts, ID: 2, Value: 5},
		}
	}
	audit := func(floor int, answer ...entry) bankCall {
		steps := []step{{Do: stepAt, Table: journal}, {Do: stepList, Table: accounts, End: 9}}
		return bankCall{Steps: steps, Floor: floor, Answer: answer}
	}
	failed := func(o actor.Outcome) bankCall {
		return bankCall{Steps: transfer(7), Fail: "failed", Outcome: o}
	}
	acked := bankCall{Steps: transfer(7), Answer: []entry{{1, 7}, {1, -5}, {2, 5}}}
	caught := bankCall{Steps: transfer(7), Answer: []entry{{1, 7}, {1, -5}}}
	before := audit(0, entry{0, 0})
	after := audit(1, entry{1, 0}, entry{1, -5}, entry{2, 5})
	torn := audit(0, entry{1, 0}, entry{1, -5})
	once := []entry{{1, 7}}

	for _, c := range []struct {
		name   string
		calls  []bankCall
		stored []entry
		want   string
	}{
		{"answered", []bankCall{before, acked, after}, once, ""},
		{"failed without effect", []bankCall{failed(actor.Ran), before}, nil, ""},
		{"failed with all effects", []bankCall{failed(actor.MayHaveRun), after}, once, ""},
		{"torn", []bankCall{failed(actor.Ran), torn}, once, "torn"},
		{"writes without their note", []bankCall{failed(actor.Ran),
			audit(0, entry{0, 0}, entry{2, 5})}, nil, "wrong answer"},
		{"answered after a caught error", []bankCall{caught}, once, "wrong answer"},
		{"empty answer", []bankCall{audit(0)}, nil, "wrong answer"},
		{"lost", []bankCall{acked, before}, nil, "lost write"},
		{"replaced", []bankCall{acked}, []entry{{1, 8}}, "lost write"},
		{"stale", []bankCall{acked, audit(1, entry{0, 0})}, once, "stale answer"},
		{"twice", []bankCall{acked}, []entry{{1, 7}, {2, 7}}, "repeated"},
		{"effect without running", []bankCall{failed(actor.DidNotRun), after}, once, "did not run"},
	} {
		err := checkBank(c.calls, c.stored)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}
