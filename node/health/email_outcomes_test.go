package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// attempts returns failures of one message, with ages in minutes.
func attempts(source uint32, ages ...int) (all outcomes) {
	for _, age := range ages {
		all = append(all, ops.OutcomePeriod{Age: time.Duration(age) * time.Minute, Failed: 1,
			Sources: []uint32{source}, Error: "typo"})
	}
	return all
}

// delivered returns one success, with its age in minutes.
func delivered(age int) outcomes { return periods(60*age, 60*age, 1, 1, 0) }

// emailFacts returns the checkups of some nodes, each with outcomes of the Worker desk.
func emailFacts(event string, byNode ...outcomes) *Facts {
	f := new(Facts)
	for i, o := range byNode {
		c := ops.Checkup{Uptime: 24 * time.Hour, Workers: new(ops.WorkersStatus),
			Outcomes: []ops.ProcessOutcomes{{Email: []ops.EmailOutcomes{
				{Worker: "desk", Event: event, Periods: o}}}}}
		f.Checkups = append(f.Checkups, Checkup{Node: string(rune('a' + i)), Checkup: c})
	}
	return f
}

func TestDeferredEmailIsReportedUntilItsRepair(t *testing.T) {
	all := slices.Concat[outcomes]
	for want, cases := range []map[string][]outcomes{
		0: {
			"two failures":        {attempts(1, 0, 5)},
			"greylisting":         {all(attempts(1, 9), delivered(4), attempts(2, 3), attempts(3, 0))},
			"a greylisted burst":  {all(periods(9, 9, 1, 0, 20), delivered(0))},
			"repaired":            {all(attempts(1, 300, 230, 160, 90, 20), delivered(1))},
			"repaired elsewhere":  {attempts(1, 230, 160, 90, 20), delivered(1)},
			"a repaired outage":   {all(periods(60, 600, 60, 0, 2), delivered(0))},
			"the server gives up": {attempts(1, 300, 230, 160, 95)},
			"one poisonous":       {all(attempts(1, 400, 280, 210, 140, 70, 1), delivered(350))},
			"a third fails":       {periods(0, 46, 2, 2, 1)},
		},
		1: {
			"a burst, at once":     {periods(0, 0, 1, 0, 20)},
			"between two retries":  {attempts(1, 215, 143, 71)},
			"after a good past":    {all(delivered(30), attempts(1, 20, 15, 5))},
			"one at each node":     {attempts(1, 90), attempts(1, 60), attempts(1, 30)},
			"one node of two":      {periods(4, 4, 1, 0, 3), periods(0, 46, 2, 9, 0)},
			"one success in nine":  {all(delivered(0), periods(2, 46, 2, 1, 8))},
			"more than the poison": {all(attempts(1, 90, 20), delivered(80), attempts(2, 9, 4))},
		},
	} {
		for name, byNode := range cases {
			f := emailFacts(ops.EmailReceived, byNode...)
			if got := findDeferredEmail(f); len(got) != want {
				t.Errorf("%s: got %v", name, got)
			}
			if got := append(findFailingRelays(f), findFailingEvents(f)...); got != nil {
				t.Errorf("%s: deliveries count as other events: %v", name, got)
			}
		}
	}
}

func TestNoOtherWorkerHidesFailingEmail(t *testing.T) {
	f := emailFacts(ops.EmailSent, periods(9, 9, 1, 0, 30))
	own := &f.Checkups[0].Outcomes[0]
	own.Email = append(own.Email,
		ops.EmailOutcomes{Worker: "shop", Event: ops.EmailSent, Periods: periods(0, 8, 2, 90, 0)})

	const want = "30 of the last 30 messages from the Worker desk"
	if got := findFailingRelays(f); len(got) != 1 || !strings.Contains(got[0].Problem, want) {
		t.Errorf("got %v", got)
	}
}

func TestNobodyRetriesARefusedMessageSoItsReportEndsSooner(t *testing.T) {
	f := emailFacts(ops.EmailSent, periods(660, 660, 1, 0, 30))
	if got := findFailingRelays(f); got != nil {
		t.Errorf("got %v", got)
	}
}

func TestTheEmailOfGatewaysIsJudged(t *testing.T) {
	f := emailFacts(ops.EmailTaken, nil)
	c := &f.Checkups[0]
	c.Outcomes = append(c.Outcomes, ops.ProcessOutcomes{Gateway: "gateway x", RelayProblem: "login",
		Email: []ops.EmailOutcomes{{Event: ops.EmailTaken, Periods: periods(0, 0, 1, 0, 3)}}})

	for _, got := range [][]ops.Finding{findDeferredEmail(f), findFailingRelays(f)} {
		if len(got) != 1 || !strings.Contains(got[0].Problem, "gateway x") || got[0].Nodes != nil {
			t.Errorf("got %v", got)
		}
	}
}

func TestMostlyBouncingEmailIsANote(t *testing.T) {
	const hours = 2 * 3600
	for _, c := range []struct {
		name          string
		sent, bounced outcomes
		want          int
	}{
		{"all", periods(9, 9, 1, 50, 0), periods(0, 0, 1, 0, 50), 1},
		{"after a good day", slices.Concat(periods(9, 9, 1, 5, 0), periods(hours, hours, 1, 900, 0)),
			periods(0, 0, 1, 0, 5), 1},
		{"a tenth", periods(9, 9, 1, 500, 0), periods(0, 0, 1, 0, 50), 0},
		{"two", periods(9, 9, 1, 2, 0), periods(0, 0, 1, 0, 2), 0},
		{"long ago", nil, periods(hours, hours, 1, 0, 50), 0},
	} {
		f := emailFacts(ops.EmailSent, c.sent, nil)
		f.Checkups[1].Outcomes = emailFacts(ops.EmailBounced, c.bounced).Checkups[0].Outcomes
		found := slices.DeleteFunc(Diagnose(f).Findings,
			func(x ops.Finding) bool { return x.Cause != "workers-email-bouncing" || !x.Note })
		if len(found) != c.want {
			t.Errorf("%s: got %v", c.name, found)
		}
	}
}
