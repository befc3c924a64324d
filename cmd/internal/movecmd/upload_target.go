package movecmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
)

// stage says how far the move into a cluster has come.
//
// From stageDeployed on, no advice may lead to a command that deletes or overwrites: the cluster
// may have the only copy of what visitors have written. An upload still writes at that stage,
// because people also deploy ahead of their last pass.
type stage int

const (
	stageRehearsal stage = iota // the cluster is that of `dev`
	stageCopying
	stageDeployed // visitors may use the cluster
	stageFinished // `move finish` has said that they do
)

var errLive = errors.New("the old home has another version, and the cluster's was kept; if you " +
	"need that change, make it through the Worker")

// readStage sets the ID of the cluster, and the stage.
func (u *upload) readStage(ctx context.Context) error {
	ring, err := u.cluster.Ring(ctx)
	if err != nil {
		return err
	}
	u.clusterID = fmt.Sprint(ring.Cluster())

	target, err := u.dir.Targets().Get(u.clusterID)
	if err != nil {
		return err
	}
	table, err := deploy.ListBindings(ctx, u.cluster.Conn)
	if err != nil {
		return err
	}
	isDev := false
	if len(u.project.names(movedir.Class)) > 0 { // stores have no work, and need fewer rights
		if isDev, err = deploy.IsDev(ctx, u.cluster.Conn); err != nil {
			return err
		}
	}

	switch worker := u.project.outline.Worker; {
	case isDev:
		u.stage = stageRehearsal
	case target.IsFinished:
		u.stage = stageFinished
	case table == nil, table.Workers[worker] != nil && table.Workers[worker].Split.Stable != "":
		u.stage = stageDeployed
	default:
		u.stage = stageCopying
	}
	return nil
}

func (u *upload) mayBeLive() bool { return u.stage >= stageDeployed }

// onlyAdds reports whether the upload leaves all that the cluster has.
func (u *upload) onlyAdds() bool { return u.stage == stageFinished && !u.replace }

func (u *upload) describeHold() string {
	switch {
	case !u.hold && !u.sawHold.Load():
		return ""
	case u.stage == stageRehearsal:
		return fmt.Sprintf("This is a rehearsal against dev, so the alarms are held. `%s resume` "+
			"would fire them, with all their outside effects.\n", u.app.Name)
	}
	return fmt.Sprintf("The alarms are held until you run `%s move finish DIR` or `%[1]s resume`.\n",
		u.app.Name)
}

func (u *upload) describeKept() string {
	n := u.counts[kept]
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("The cluster has changed %s since the last upload, and keeps those "+
		"changes.%s\n", shell.Plural(n, "item"),
		choose(u.mayBeLive(), "", " --replace would discard them."))
}

func (u *upload) uploadRemedy() string {
	switch u.stage {
	case stageFinished:
		return "failed; see the errors above"
	case stageDeployed:
		return "failed; see the errors above. If visitors use the cluster, first run " +
			"`move finish DIR`, which protects its data from further uploads"
	}
	return "failed; fix the errors above, and upload again. Before visitors use the cluster, " +
		"--replace also settles all conflicts"
}

func (u *upload) checkRemedy() string {
	switch {
	case u.refusesOldIDs() && u.failed == u.oldIDs.keys:
		return "may be out of reach under an old ID; change the Worker to find such data, or plan " +
			"to copy it to its new keys after the check, and pass --accept-old-ids"
	case u.stage == stageFinished:
		return "differed or failed; the Worker is live in the cluster, so differences are expected"
	case u.stage == stageDeployed:
		return "differed or failed; the Worker is deployed in the cluster. If visitors use it, " +
			"differences are expected, and `move finish DIR` protects its data. Only if they " +
			"never have, repeat the last pass"
	}
	return "differed or failed; stop the traffic, run `move pause`, `move download --again` and " +
		"`move upload" + choose(u.sawHold.Load(), " --hold", "") + "`, and check again"
}
