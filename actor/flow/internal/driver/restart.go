package driver

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/ring"
)

// CheckRestart refuses an operator's restart until every member knows it. An older owner would drop
// the run's count of restarts, and the events that an interrupted restart has yet to keep.
func CheckRestart(host seam.Flow) error {
	cluster, ok := host.(seam.Formats)
	if !ok {
		return nil
	}
	if err := cluster.CheckFormat(ring.Format050); err != nil {
		return actor.Fail("needs-upgrade", "cannot restart runs: a restart stores a record of "+
			"version 0.5.0: %v", err)
	}
	return nil
}
