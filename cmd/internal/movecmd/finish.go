package movecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

func newFinish(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "finish DIR", Args: shell.Exactly(1),
		Short: "Start the alarms in the cluster, and protect its data",
		Long: `End the hold of "move upload --hold", once the Worker is deployed in the cluster.
Overdue alarms fire at once. Later uploads of DIR only add what the cluster lacks.

The command can be repeated. Against "dev" it changes nothing.`,
		Example: "  " + a.Name + " move finish data"}
	f := addFlags(c)
	f.addCluster(c)

	c.RunE = func(c *cobra.Command, args []string) (err error) {
		u := new(upload)
		if u.dir, err = movedir.Open(args[0]); err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, u.dir.Close()) }()
		if u.cluster, err = f.cluster.Asker(c); err != nil {
			return err
		}
		defer u.cluster.Close()
		if u.project, err = f.readDeployedProject(c.Context(), u.cluster); err != nil {
			return err
		}

		if err := u.finish(c.Context()); err != nil {
			return fmt.Errorf("cannot finish the move: %w", err)
		}

		isFinished := u.stage != stageRehearsal
		if f.asJSON {
			return shell.WriteJSON(a.Out, map[string]bool{"finished": isFinished})
		}
		_, err = fmt.Fprintln(a.Out, choose(isFinished,
			"The alarms run in the cluster. Later uploads only add what it lacks.",
			"This is a rehearsal against dev, so held alarms stay held until `resume`."))
		return err
	}
	return c
}

func (u *upload) finish(ctx context.Context) error {
	if _, err := readHead(u.dir, u.project); err != nil {
		return err
	}
	if err := u.readStage(ctx); err != nil || u.stage == stageRehearsal {
		return err
	}
	if u.stage == stageCopying {
		return errors.New("the Worker is not deployed in the cluster; run `deploy` first")
	}
	scopes, err := u.holdScopes(ctx)
	if err != nil {
		return err
	}

	// The mark comes first: once an alarm has fired, the cluster's data is the newer one.
	if err := u.dir.Targets().Set(u.clusterID, &movedir.Target{IsFinished: true}); err != nil {
		return err
	}
	for _, scope := range scopes {
		if _, err := u.cluster.Resume(ctx, ops.ResumeRequest{Scope: scope}, nil); err != nil {
			return err
		}
	}
	return nil
}

// holdScopes returns the classes and databases that an upload may have held.
func (u *upload) holdScopes(ctx context.Context) (scopes []string, _ error) {
	classes, err := deploy.ForeseeClasses(ctx, u.cluster.Conn, u.project.outline.Worker,
		u.project.names(movedir.Class))
	if err != nil {
		return nil, err
	}

	for _, s := range u.project.stores {
		switch {
		case s.Kind == movedir.D1:
			scopes = append(scopes, binding.ClassD1+"/"+s.target)
		case s.Kind != movedir.Class:
		case classes[s.Name].IsDeployed:
			scopes = append(scopes, classes[s.Name].Name)
		default:
			return nil, fmt.Errorf("the deployed Worker lacks the class %s; run `deploy` first", s.Name)
		}
	}
	return scopes, nil
}
