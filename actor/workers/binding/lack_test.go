package binding

import (
	"fmt"
	"strings"
	"testing"
)

func TestInvalidCronIsNotCalledAMissingFeature(t *testing.T) {
	cron := Lack{Binding: Binding{Kind: Cron, Target: "61 * * * *"}}
	got := fmt.Sprint(CheckLacks([]Lack{cron}, "pass the flag"))
	if !strings.HasPrefix(got, `invalid cron expression "61 * * * *"; correct`) ||
		strings.Contains(got, "does not have") {
		t.Error(got)
	}

	all := []Lack{cron, {Handler: "email"}, {Key: "containers"}, LackBinding("IMG", string(Images))}
	got = fmt.Sprint(CheckLacks(all, "pass the flag"))
	if !strings.Contains(got, "does not have containers; remove") {
		t.Error(got)
	}
	if got := WarnOfLacks(all); len(got) != 2 || strings.Contains(fmt.Sprint(got), "cron") {
		t.Errorf("got the warnings %q", got)
	}
}
