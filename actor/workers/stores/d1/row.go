package d1

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
)

// Row is a JSON object that keeps the order of its columns.
type Row struct {
	columns []string
	cells   []any
}

// MarshalJSON implements json.Marshaler.
func (r Row) MarshalJSON() ([]byte, error) {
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

// ListRows returns the rows in the form that Wrangler prints. It is never nil.
func (r Result) ListRows() []Row {
	rows := make([]Row, len(r.Rows))
	for i, cells := range r.Rows {
		rows[i] = Row{r.Columns, cells}
	}
	return rows
}
