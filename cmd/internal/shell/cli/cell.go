package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
)

// FormatCell returns an SQL value as a table shows it.
func FormatCell(v any) string {
	switch v := v.(type) {
	case nil:
		return "NULL"
	case float64:
		text, _ := json.Marshal(v) // %v writes an exponent from a million on
		return cmp.Or(string(text), fmt.Sprint(v))
	case []byte:
		return fmt.Sprintf("x'%x'", v)
	}
	return OnLine(fmt.Sprint(v))
}
