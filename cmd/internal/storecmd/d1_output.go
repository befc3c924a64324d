package storecmd

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

// sqlResult is a result in the JSON of Wrangler.
type sqlResult struct {
	Results []d1.Row `json:"results"`
	Success bool     `json:"success"`
	Meta    struct {
		Duration  float64 `json:"duration"`
		Changes   int64   `json:"changes,omitempty"`
		LastRowID int64   `json:"last_row_id,omitempty"`
	} `json:"meta"`
}

func describeSQLResults(results []d1.Result) []sqlResult {
	if len(results) == 0 { // scripts read the success of the first
		results = []d1.Result{{}}
	}
	all := make([]sqlResult, len(results))
	for i, r := range results {
		out := &all[i]
		out.Success, out.Results = true, r.ListRows()
		out.Meta.Duration, out.Meta.Changes, out.Meta.LastRowID = r.Millis, r.Changes, r.LastRowID
	}
	return all
}

func printSQLResults(out io.Writer, ran d1.FileResult, db actor.ID) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, r := range ran.Queries {
		if len(r.Columns) > 0 {
			printSQLRow(table, r.Columns)
			for _, row := range r.Rows {
				printSQLRow(table, row)
			}
			fmt.Fprintln(table)
		}
	}
	noun := "statements"
	if ran.Statements == 1 {
		noun = "statement"
	}
	fmt.Fprintf(table, "Ran %d %s on %s.\n", ran.Statements, noun, cli.OnLine(db.String()))
	return table.Flush()
}

func printSQLRow[T any](table io.Writer, row []T) {
	cells := make([]string, len(row))
	for i, v := range row {
		cells[i] = cli.FormatCell(v)
	}
	fmt.Fprintln(table, strings.Join(cells, "\t"))
}
