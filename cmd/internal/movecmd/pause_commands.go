package movecmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

const pauseHelp = objectsHelp + ` DIR adds the objects and names of
that download. The command can be interrupted and repeated.`

func newPause(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "pause URL [DIR]", Args: shell.Between(1, 2),
		Short: "Stop the alarms in the old home",
		Long: `Stop the alarms of the Worker at URL, and wait for those that are running. Each
keeps its time, and fires in the cluster, or in the old home after "move resume".
Requests, cron triggers, queue consumers and workflows continue.

` + pauseHelp,
		Example: "  " + a.Name + " move pause https://shop.example.workers.dev data"}
	p := &pauser{action: oldhome.Pause}
	p.attach(a, c)
	c.Flags().BoolVar(&p.onlyNew, "new", false, "skip the objects that DIR knows to be paused")
	return c
}

func newResume(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "resume URL [DIR]", Args: shell.Between(1, 2),
		Short: "Restart the alarms in the old home",
		Long: `Undo "move pause", to give up a move. Overdue alarms fire at once. Do not run it
once the Worker is live in the cluster, or alarms fire in both homes. So it needs
--force after "move finish", and without the move's DIR, which records that.

` + pauseHelp,
		Example: "  " + a.Name + " move resume https://shop.example.workers.dev data"}
	p := &pauser{action: oldhome.Resume}
	p.attach(a, c)
	c.Flags().BoolVar(&p.force, "force", false, `resume without DIR, or after "move finish"`)
	return c
}

// attach makes a command run p.
func (p *pauser) attach(a *shell.App, c *cobra.Command) {
	f := addFlags(c)
	f.addOldHome(c)

	c.RunE = func(c *cobra.Command, args []string) (err error) {
		d := &download{concurrency: f.concurrency}
		if d.project, err = f.readProject(); err != nil {
			return err
		}
		if d.route, err = f.openRoute(a, c, args[0]); err != nil {
			return err
		}

		if p.action == oldhome.Resume && !p.force {
			if err := checkUnfinished(args[1:]); err != nil {
				return fmt.Errorf("cannot resume: %w", err)
			}
		}

		path := args[len(args)-1]
		if len(args) == 1 {
			if path, err = os.MkdirTemp("", ".ringfence-*"); err != nil {
				return errors.Join(err, errors.New("set TMPDIR to a directory with room"))
			}
			defer os.RemoveAll(path)
		}
		if d.dir, err = movedir.Create(path); err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, d.dir.Close()) }()

		d.report = newReport(a, choose(p.action == oldhome.Pause, "pausing", "resuming"))
		p.finder = newFinder(d)
		err = p.run(c.Context())
		d.stop()
		if err != nil {
			return fmt.Errorf("cannot %s all objects: %w; to continue, run the command again",
				p.action, err)
		}
		return p.printResult(f.asJSON)
	}
}

// checkUnfinished fails if a cluster has taken over the alarms of a download. The old home still
// has them, so it would repeat all that the cluster has done since.
// Only the move's directory knows that, so a missing or mistyped one fails too.
func checkUnfinished(paths []string) (err error) {
	if len(paths) == 0 || !movedir.Exists(paths[0]) {
		return errors.New("only the directory of the move tells whether it has finished, and alarms " +
			"would fire in both homes; give it after the URL, or pass --force if no cluster runs " +
			"the Worker")
	}
	dir, err := movedir.Open(paths[0])
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, dir.Close()) }()

	for target, err := range dir.Targets().All() {
		if err != nil {
			return err
		}
		if target.Value.IsFinished {
			return errors.New("`move finish` has started the alarms in a cluster, so they would " +
				"fire in both homes; if that cluster no longer runs the Worker, pass --force")
		}
	}
	return nil
}

func (p *pauser) printResult(asJSON bool) error {
	objects := shell.Plural(p.kinds[movedir.Class], "object")
	text := fmt.Sprintf("Resumed the alarms of %s.\n", objects)
	if p.action == oldhome.Pause {
		text = fmt.Sprintf("Paused the alarms of %s; `%s move resume` restarts them. This stops no "+
			"visitors, cron triggers, queue consumers or workflows.\n", objects, p.app.Name)
	}
	return p.printTotals(asJSON, text, map[string]any{},
		"failed; fix the errors above, and run the command again")
}
