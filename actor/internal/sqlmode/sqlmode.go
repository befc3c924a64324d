package sqlmode

import (
	"context"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// DB has the hidden methods of a *sqlite.DB.
type DB interface {
	// AllowQuotedText makes a name in double quotes a string if no column has that name, as
	// SQLite's default build does. It is for SQL that was written for such a build: a misspelt
	// column is then no error. Call it before the first statement.
	AllowQuotedText()

	// AllowPragmas lets statements use the pragmas case_sensitive_like, ignore_check_constraints,
	// legacy_alter_table, recursive_triggers and reverse_unordered_selects. A setting holds for all
	// events, until the activation ends or AllowPragmas is called again. No rollback undoes it. Do
	// not call AllowPragmas within a loop over Rows.
	AllowPragmas()

	// ActAsConnection is for SQL that was written for one ordinary connection of SQLite. Counters
	// such as last_insert_rowid and PRAGMA foreign_keys then last until the activation ends or
	// ActAsConnection is called again. $2 is a name like any other, and the pragma has no effect
	// within DB.Batch. LIKE matches blobs, and JSON from a subquery stays JSON, as in workerd's
	// build of SQLite. Call it before the first statement.
	ActAsConnection()

	// Checkpoint moves staged pages to their final place, and frees those that they replace. If
	// there are such pages, it calls actor.Storage.Sync. Without it, that work follows the next
	// Open. Nothing stages pages any more, but stored databases may still have some.
	Checkpoint(ctx context.Context) error
}

// Script has the hidden methods of a *sqlite.Script.
type Script interface {
	// AllowMissingParents lets Script.Commit accept rows whose parent table does not exist. It is
	// for a database that is imported table by table: the script that brings the parent checks
	// them.
	AllowMissingParents()

	// AllowOrphansInNewTables lets Script.Commit accept any rows in the tables that the script
	// creates. It is for a dump: SQLite can leave rows without their parent, and refusing them
	// would make the backup of such a database unreadable.
	AllowOrphansInNewTables()
}

// Of returns the DB of a *sqlite.DB, or the Script of a *sqlite.Script.
func Of[T any](holder private.Holder[T]) T { return private.Get(holder) }
