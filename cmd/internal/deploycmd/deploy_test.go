//go:build slow

package deploycmd

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/js/binding"
)

func TestInvalidCronIsNotCalledAMissingFeature(t *testing.T) {
	cron := binding.Binding{Kind: binding.Cron, Target: "61 * * * *"}.Describe()
	got := explainMissing([]string{cron})
	if !strings.HasPrefix(got, `invalid cron expression "61 * * * *"; correct`) ||
		strings.Contains(got, "does not have") {
		t.Error(got)
	}
	got = explainMissing([]string{"the handler email", cron})
	if !strings.Contains(got, "invalid cron expression") ||
		!strings.Contains(got, "does not have the handler email; remove") {
		t.Error(got)
	}
}
