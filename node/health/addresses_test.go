package health

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestPublicServiceIsOneNote(t *testing.T) {
	c := Checkup{Checkup: ops.Checkup{Workers: &ops.WorkersStatus{Exposed: "auth"}}}
	var found []ops.Finding
	for _, x := range Diagnose(&Facts{Checkups: []Checkup{c, c}}).Findings {
		if strings.Contains(x.Problem, "auth is public") {
			found = append(found, x)
		}
	}
	if len(found) != 1 || !found[0].Note {
		t.Errorf("got %+v", found)
	}
}
