package nodetest

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestNewClusterTellsItselfFromTheOldOne(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		old := startBackedUp(t, 1)
		mark := old.mustTake(old.dialOps().Moment)
		if origin := old.openBackup().Origin(); !origin.Empty {
			t.Errorf("the origin is %+v", origin)
		}
		old.stopAll(0)

		c := &backedUp{Cluster: &Cluster{t: t, bucket: old.mount, classes: old.classes}}
		c.form(1, 2)
		c.Settle()
		c.mustTake(c.dialOps().Moment)
		cluster, _, _ := strings.Cut(mark, "-")
		if log := c.members[0].log.String(); !strings.Contains(log, cluster) {
			t.Errorf("no warning names cluster %s:\n%s", cluster, log)
		}
		c.wantCause("backup-beside", true)
		_, err := c.Client().Rewind(t.Context(), "Ballast", "b", mark, nil)
		if err == nil || !strings.Contains(err.Error(), "belongs to cluster "+cluster) {
			t.Errorf("a rewind to the old cluster's bookmark: %v", err)
		}
	})
}
