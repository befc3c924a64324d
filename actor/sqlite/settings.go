package sqlite

import (
	"fmt"
	"strings"
)

// AllowPragmas lets statements use the pragmas case_sensitive_like, ignore_check_constraints,
// legacy_alter_table, recursive_triggers and reverse_unordered_selects. A setting holds for all
// events, until the activation ends or AllowPragmas is called again. No rollback undoes it. Do not
// call AllowPragmas within a loop over [Rows].
func (db *DB) AllowPragmas() {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.settings == nil || len(db.settings) > 0 {
		db.close()
		db.settings = settings{}
	}
}

// ActAsConnection is for SQL that was written for one ordinary connection of SQLite. Counters such
// as last_insert_rowid and PRAGMA foreign_keys then last until the activation ends or
// ActAsConnection is called again. $2 is a name like any other, and the pragma has no effect within
// [DB.Batch]. LIKE matches blobs, and JSON from a subquery stays JSON, as in workerd's build of
// SQLite. Call it before the first statement.
func (db *DB) ActAsConnection() {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.plain = true
	db.sessions = sessions{}
}

// settings has the pragmas of AllowPragmas that were set. They live outside the engine, so that
// they do not depend on when the pool closes it.
type settings map[string]bool

var settingNames = []string{"case_sensitive_like", "ignore_check_constraints", "legacy_alter_table",
	"recursive_triggers", "reverse_unordered_selects"}

// restoreSettings gives a new connection the settings of the earlier one.
func (e *engine) restoreSettings() error {
	for name, on := range e.rules.settings {
		if err := e.internal(fmt.Sprintf("PRAGMA %s = %t", name, on)); err != nil {
			return err
		}
	}
	return nil
}

// parseSwitch reads the value of a boolean pragma. SQLite would take a misspelt one for OFF.
func parseSwitch(value string) (on, ok bool) {
	switch strings.ToLower(value) {
	case "1", "on", "true", "yes":
		return true, true
	case "0", "off", "false", "no":
		return false, true
	}
	return false, false
}
