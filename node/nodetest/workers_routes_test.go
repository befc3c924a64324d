package nodetest_test

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

func TestRoutesSurviveAnExportAndARestore(t *testing.T) {
	virtual(t, func(t *testing.T) {
		w := &nodetest.Workers{Bucket: bucket.NewMemory()}
		c := w.Start(t, 1)
		mustDeploy(t, c, routedProject("api", "*.a.test/b/*"), 100)
		check := func(how string, c *nodetest.Cluster) {
			t.Helper()
			table, _, err := deploy.List(t.Context(), c.Client())
			if err != nil {
				t.Fatal(err)
			}
			w := table.Workers["api"]
			if fmt.Sprint(w.Hosts) != "[*.a.test/b/*]" || !w.FollowsFile {
				t.Errorf("%s: got %+v", how, w)
			}
			c.Kill(0)
		}
		other := new(nodetest.Workers).Start(t, 1)
		importText(t, other, exportText(t, c), ops.Refuse, false)
		check("an export", other)
		mustMoment(t, c)
		c.Kill(0)
		check("a backup", new(nodetest.Workers).Restore(t,
			restore.Config{Bucket: w.Bucket, Settings: restore.Settings{Shards: 2}}))
	})
}
