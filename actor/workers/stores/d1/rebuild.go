package d1

import (
	"strings"

	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
)

const (
	turnsKeysOff = "PRAGMA foreign_keys = OFF"
	turnsKeysOn  = "PRAGMA foreign_keys = ON"
)

// rebuilds finds the tables that a file rebuilds after it has turned foreign keys on again. Drizzle
// turns them off only for a migration's first table. Dropping each later one would cascade, and
// silently delete the rows that refer to it.
type rebuilds struct {
	unguarded map[int]bool // the numbers of their DROP statements

	wereOff, onAgain bool // the foreign keys
	afterDrop        bool
}

// noteStatement reads the file's next statement.
func (r *rebuilds) noteStatement(number int, text string) {
	switch {
	case sqlfile.BeginsWith(text, "PRAGMA foreign_keys"):
		r.onAgain = r.wereOff && sqlfile.BeginsWith(text, turnsKeysOn)
		r.wereOff = r.wereOff || sqlfile.BeginsWith(text, turnsKeysOff)
	case r.onAgain && r.afterDrop && strings.HasPrefix(text, "ALTER TABLE `__new_"):
		if r.unguarded == nil {
			r.unguarded = map[int]bool{}
		}
		r.unguarded[number-1] = true
	}
	r.afterDrop = sqlfile.BeginsWith(text, "DROP TABLE")
}
