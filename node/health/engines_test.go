package health

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestGatewayWithoutASandboxIsReported(t *testing.T) {
	f := &Facts{Checkups: make([]Checkup, 1)}
	c := &f.Checkups[0]
	c.Outcomes = []ops.ProcessOutcomes{{Gateway: "gateway ok"}}
	if got := findMissingSandboxes(f); got != nil {
		t.Errorf("got %v", got)
	}

	c.Outcomes = append(c.Outcomes, ops.ProcessOutcomes{Gateway: "gateway x", NoSandbox: "why"})
	got := findMissingSandboxes(f)
	if len(got) != 1 || !strings.HasSuffix(got[0].Problem, "gateway x: why") {
		t.Errorf("got %v", got)
	}
}
