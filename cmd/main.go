package cmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd"
	"github.com/ringfence/ringfence/cmd/internal/benchcmd"
	"github.com/ringfence/ringfence/cmd/internal/deploycmd"
	"github.com/ringfence/ringfence/cmd/internal/devcmd"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/objectcmd"
	"github.com/ringfence/ringfence/cmd/internal/setupcmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/cmd/internal/statuscmd"
	"github.com/ringfence/ringfence/cmd/internal/tokencmd"
)

// Main runs the command line with the given classes. For pages, authentication or authorization,
// use [App].
func Main(classes ...actor.Class) { App{Classes: classes}.Main() }

func execute(ctx context.Context, a *shell.App, args []string) int {
	root := newRoot(a)
	root.SetArgs(cli.GuardNumbers(root, cli.JoinPreview(args)))
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	if c, _, err := root.Find(args); err == nil && c.Name() != "node" { // a node has only its log
		ctx = backupcmd.ShowBucketRetries(ctx, a)
	}
	err := root.ExecuteContext(ctx)
	if err == nil {
		return 0
	}
	fmt.Fprintf(a.Err, "ringfence: %s\n", shell.OneLine(err.Error()))
	return shell.ExitCode(err)
}

func newRoot(a *shell.App) *cobra.Command {
	root := &cobra.Command{
		Use:           a.Name,
		Short:         "Self-hosted Durable Objects: one binary, replicated with Raft",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.ArbitraryArgs,

		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			if err := checkSystem(c); err != nil {
				return err
			}
			return checkEnvironment(a, c)
		},
	}
	root.PersistentFlags().StringVar(
		&a.Level, "log-level", "warn", "minimum level to log on stderr: debug, info, warn or error",
	)
	root.SetFlagErrorFunc(explainFlagError)
	addVersionFlag(a, root)
	addGroup(root, "Develop", devcmd.NewInit(a), devcmd.NewDev(a), nodecmd.NewUp(a),
		objectcmd.NewCall(a),
		devcmd.NewGen(a), benchcmd.NewDemo(a))
	addGroup(root, "Deploy Workers", deploycmd.NewDeploy(a), deploycmd.NewRollback(a),
		deploycmd.NewDeployments(a), deploycmd.NewSecret(a), deploycmd.NewUndeploy(a))
	if shell.NewStoreCommands != nil {
		addGroup(root, "Manage the stores of Workers",
			append(shell.NewStoreCommands(a), deploycmd.NewCache(a), shell.NewMoveCommand(a))...)
	}
	addGroup(root, "Run a cluster", setupcmd.NewSetup(a), setupcmd.NewNode(a),
		setupcmd.NewPod(a), nodecmd.NewGateway(a), nodecmd.NewCert(a), statuscmd.NewLeave(a),
		statuscmd.NewRemove(a))
	addGroup(root, "Manage access", tokencmd.NewLogin(a), tokencmd.NewLogout(a),
		tokencmd.NewToken(a))
	addGroup(root, "Monitor and diagnose", statuscmd.NewStatus(a), statuscmd.NewWhere(a),
		statuscmd.NewTail(a), statuscmd.NewDoctor(a), statuscmd.NewVerify(a),
		statuscmd.NewProfile(a), benchcmd.NewBench(a), statuscmd.NewProbe(a))
	addGroup(root, "Manage objects", objectcmd.NewObjects(a), objectcmd.NewFind(a),
		objectcmd.NewInspect(a),
		objectcmd.NewStorage(a), objectcmd.NewSQL(a), objectcmd.NewDelete(a), objectcmd.NewDrop(a),
		objectcmd.NewRuns(a),
		objectcmd.NewSchedule(a))
	addGroup(root, "Back up and recover", backupcmd.NewBackup(a), backupcmd.NewRestore(a),
		backupcmd.NewRewind(a),
		backupcmd.NewResume(a), backupcmd.NewExport(a), backupcmd.NewImport(a),
		backupcmd.NewMirror(a))
	root.AddCommand(versionCommand(a))
	addCompletion(a, root)
	addHelp(a, root)
	cli.LenientFlags(root)
	return root
}

// explainFlagError turns an error of the flag parser into a usage error.
func explainFlagError(c *cobra.Command, err error) error {
	// In `stauts --json`, the flag is unknown only because the command is, so report the command.
	if args := c.Flags().Args(); c.HasSubCommands() && len(args) > 0 {
		return c.RunE(c, args)
	}
	return shell.DescribeFlagError(c, err)
}

// checkSystem refuses a command that this system cannot run, before it has any effect. Whether
// bench starts nodes depends on its flags, so it checks by itself.
func checkSystem(c *cobra.Command) error {
	switch c.Name() {
	case "node", "gateway", "up", "dev", "demo", "restore", "mirror", "setup":
		if c.Parent() == c.Root() {
			return system.CheckServer(c.Name())
		}
	}
	return nil
}
