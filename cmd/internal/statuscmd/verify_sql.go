package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/statuscmd/sqlcheck"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// shownProblems is how many problems of one database are printed without --json.
const shownProblems = 3

// verifySQL is verify --sql.
func verifySQL(a *shell.App, c *cobra.Command, f *shell.ClientFlags, asJSON bool) error {
	if c.Flags().Changed("data") {
		return shell.Usagef(c, "--sql excludes --data: it checks a running cluster; start the "+
			"nodes, and pass --server")
	}
	driver, err := pagefile.FindDriver()
	if err != nil {
		return err
	}
	cl, err := f.Asker(c)
	if err != nil {
		return err
	}
	defer cl.Close()

	steps := a.ShowSteps("listing objects")
	r := sqlcheck.Check(c.Context(), cl, driver, func(objects, databases int) {
		steps.SetText("checked %s in %s", shell.Plural(databases, "database"),
			shell.Plural(objects, "object"))
	})
	steps.Stop()

	if slices.ContainsFunc(slices.Concat(r.Damaged, r.Unchecked), isD1) {
		ctx, cancel := context.WithTimeout(c.Context(), f.Timeout)
		defer cancel()
		deployed, _ := deploy.ListBindings(ctx, cl.Conn) // the keys alone identify the databases
		nameDatabases(r.Damaged, deployed)
		nameDatabases(r.Unchecked, deployed)
	}

	if asJSON {
		err = shell.WriteJSON(a.Out, r)
	} else {
		_, err = io.WriteString(a.Out, formatSQLReport(r, a.Name))
	}
	if err != nil {
		return err
	}
	return judgeSQLReport(r)
}

func isD1(f sqlcheck.Finding) bool { return strings.HasPrefix(f.Object, binding.ClassD1+"/") }

// nameDatabases gives D1 databases the names that they have in Wrangler files. deployed may be nil.
func nameDatabases(findings []sqlcheck.Finding, deployed *plan.Table) {
	for _, b := range deployed.ListBound(binding.D1) {
		for i, f := range findings {
			if f.Object == b.Object() && f.Name == "" {
				findings[i].Name = b.DatabaseName()
			}
		}
	}
}

func formatSQLReport(r *sqlcheck.Report, program string) string {
	var out strings.Builder
	list := func(title string, findings []sqlcheck.Finding) {
		if len(findings) == 0 {
			return
		}
		fmt.Fprintf(&out, "%s:\n", title)
		for _, f := range findings {
			writeSQLFinding(&out, f)
		}
		out.WriteString("\n")
	}
	list("damaged", r.Damaged)
	list("not checked", r.Unchecked)

	objects := shell.Plural(r.Objects, "object")
	switch {
	case r.Checked == 0 && r.OK:
		fmt.Fprintf(&out, "nothing was checked: found %s, and no SQL database\n", objects)
	case r.Checked == 0:
		out.WriteString("nothing was checked\n")
	default:
		fmt.Fprintf(&out, "checked %s (%s) in %s: %d intact, %d damaged\n",
			shell.Plural(r.Checked, "SQL database"), shell.Size(r.Bytes), objects,
			r.Checked-len(r.Damaged), len(r.Damaged))
	}
	if len(r.Damaged) > 0 {
		fmt.Fprintf(&out, repairAdvice, program)
	}
	return out.String()
}

const repairAdvice = `
To repair a database, first stop its callers, and keep a copy in a new file:
  %s export CLASS/KEY --out FILE
Then rebuild its indexes, rewind it, or rescue its rows. The manual explains
each under "Repairing a database" in cmd/docs/troubleshooting.md.
`

func writeSQLFinding(w io.Writer, f sqlcheck.Finding) {
	name := f.Object
	if len(f.Facet) > 0 {
		name += " " + f.Facet.Flags()
	}
	if f.Name != "" {
		name += " (the D1 database " + f.Name + ")"
	}
	fmt.Fprintf(w, "  %s\n", cli.OnLine(name))

	if f.Error != "" {
		fmt.Fprintf(w, "    %s\n", cli.OnLine(f.Error))
	}
	for i, problem := range f.Problems {
		if i == shownProblems {
			fmt.Fprintf(w, "    and %d more, which --json lists\n", len(f.Problems)-i)
			break
		}
		fmt.Fprintf(w, "    %s\n", cli.OnLine(problem))
	}
}

// judgeSQLReport returns an error unless all databases were checked and are intact.
func judgeSQLReport(r *sqlcheck.Report) error {
	if r.OK {
		return nil
	}

	var reasons []string
	if n := len(r.Damaged); n > 0 {
		reasons = append(reasons, "found "+shell.Plural(n, "damaged database"))
	}
	if n := len(r.Unchecked); n > 0 {
		reasons = append(reasons, fmt.Sprintf("cannot check %s; remove the cause, and run the "+
			"command again", shell.Plural(n, "object")))
	}
	if r.Incomplete != "" {
		reasons = append(reasons, "the check is incomplete: "+r.Incomplete)
	}
	return errors.New(strings.Join(reasons, "\n"))
}
