package nodetest_test

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
)

// An object that only Autostart has touched is imported. For one that has run since, the test
// follows each of doctor's remedies.
func TestImportIntoAClusterWithAutostart(t *testing.T) {
	t.Parallel()
	const file = `{"object":"Courier/auto","storage":[{"key":"log","value":[1]}]}` + "\n" +
		`{"object":"Courier/b","storage":[],"schedules":[{"name":"s","method":"Hear","arg":3,` +
		`"cron":"0 8 * * *","next":"1999-01-01T08:00:00Z"}]}`
	for name, c := range map[string]struct {
		existing ops.Existing
		log      int
	}{"untouched": {ops.Refuse, 1}, "--replace": {ops.Replace, 1},
		"--skip-existing": {ops.Skip, 2}} {
		runInBubble(t, name, func(t *testing.T) {
			class, _ := courierClass("Courier", 99, actor.Autostart("auto"))
			o := &overseen{Cluster: nodetest.StartSmall(t, nil, class), t: t}
			time.Sleep(3 * time.Second)
			if exportText(t, o.Cluster) == "" {
				t.Fatal("Autostart has stored nothing")
			}
			if c.existing != ops.Refuse {
				runErrand(t, o.Cluster, "sender", errand{To: courierID("auto"), Numbers: []int{2}})
				wantLog(t, o.Cluster, "auto", 2)
				importText(t, o.Cluster, file, ops.Refuse, false)
				o.wantFinding("import", name)
			}
			if n := importText(t, o.Cluster, file, c.existing, false); n.Failed+n.Held > 0 {
				t.Fatalf("%+v", n)
			}
			wantLog(t, o.Cluster, "auto", c.log)
			wantLog(t, o.Cluster, "b", 3)
			time.Sleep(2 * time.Second) // for a new survey
			if left := o.findings("import"); len(left) > 0 {
				t.Error(left)
			}
		})
	}
}
