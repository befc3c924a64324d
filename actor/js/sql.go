package js

import (
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor/internal/cpu/limit"
	"github.com/ringfence/ringfence/actor/internal/deferral"
	"github.com/ringfence/ringfence/actor/internal/sqlerror"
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
		db.AllowLargeChanges()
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

// sqlFailure returns err as workerd throws it.
func sqlFailure(err error) error {
	if errors.Is(err, sqlite.ErrTooManyRows) {
		return engine.Throw("RangeError", "the rows of the query have more than 32 MiB; use LIMIT")
	}
	if text, ok := sqlerror.Describe(err); ok {
		return engine.Throw("Error", "%s", text)
	}
	return err
}
