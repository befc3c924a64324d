package sqlite

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/internal/misuse"
)

// rules is what objects may not do with SQL: what storage does better, and what would be gone, or
// still there, when another event runs.
type rules struct {
	purpose       purpose
	off           bool
	inTransaction bool     // a step has run BEGIN, or engine.tx is open
	mayDefer      bool     // see package deferral
	settings      settings // nil: their pragmas are refused
	denied        error    // what was refused last, and what to do instead
	hasDeferred   bool     // defer_foreign_keys was set, which even a statement that fails does
	notesReads    bool     // in traits.reads
	traits
}

// traits is what the statement that is being prepared does.
type traits struct {
	usesSetting, readsRowID, triggerCounts bool
	callsLike, callsGlob                   bool
	deletes, dropsTable                    bool
	setsDeferral, defersKeys               bool   // PRAGMA defer_foreign_keys has a value; it is ON
	keysValue                              string // of PRAGMA foreign_keys
	table                                  string // that is created or dropped
	reads                                  []column
}

// pragmas that objects may use. They read, but for foreign_keys and optimize.
var pragmas = func() map[string]bool {
	all := map[string]bool{}
	for _, name := range strings.Fields(`data_version encoding page_size page_count freelist_count
		foreign_keys foreign_key_check foreign_key_list index_info index_list index_xinfo
		integrity_check quick_check optimize table_list table_info table_xinfo`) {
		all[name] = true
	}
	return all
}()

func (r *rules) authorize(action sqlite3.AuthorizerActionCode, name, value, schema,
	trigger string) sqlite3.AuthorizerReturnCode {
	// VACUUM attaches a file without a name. VACUUM INTO would write one of the node's machine.
	if r.off && (action != sqlite3.AUTH_ATTACH || name == "") {
		return sqlite3.AUTH_OK
	}
	deny := ""
	switch action {
	case sqlite3.AUTH_TRANSACTION, sqlite3.AUTH_SAVEPOINT:
		// Files of migrations often have BEGIN and COMMIT. A draft has no journal for a rollback.
		if r.purpose == forSteps && (action == sqlite3.AUTH_SAVEPOINT || name == "ROLLBACK") {
			deny = "a step cannot use ROLLBACK or SAVEPOINT: if it fails, nothing of it is kept"
		} else if r.purpose != forSteps && r.purpose != forConstants {
			r.denied = misuse.ErrTransaction
			return sqlite3.AUTH_DENY
		}
	case sqlite3.AUTH_ATTACH, sqlite3.AUTH_DETACH:
		deny = "ATTACH and VACUUM INTO are not allowed in objects: " +
			"each has one database, and no files"
	case sqlite3.AUTH_CREATE_TEMP_TABLE, sqlite3.AUTH_CREATE_TEMP_VIEW,
		sqlite3.AUTH_CREATE_TEMP_INDEX, sqlite3.AUTH_CREATE_TEMP_TRIGGER:
		deny = noTemp
	case sqlite3.AUTH_INSERT: // whatever is created is inserted into its schema's table
		if schema == "temp" {
			deny = noTemp
		}
	case sqlite3.AUTH_DELETE: // DROP deletes from the schema's table
		r.deletes = true
	case sqlite3.AUTH_DROP_TABLE:
		r.dropsTable, r.table = true, cmp.Or(r.table, name)
	case sqlite3.AUTH_CREATE_TABLE:
		r.table = cmp.Or(r.table, name) // sqlite_sequence may follow
	case sqlite3.AUTH_PRAGMA:
		name = strings.ToLower(name)
		deny = r.pragma(name, value)
		if deny == "" && r.mayDefer && name == "foreign_keys" && value != "" {
			return sqlite3.AUTH_IGNORE // keySettings decides
		}
	case sqlite3.AUTH_READ:
		if r.notesReads {
			r.reads = append(r.reads, column{name, value})
		}
	case sqlite3.AUTH_FUNCTION:
		r.noteFunction(strings.ToLower(value), trigger != "")
	}
	if r.purpose == forConstants && action != sqlite3.AUTH_SELECT &&
		action != sqlite3.AUTH_FUNCTION {
		deny = "it needs the database"
	}
	if deny == "" {
		return sqlite3.AUTH_OK
	}
	r.denied = errors.New(deny)
	return sqlite3.AUTH_DENY
}

func (t *traits) noteFunction(name string, inTrigger bool) {
	t.readsRowID = t.readsRowID || name == "last_insert_rowid"
	t.triggerCounts = t.triggerCounts || inTrigger && name == "changes"
	t.callsLike = t.callsLike || name == "like"
	t.callsGlob = t.callsGlob || name == "glob"
}

const noTemp = "temporary tables, views, indexes and triggers would be lost with the object's " +
	"memory: use WITH, or a table"

// pragma returns why a pragma is refused, or "". One that would have no effect is refused too.
func (r *rules) pragma(name, value string) string {
	on, isSwitch := parseSwitch(value)
	defers := name == "defer_foreign_keys"
	switch {
	case defers && r.inTransaction && r.purpose == forSteps:
	case defers && !r.inTransaction && !r.mayDefer:
		return "PRAGMA defer_foreign_keys has an effect only between BEGIN and COMMIT, in a " +
			"schema step, or in DB.Batch"
	case defers || r.settings != nil && slices.Contains(settingNames, name):
		if value != "" && !isSwitch {
			return "not authorized: PRAGMA " + name + " takes ON or OFF"
		}
		r.usesSetting, r.setsDeferral, r.defersKeys = true, defers && isSwitch, defers && on
		r.hasDeferred = r.hasDeferred || r.defersKeys
		if isSwitch && !defers {
			r.settings[name] = on
		}
	case name == "foreign_keys" && value != "" && r.inTransaction && r.purpose == forSteps:
		return "PRAGMA foreign_keys has no effect after BEGIN: put it first"
	case name == "foreign_keys" && value != "" && !isSwitch && r.mayDefer:
		return "not authorized: PRAGMA foreign_keys takes ON or OFF"
	case name == "foreign_keys":
		r.usesSetting, r.keysValue = true, value
	case !pragmas[name] || (name == "page_size" || name == "encoding") && value != "":
		return "PRAGMA " + name + " is not allowed in objects"
	}
	return ""
}
