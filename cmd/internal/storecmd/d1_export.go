package storecmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/exportfile"
	"github.com/ringfence/ringfence/cmd/internal/objectcmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

func newD1ExportCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "export DB --output FILE",
		Short: "Write a D1 database as SQL",
		Long: `Write a D1 database as SQL that "d1 execute --file" and sqlite3 read. DB is a
binding or a database_name of the Wrangler file.

The file has one consistent state, and Workers keep writing meanwhile. The
command needs room for a copy of the database beside FILE. Only a complete
export replaces FILE, so an interrupted one can be repeated.`,
		Example: fmt.Sprintf("  %s d1 export DB --output shop.sql\n"+
			"  %s d1 export DB --table users --table orders --no-schema --output -", a.Name, a.Name),
	}
	t, x := addDatabaseTarget(c), &d1Export{a: a}
	c.Flags().StringVar(&x.output, "output", "",
		"the `file` to write; compressed if the name ends in .gz, and - is standard output")
	c.Flags().StringArrayVar(&x.options.Tables, "table", nil,
		"only the table or view with this `name`, and its indexes and triggers; may be repeated")
	c.Flags().BoolVar(&x.options.NoData, "no-data", false, "write only the schema")
	c.Flags().BoolVar(&x.options.NoSchema, "no-schema", false, "write only the rows")
	c.Flags().BoolVar(&t.yes, "skip-confirmation", false, "for Wrangler scripts: means --yes")
	c.Args = func(c *cobra.Command, args []string) error {
		if len(x.options.Tables) > 0 && len(args) > 1 { // Wrangler also takes --table a b
			return nil
		}
		return shell.Exactly(1)(c, args)
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		x.options.Tables = append(x.options.Tables, args[1:]...)
		switch {
		case x.output == "":
			return shell.Usagef(c, "give --output FILE, or --output - for standard output")
		case x.options.NoData && x.options.NoSchema:
			return shell.Usagef(c, "--no-data excludes --no-schema")
		case x.output == "-" && t.JSON:
			return shell.Usagef(c, "--json excludes --output -")
		}
		ctx, cl, db, done, err := t.dialDatabase(args[0])
		if err != nil {
			return err
		}
		defer done()
		x.cluster, x.object = t.newAsker(cl), binding.ClassD1+"/"+db.Key
		if err := x.writeOutput(ctx); err != nil {
			return fmt.Errorf("cannot export %s: %w", cli.Shown(x.object), err)
		}
		return x.printSummary(t.JSON)
	}
	return c
}

// d1Export is one run of `d1 export`.
type d1Export struct {
	a              *shell.App
	cluster        *shell.Asker
	object, output string
	options        d1.ExportOptions
	tables         int
	rows           int64
}

func (x *d1Export) writeOutput(ctx context.Context) error {
	if x.output == "-" && shell.IsTerminal(os.Stdout) {
		return x.writeSQL(ctx, x.a.Out, "") // names may have control characters
	} else if x.output == "-" {
		return x.writeSQL(ctx, cli.Unfiltered(x.a.Out), "")
	}
	file, err := exportfile.Create(x.output)
	if err != nil {
		return err
	}
	defer file.Discard()
	if err = x.writeSQL(ctx, file, file.Dir()); err == nil {
		_, err = file.Keep("")
	}
	if err != nil {
		return fmt.Errorf("%w; %s was not written", err, cli.Shown(x.output))
	}
	return nil
}

// writeSQL first copies the database into dir, or else the system's temporary directory. So a slow
// reader of the SQL cannot make the node's view of the database expire.
func (x *d1Export) writeSQL(ctx context.Context, out io.Writer, dir string) (err error) {
	if dir == "" {
		dir = os.TempDir()
	}
	// With this name, a later export removes the copy that a killed one has left.
	path := filepath.Join(dir, "."+filepath.Base(x.output)+".export-"+rand.Text())
	defer os.Remove(path)
	err = objectcmd.ExportDatabase(ctx, x.a, x.cluster, x.object, nil, path, false)
	if err != nil && !errors.Is(err, objectcmd.ErrNoDatabase) {
		return cmp.Or(context.Cause(ctx), err)
	}
	if x.output != "-" || !shell.IsTerminal(os.Stdout) { // progress would be mixed with the SQL
		steps := x.a.ShowSteps("writing SQL")
		defer steps.Stop()
		x.options.Progress = func(table string, rows int64) {
			steps.SetText("wrote %d rows, now of %s", rows, cli.Shown(table))
		}
	}
	x.tables, x.rows, err = d1.Export(ctx, path, out, x.options)
	return err
}

func (x *d1Export) printSummary(asJSON bool) error {
	switch {
	case asJSON:
		return shell.WriteJSON(x.a.Out, map[string]any{"object": x.object, "output": x.output,
			"tables": x.tables, "rows": x.rows})
	case x.output != "-":
		// On standard error, because the file may be /dev/stdout.
		fmt.Fprintf(x.a.Err, "Exported %s and %s of %s to %s.\n", shell.Plural(x.tables, "table"),
			shell.Plural(int(x.rows), "row"), cli.OnLine(x.object), cli.OnLine(x.output))
	}
	return nil
}
