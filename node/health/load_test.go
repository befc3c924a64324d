package health

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

func TestOverloadNamesTheCulprit(t *testing.T) {
	const ms = time.Millisecond
	late := func(kind, object string, by time.Duration) ops.Checkup {
		return ops.Checkup{Backlogs: []ops.Backlog{{Class: "Job", Kind: kind, Late: by,
			Object: object, To: "Sink/x", Waiting: 50, Running: 2}}}
	}
	for _, c := range []struct {
		a, b                 ops.Checkup
		cause, text, objects string
	}{
		{ops.Checkup{Hot: []ops.Hot{{Object: "Job/past", Refused: 10}}},
			ops.Checkup{Hot: []ops.Hot{{Object: "Job/x", Refused: 100}}, Crowded: []ops.Crowded{
				{Object: "Job/x", Method: "Run", Cost: 20*ms + 1234, Calls: 40, Refused: 900}}},
			"hot-object", "refused 910 calls recently: they are overloaded; 40 calls and 0 " +
				"messages wait for Job/x, and its method Run takes 20ms", "Job/x Job/past"},
		{ops.Checkup{Crowded: []ops.Crowded{{Object: "Job/x", Cost: 50 * ms, Messages: 900}}},
			ops.Checkup{}, "hot-object", "Job/x is overloaded; 0 calls and 900 messages", "Job/x"},
		{ops.Checkup{CPU: ops.CPUQueue{Refused: 30, Method: "Job.Run"},
			Hot: []ops.Hot{{Object: "Cart/innocent", Refused: 10}}},
			ops.Checkup{CPU: ops.CPUQueue{Refused: 20, Delay: 912 * ms, Method: "Job.Run"}},
			"short-of-cpu", "nodes a, b are short of CPU time, and refused 50 calls recently; " +
				"events have waited for up to 910ms; most of the load is Job.Run", ""},
		{late("due", "Job/a", lateTime), late("due", "Job/b", time.Minute), "late-work",
			"Job are up to 1m0s late (at least 100 waiting, 4 running)", "Job/b"},
		{late("message", "Job/a", time.Minute), late("message", "Job/b", lateTime), "late-work",
			"from Job/a to Sink/x", "Job/a Sink/x"},
	} {
		f := cluster("abc")
		f.Checkups[0].Checkup, f.Checkups[1].Checkup = c.a, c.b
		if x := only(t, f); x.Cause != c.cause || !strings.Contains(x.Problem, c.text) ||
			strings.Join(x.Objects, " ") != c.objects {
			t.Errorf("%+v, want %q", x, c.text)
		}
	}
}

func TestQueuedRunsOfAWorkflowGetTheirOwnAdvice(t *testing.T) {
	f := cluster("a")
	f.Checkups[0].Backlogs = []ops.Backlog{{Class: "Workflow_job", Kind: "step", Late: time.Minute}}
	x := Diagnose(f).Findings[0]
	if !strings.Contains(x.Problem, "queued for up to 1m0s") ||
		!strings.Contains(x.Advice, "concurrency.limit") {
		t.Errorf("got %+v", x)
	}
}

func TestBurstsAndSlowCallsAreNoFindings(t *testing.T) {
	f := cluster("a")
	f.Checkups[0].Checkup = ops.Checkup{
		Crowded: []ops.Crowded{
			{Object: "Job/burst", Calls: 2000, Cost: time.Millisecond, Delay: time.Second},
			{Object: "Job/slow", Calls: 2, Cost: time.Minute, Delay: 20 * time.Second, Refused: 1}},
		CPU:      ops.CPUQueue{Waiting: 500, Delay: 2 * time.Second},
		Backlogs: []ops.Backlog{{Class: "Job", Kind: "due", Late: 3 * time.Second, Waiting: 9000}},
	}
	if h := Diagnose(f); len(h.Findings) > 0 {
		t.Errorf("%+v", h)
	}
}
