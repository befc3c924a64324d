package d1

import "github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"

const defersKeys = "PRAGMA defer_foreign_keys = ON"

// cascades finds the DELETE and UPDATE statements that a file runs with foreign keys off.
// Cloudflare ignores that pragma, so files that were written for it rely on their cascades. Other
// files rely on the pragma. So a file first runs as it is written. Only if that leaves rows without
// their parent does it run again, with foreign keys on for these statements.
type cascades struct {
	enabled bool
	keysOff bool
	tables  map[int]string // of the statements, by their number
	// rebuilt has the number of the last statement that drops a table, or fills it from a query.
	// The rows that were deleted before come back then, and a cascade would lose their children.
	rebuilt map[string]int
}

// noteStatement reads the file's next statement.
func (c *cascades) noteStatement(number int, text string, t sqlfile.Target) {
	switch {
	case sqlfile.BeginsWith(text, "PRAGMA foreign_keys =|("):
		c.keysOff = sqlfile.BeginsWith(text, "PRAGMA foreign_keys =|( OFF|0|FALSE|NO|'OFF'")
	case c.keysOff && (t.Verb == "DELETE" || t.Verb == "UPDATE"):
		if c.tables == nil {
			c.tables, c.rebuilt = map[int]string{}, map[string]int{}
		}
		c.tables[number] = t.Table
	case c.tables == nil:
	case t.Verb == "DROP TABLE",
		(t.Verb == "INSERT" || t.Verb == "REPLACE") && sqlfile.HasQuery(text[t.Rest:]):
		c.rebuilt[t.Table] = number
	}
}

// enable reports whether another run would differ from the last.
func (c *cascades) enable() bool {
	if c.enabled {
		return false
	}
	for number, table := range c.tables {
		c.enabled = c.enabled || c.rebuilt[table] < number
	}
	return c.enabled
}

// applyTo reports whether a statement runs with foreign keys on, although the file has them off.
func (c *cascades) applyTo(number int) bool {
	table, ok := c.tables[number]
	return ok && c.enabled && c.rebuilt[table] < number
}
