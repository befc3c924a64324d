package sqlite

import (
	"regexp"
)

// plainVacuum matches the essence of a VACUUM of the object's own database.
var plainVacuum = regexp.MustCompile(`(?i)^;*vacuum(main)?;?$`)

// vacuum runs a VACUUM. SQLite refuses one within a transaction. A draft is atomic without that, so
// there it runs after the commit.
func (e *engine) vacuum(st *statement) error {
	if e.tx.open && plainVacuum.Match(essence(e.position.statement)) {
		if e.vacuums = true; e.file.draft {
			return nil
		}
	}
	e.rules.off = true // it consists of statements that objects may not run
	defer func() { e.rules.off = false }()
	return st.Exec()
}

// vacuumIfDue comes after the commit of a draft's transaction.
func (e *engine) vacuumIfDue() error {
	if !e.vacuums {
		return nil
	}
	return e.internal("VACUUM")
}
