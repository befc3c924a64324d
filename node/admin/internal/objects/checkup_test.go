package objects

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/ops"
)

func TestReportsOfFailingWorkStaySmall(t *testing.T) {
	all, long := make([]host.Failing, 100_000), strings.Repeat("e", 1000)
	for i := range all {
		all[i] = host.Failing{Object: actor.ID{Class: "Lot", Key: fmt.Sprint(i)},
			Kind: host.KindMessage, Name: "0-1-1", To: actor.ID{Class: fmt.Sprint("C", i%50), Key: "k"},
			Failure: retry.Failure{Tries: 9, Since: int64(1 + i), Error: long}}
	}
	all[0] = host.Failing{Object: all[0].Object, Kind: "future", Name: "step",
		Failure: retry.Failure{Tries: 1, Since: 1, Error: "stuck"}}
	var f health.Facts
	for _, part := range [][]host.Failing{all[50_000:], all[:50_000]} {
		c := ops.Checkup{FailingCount: len(part),
			FailingWork: sortFailing(part, func(f *host.Failing) string { return f.Method })}
		if b, _ := json.Marshal(c); len(b) > 150<<10 {
			t.Errorf("a checkup has %d bytes", len(b))
		}
		f.Checkups = append(f.Checkups, health.Checkup{Node: fmt.Sprint(len(f.Checkups)), Checkup: c})
	}
	var texts []string
	for _, x := range health.Diagnose(&f).Findings {
		if x.Cause == "failing-work" && x.Advice != "" {
			texts = append(texts, x.Problem)
		}
	}
	if len(texts) != 21 || len(strings.Join(texts, "")) > 30<<10 || f.FailingWork() != len(all) ||
		texts[0] != `future "step" of Lot/0 has been failing since 1970-01-01T00:00:00Z, 1 try: stuck` ||
		!strings.Contains(texts[2], "; 1999 more like it: 0-1-1 of Lot/52 to C2/k, 9 tries; ") ||
		!strings.HasSuffix(texts[20], " in all") {
		t.Errorf("%d findings:\n%.3000s", len(texts), strings.Join(texts, "\n"))
	}
}
