package objectcmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/admin/value"
)

// NewSQL returns the command sql.
func NewSQL(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var asJSON bool
	c := &cobra.Command{
		Use:   "sql CLASS/KEY QUERY",
		Short: "Run a read-only SQL query on an object's database",
		Long: `Run a read-only SQL query on a consistent snapshot of an object's database,
without waking the object.

SQLite runs locally, and fetches only the parts of the database that the query
needs. Each facet has a database of its own, which --facet selects.`,
		Example: fmt.Sprintf("  %s sql Notes/ada 'SELECT title FROM note LIMIT 10'\n"+
			"  %s sql Notes/ada 'SELECT name, sql FROM sqlite_schema'", a.Name, a.Name),
		Args: shell.Exactly(2),
	}
	f.AddForEach(c)
	f.AddPlace(c)
	facet := AddFacetFlag(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print a JSON array with one object per row")
	c.RunE = func(c *cobra.Command, args []string) error {
		object, err := shell.ObjectArgument(c, args)
		if err != nil {
			return err
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		var out bytes.Buffer
		err = readDatabase(c.Context(), a, cl, object, facet(), func(d *database) error {
			out.Reset()
			if _, ok, err := d.Page(c.Context(), pagefile.HeadKey); err != nil {
				return err
			} else if !ok {
				return fmt.Errorf("%s has no database", d.facet.Describe(object))
			}
			w := rowWriter{out: &out, asJSON: asJSON}
			w.table = tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
			if err := pagefile.Read(c.Context(), d, args[1], w.row); err != nil {
				return err
			}
			return w.end()
		})
		if err != nil {
			return err
		}
		_, err = a.Out.Write(out.Bytes())
		return err
	}
	return c
}

// rowWriter writes rows as a table or as JSON.
type rowWriter struct {
	out    io.Writer
	table  *tabwriter.Writer
	asJSON bool
	n      int
}

func (w *rowWriter) row(columns []string, row []any) error {
	if w.asJSON {
		return w.object(columns, row)
	}
	if w.n++; w.n == 1 && len(columns) > 0 {
		head := make([]string, len(columns))
		for i, c := range columns {
			head[i] = cli.OnLine(c)
		}
		fmt.Fprintln(w.table, strings.Join(head, "\t"))
	}
	if row == nil {
		return nil
	}
	cells := make([]string, len(row))
	for i, v := range row {
		cells[i] = cli.FormatCell(v)
	}
	_, err := fmt.Fprintln(w.table, strings.Join(cells, "\t"))
	return err
}

// object writes a row as JSON. Types that JSON lacks are written as in an export.
func (w *rowWriter) object(columns []string, row []any) error {
	if row == nil {
		return nil
	}
	before := "[\n  {"
	if w.n++; w.n > 1 {
		before = ",\n  {"
	}
	taken := map[string]bool{}
	for i, v := range row {
		column := columns[i]
		for n := 1; taken[column]; n++ { // as SQLite names the columns of a subquery
			column = fmt.Sprint(columns[i], ":", n)
		}
		taken[column] = true
		name, err := json.Marshal(column)
		if err != nil {
			return err
		}
		raw, err := actor.Marshal(v)
		if err != nil {
			return err
		}
		val, err := value.Value(raw).MarshalJSON()
		if err != nil {
			return err
		}
		fmt.Fprintf(w.out, "%s%s: %s", before, name, val)
		before = ", "
	}
	_, err := io.WriteString(w.out, "}")
	return err
}

func (w *rowWriter) end() error {
	switch {
	case !w.asJSON:
		return w.table.Flush()
	case w.n == 0:
		_, err := io.WriteString(w.out, "[]\n")
		return err
	}
	_, err := io.WriteString(w.out, "\n]\n")
	return err
}
