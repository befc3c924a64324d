package sqlerror

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor/internal/misuse"
	"github.com/ringfence/ringfence/actor/sqlite"
)

// codeNames are SQLite's names of the codes that a statement can cause.
var codeNames = map[sqlite.Code]string{1: "ERROR", 6: "LOCKED", 7: "NOMEM", 8: "READONLY",
	9: "INTERRUPT", 11: "CORRUPT", 13: "FULL", 18: "TOOBIG", 19: "CONSTRAINT", 20: "MISMATCH",
	21: "MISUSE", 23: "AUTH", 25: "RANGE",
	275: "CONSTRAINT_CHECK", 787: "CONSTRAINT_FOREIGNKEY", 1299: "CONSTRAINT_NOTNULL",
	1555: "CONSTRAINT_PRIMARYKEY", 1811: "CONSTRAINT_TRIGGER", 2067: "CONSTRAINT_UNIQUE",
	2579: "CONSTRAINT_ROWID", 3091: "CONSTRAINT_DATATYPE"}

const textTransaction = "To execute a transaction, please use the state.storage.transaction() or " +
	"state.storage.transactionSync() APIs instead of the SQL BEGIN TRANSACTION or SAVEPOINT " +
	"statements. The JavaScript API is safer because it will automatically roll back on " +
	"exceptions, and because it interacts correctly with Durable Objects' automatic atomic write " +
	"coalescing."

// Describe returns workerd's text for err. ok is false if err is not a failure of the SQL itself.
func Describe(err error) (text string, ok bool) {
	e, ok := errors.AsType[*sqlite.Error](err)
	switch _, unbound := errors.AsType[misuse.ArgumentsError](err); {
	case unbound:
		return "Wrong number of parameter bindings for SQL query.", true
	case !ok:
		return "", false
	case errors.Is(err, misuse.ErrTransaction): // the advice is for Go
		return textTransaction, true
	case errors.Is(err, misuse.ErrNoStatement):
		return "SQL code did not contain a statement.", true
	case errors.Is(err, misuse.ErrEarlyParameters):
		return "When executing multiple SQL statements in a single call, " +
			"only the last statement can have parameters.", true
	}
	// The driver puts the text of the code in front of SQLite's message.
	text = strings.TrimPrefix(e.Message, strings.TrimPrefix(e.Code.Error(), "sqlite3: ")+": ")
	if e.Position > 0 {
		text += fmt.Sprint(" at offset ", e.Position-1)
	}
	text += ": SQLITE_" + cmp.Or(codeNames[e.Code&0xff], "ERROR")
	if name := codeNames[e.Code]; name != "" && e.Code > 0xff {
		text += " (extended: SQLITE_" + name + ")"
	}
	return text, true
}
