package storecmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

func newD1Command(a *shell.App) *cobra.Command {
	return newCommandGroup("d1", "Run SQL and migrations on a D1 database, or export it",
		newD1ExecuteCommand(a), newD1ExportCommand(a), newTimeTravelCommand(a),
		newCommandGroup("migrations", "Create, list or apply the migrations of a D1 database",
			newMigrationsListCommand(a), newMigrationsApplyCommand(a), newMigrationsCreateCommand(a)))
}

// newTimeTravelCommand returns a command that only names the one to use instead.
func newTimeTravelCommand(a *shell.App) *cobra.Command {
	remedy := fmt.Sprintf("use `%[1]s rewind %[2]s/KEY --at WHEN`; `%[1]s objects %[2]s` lists the "+
		"keys, and `%[1]s backup list URL` the restore points", a.Name, binding.ClassD1)
	return &cobra.Command{Use: "time-travel",
		Long:   "Instead of Time Travel, " + strings.ReplaceAll(remedy, "; ", ";\n") + ".",
		Hidden: true, FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true},
		RunE: func(c *cobra.Command, _ []string) error {
			return shell.Usagef(c, "Time Travel is not supported; %s", remedy)
		}}
}

func newD1ExecuteCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "execute DB",
		Short: "Run SQL on a D1 database, or import a dump",
		Long: `Run SQL on a D1 database as one transaction. DB is a binding or a database_name
of the Wrangler file.

A file may have any size. If a statement fails, nothing is changed.`,
		Example: fmt.Sprintf("  %s d1 execute DB --command 'SELECT * FROM users'\n"+
			"  %s d1 execute DB --file dump.sql", a.Name, a.Name),
		Args: shell.Exactly(1),
	}
	t := addDatabaseTarget(c)
	text := c.Flags().String("command", "", "`SQL` statements, separated by semicolons")
	path := c.Flags().String("file", "", "`file` with SQL statements")
	c.RunE = func(c *cobra.Command, args []string) error {
		if (*text == "") == (*path == "") {
			return shell.Usagef(c, "give either --command or --file")
		}
		ctx, cl, db, done, err := t.dialDatabase(args[0])
		if err != nil {
			return err
		}
		defer done()
		ref := cl.Object(binding.ClassD1, db.Key)
		var ran d1.FileResult
		if *path != "" {
			file, stop := trackSQLFile(a, *path, cli.Shown(*path))
			file.MigrationsTable = db.MigrationsTable
			ran, err = d1.RunFile(ctx, ref, file)
			stop()
			if err != nil {
				return fmt.Errorf("cannot run %s: %w", cli.Shown(*path), err)
			}
		} else {
			if ran.Queries, err = d1.RunText(ctx, ref, *text); err != nil {
				return fmt.Errorf("cannot run the SQL: %w", err)
			}
			ran.Statements = len(ran.Queries)
		}
		if t.JSON {
			return shell.WriteJSON(a.Out, describeSQLResults(ran.Queries))
		}
		return printSQLResults(a.Out, ran, ref.ID())
	}
	return c
}

// trackSQLFile returns a file whose progress is shown until stop is called.
func trackSQLFile(a *shell.App, path, name string) (_ d1.File, stop func()) {
	steps := a.ShowSteps("checking " + name)
	return d1.File{
		Warn: func(text string) { steps.Say("Warning: %s: %s", name, text) },
		Open: func() (io.ReadCloser, error) { return openText(path) },
		Progress: func(done, total int) {
			if done < total {
				steps.SetText("running %s: %d %%", name, 100*done/total)
			} else {
				steps.SetText("storing the changes of %s", name)
			}
		},
	}, steps.Stop
}
