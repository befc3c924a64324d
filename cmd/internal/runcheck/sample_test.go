package runcheck

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/ops"
)

// index makes up the entries of runs. Their keys are numbers.
type index struct {
	counts map[string]int // by CLASS/STATE
	step   func(key int) string
	read   atomic.Int64
}

func (x *index) Find(_ context.Context, q actor.Query) (found []actor.Found, _ error) {
	state := q.From.(string)
	count := x.counts[q.Class+"/"+state]
	next, _ := strconv.Atoi(q.After)
	for i := next; i < min(count, next+q.Limit); i++ {
		key := i
		if q.Reverse {
			key = count - 1 - i
		}
		entry := runs.Entry{State: state, Step: x.step(key), Started: int64(key)}
		value, err := actor.Marshal(entry)
		if err != nil {
			return nil, err
		}
		found = append(found, actor.Found{Key: fmt.Sprint(state, key), Cursor: strconv.Itoa(i + 1),
			Value: hosting.NewValue(value)})
	}
	x.read.Add(int64(len(found)))
	return found, nil
}

func TestASampleCoversWorkflowsStatesAndSteps(t *testing.T) {
	x := &index{counts: map[string]int{"Big/running": 1_000_000, "Big/undoing": 1,
		"Big/done": 9, "Small/paused": 1}}
	x.step = func(key int) string {
		if key == 2500 {
			return "rare"
		}
		return "common"
	}
	sample, err := chooseSample(t.Context(), x, []ops.Workflow{{Class: "Big"}, {Class: "Small"}})
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, run := range sample {
		got = append(got, run.id.String())
	}
	want := []string{"Big/running0", "Small/paused0", "Big/undoing0", "Big/running2500",
		"Big/running999999", "Big/running1"}
	if len(got) != 2*maxListed+2 || !slices.Equal(got[:len(want)], want) {
		t.Errorf("got %d runs that begin with %q, want all listed ones, and %q", len(got),
			got[:len(want)], want)
	}
	if !slices.ContainsFunc(sample, func(r listedRun) bool { return r.hidesOthers }) {
		t.Error("the sample does not show that it lacks runs")
	}
	if read := x.read.Load(); read > 2*maxListed+2 {
		t.Errorf("it has read %d entries", read)
	}
}
