package sqlite

import (
	"fmt"
	"strings"
)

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
