package clustertest

import (
	"encoding/json"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestDoctor: the exit code says whether something is wrong. What is found may depend on how busy
// the machine is.
func TestDoctor(t *testing.T) {
	slowtest.Only(t)
	c := sharedCluster.get(t)
	o := cmdtest.Run(t, "doctor", "--json", "--server", c.server())
	var d ops.Health
	if err := json.Unmarshal([]byte(o.Stdout), &d); err != nil || d.OK != (o.Code == 0) {
		t.Errorf("exit code %d, %v\n%s%s", o.Code, err, o.Stdout, o.Stderr)
	}
}
