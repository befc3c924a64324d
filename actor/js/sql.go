package js

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/internal/cpu/limit"
	"github.com/ringfence/ringfence/actor/internal/deferral"
	"github.com/ringfence/ringfence/actor/internal/misuse"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/sqlite"
)

// maxRows bounds the bytes of a query's rows, which are all read at once.
const maxRows = 32 << 20

// statementContext is the context of a step's event, with the step's limit of CPU time. It has only
// one pointer, so that a statement allocates nothing for it.
type statementContext struct{ step *step }

var _ limit.Context = statementContext{}

func (c statementContext) Deadline() (time.Time, bool) { return c.step.ctx.Deadline() }
func (c statementContext) Done() <-chan struct{}       { return c.step.ctx.Done() }
func (c statementContext) Err() error                  { return c.step.ctx.Err() }
func (c statementContext) Value(key any) any           { return c.step.ctx.Value(key) }
func (c statementContext) CheckCPU() error             { return c.step.in.iso.vm.Check() }

func (s *step) sql(a engine.Args) (any, error) {
	o := s.in.object
	if o.db == nil {
		db, err := sqlite.Open(s.ctx, o.state)
		if err != nil {
			return nil, err
		}
		db.AllowQuotedText()
		o.db, o.deferred = db, deferral.Enable(db)
	}
	if !s.in.usesSQL {
		s.in.usesSQL = true
		o.db.AllowPragmas() // forgets those of an earlier instance
	}
	t, err := o.db.Table(statementContext{s}, maxRows, a.Text(0), a.List(1)...)
	if err != nil {
		return nil, sqlFailure(err)
	}
	columns, rows := make([]any, len(t.Columns)), make([]any, len(t.Rows))
	for i, name := range t.Columns {
		columns[i] = name
	}
	for i, row := range t.Rows {
		rows[i] = row
	}
	return []any{columns, rows, t.RowsAffected}, nil
}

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

// sqlFailure returns err with the text that workerd has for it. Libraries look for the code in it.
func sqlFailure(err error) error {
	e, ok := errors.AsType[*sqlite.Error](err)
	switch _, unbound := errors.AsType[misuse.ArgumentsError](err); {
	case errors.Is(err, sqlite.ErrTooManyRows):
		return engine.Throw("RangeError", "the rows of the query have more than 32 MiB; use LIMIT")
	case unbound:
		return engine.Throw("Error", "Wrong number of parameter bindings for SQL query.")
	case !ok:
		return err
	case errors.Is(err, misuse.ErrTransaction): // the advice is for Go
		return engine.Throw("Error", textTransaction)
	case errors.Is(err, misuse.ErrNoStatement):
		return engine.Throw("Error", "SQL code did not contain a statement.")
	case errors.Is(err, misuse.ErrEarlyParameters):
		return engine.Throw("Error", "When executing multiple SQL statements in a single call, "+
			"only the last statement can have parameters.")
	}
	// The driver puts the text of the code in front of SQLite's message.
	text := strings.TrimPrefix(e.Message, strings.TrimPrefix(e.Code.Error(), "sqlite3: ")+": ")
	text += ": SQLITE_" + cmp.Or(codeNames[e.Code&0xff], "ERROR")
	if name := codeNames[e.Code]; name != "" && e.Code > 0xff {
		text += " (extended: SQLITE_" + name + ")"
	}
	return engine.Throw("Error", "%s", text)
}
