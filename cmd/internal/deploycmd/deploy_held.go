package deploycmd

import (
	"context"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// heldWarnings names the moved classes whose alarms do not fire although they now have code. It
// ignores errors: the deployment is complete, and a deployer may not ask.
func (f *deployFlags) heldWarnings(ctx context.Context, cl *client.Client,
	r *deploy.Result) (warnings []string) {
	moved := slices.DeleteFunc(slices.Sorted(maps.Values(r.Classes)), func(class string) bool {
		return f.project.Deployed == nil || !slices.Contains(f.project.Deployed.Names.OldIDs, class)
	})
	if len(moved) == 0 {
		return nil
	}

	operator := ops.New(cl, f.Servers, f.Timeout)
	status, err := operator.Status(ctx)
	if err != nil || status.Held == nil || status.Held.Objects == 0 {
		return nil
	}

	for _, class := range moved {
		found, err := operator.Resume(ctx, ops.ResumeRequest{Scope: class, DryRun: true}, nil)
		if err == nil && found.Held {
			warnings = append(warnings, "alarms of the class "+class+" are held; at the switch, "+
				"run `move finish DIR` or `resume "+class+"`")
		}
	}
	return warnings
}
