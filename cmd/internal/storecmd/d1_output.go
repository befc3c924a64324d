package storecmd

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"strings"
	"text/tabwriter"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stores/d1"
	"github.com/ringfence/ringfence/cmd/internal/cli"
)

// sqlResult is a result in the JSON of Wrangler.
type sqlResult struct {
	Results []sqlRow `json:"results"`
	Success bool     `json:"success"`
	Meta    struct {
		Duration  float64 `json:"duration"`
		Changes   int64   `json:"changes,omitempty"`
		LastRowID int64   `json:"last_row_id,omitempty"`
	} `json:"meta"`
}

// sqlRow is a JSON object that keeps the order of its columns.
type sqlRow struct {
	columns []string
	cells   []any
}

// MarshalJSON implements json.Marshaler.
func (r sqlRow) MarshalJSON() ([]byte, error) {
	fields := make([]string, len(r.cells))
	for i, cell := range r.cells {
		switch v := cell.(type) {
		case []byte: // a list of numbers, as in a Worker
			cell = json.RawMessage(strings.ReplaceAll(fmt.Sprint(v), " ", ","))
		case float64:
			if math.IsInf(v, 0) {
				cell = nil
			}
		}
		field, err := json.Marshal(map[string]any{r.columns[i]: cell})
		if err != nil {
			return nil, err
		}
		fields[i] = string(field[1 : len(field)-1])
	}
	return []byte("{" + strings.Join(fields, ",") + "}"), nil
}

func describeSQLResults(results []d1.Result) []sqlResult {
	if len(results) == 0 { // scripts read the success of the first
		results = []d1.Result{{}}
	}
	all := make([]sqlResult, len(results))
	for i, r := range results {
		out := &all[i]
		out.Success, out.Results = true, make([]sqlRow, len(r.Rows))
		out.Meta.Duration, out.Meta.Changes, out.Meta.LastRowID = r.Millis, r.Changes, r.LastRowID
		for n, cells := range r.Rows {
			out.Results[n] = sqlRow{r.Columns, cells}
		}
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
