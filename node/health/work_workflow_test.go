package health

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestAdviceForAFailingStepFitsItsLanguage(t *testing.T) {
	for object, want := range map[string]string{"Order/1": "unless Status says",
		"Workflow_order/1": "after runs retry Workflow_order;"} {
		s := failingSort{FailingWork: ops.FailingWork{Kind: "flow", Count: 1,
			Oldest: []ops.FailingItem{{Object: object, Name: "ship"}}}}
		if got := s.finding().Advice; !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", object, got, want)
		}
	}
}
