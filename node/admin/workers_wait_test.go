package admin

import (
	"testing"

	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/ops"
)

func TestOnlyEvidenceShowsThatAnotherMemberRunsAVersion(t *testing.T) {
	missing := []string{"version 1 of shop"}
	type status = ops.WorkersStatus

	for want, cases := range map[bool]map[string]ops.Checkup{
		true: {
			"loaded and idle": {Workers: &status{Loaded: missing}},
		},
		false: {
			"without --workers": {},
			"another version":   {Workers: &status{Loaded: []string{"version 2 of shop"}}},
			"it loads no more":  {Workers: &status{Unloadable: missing}},
		},
	} {
		for name, c := range cases {
			got := findRunElsewhere(missing, true, []health.Checkup{{Checkup: c}})
			if (got != nil) != want {
				t.Errorf("%s: %v", name, got)
			}
		}
	}

	others := []health.Checkup{{Checkup: ops.Checkup{Workers: &status{Loaded: missing}}}}
	if findRunElsewhere(nil, false, others) == nil {
		t.Error("a new node without a table lacks nothing")
	}
}
