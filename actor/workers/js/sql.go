package js

import (
	"cmp"
	"context"
	"time"

	"github.com/ringfence/ringfence/actor/internal/cpu/limit"
	"github.com/ringfence/ringfence/actor/internal/deferral"
	"github.com/ringfence/ringfence/actor/internal/sqlcursor"
	"github.com/ringfence/ringfence/actor/internal/sqlerror"
	"github.com/ringfence/ringfence/actor/internal/sqlmode"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// cursorBytes is what an open cursor counts in its isolate. It keeps its database open, or a file,
// so the garbage collector must have a reason to find those that the code has dropped.
const cursorBytes = 2 << 20

var errRowsTooLarge = engine.Throw("RangeError", "cannot read more rows of the query: they do not "+
	"fit into the isolate's memory; iterate over the cursor without keeping all rows, or use LIMIT")

// statementContext is the context of a step's event, with the step's limit of CPU time. It has only
// one pointer, so that a statement allocates nothing for it.
type statementContext struct{ step *step }

var _ limit.Context = statementContext{}

func (c statementContext) Deadline() (time.Time, bool) { return c.step.ctx.Deadline() }
func (c statementContext) Done() <-chan struct{}       { return c.step.ctx.Done() }
func (c statementContext) Err() error                  { return c.step.ctx.Err() }
func (c statementContext) Value(key any) any           { return c.step.ctx.Value(key) }
func (c statementContext) CheckCPU() error             { return c.step.in.iso.vm.Check() }
func (c statementContext) BeginLargeStatement() func() { return c.step.beginLargeStatement() }

func (s *step) sql(a engine.Args) (any, error) {
	o := s.in.object
	if o.db == nil {
		db, err := sqlite.Open(s.ctx, o.state)
		if err != nil {
			return nil, err
		}
		sqlmode.Of(db).AllowQuotedText()
		db.AllowLargeChanges()
		o.db, o.deferred = db, deferral.Enable(db)
	}
	if !s.in.usesSQL {
		s.in.usesSQL = true
		o.reconnect()
		if o.cursor != nil { // of an earlier instance
			o.cursor.Close()
		}
	}

	s.implicit.advance(a.Int(2), s.sc.inTx)
	r, err := sqlcursor.Query(statementContext{s}, o.db, &s.implicit.Implicit, a.Text(0), a.List(1))
	if err != nil {
		return nil, sqlFailure(err)
	}
	o.cursor = r.Rest
	if s.implicit.Open {
		if err := s.joinAlarm(); err != nil {
			return nil, err
		}
	}
	s.in.iso.vm.NoteGrowth(measureRows(r.First))
	return describeQuery(r), nil
}

// describeQuery returns the result of sql, as runtime/border.d.ts declares it.
func describeQuery(r sqlcursor.Result) any {
	if len(r.Columns) == 0 && r.Rest == nil {
		return r.Written
	}
	columns := make([]any, len(r.Columns))
	for i, name := range r.Columns {
		columns[i] = name
	}
	return []any{columns, listRows(r.First), r.Written, r.Rest != nil}
}

// reconnect forgets SQLite's pragmas and counters. As in workerd, they last until the instance ends
// or calls deleteAll. They must outlast an event, because a function can continue in another one.
func (o *object) reconnect() {
	sqlmode.Of(o.db).AllowPragmas()
	sqlmode.Of(o.db).ActAsConnection()
}

// implicitTransaction follows workerd's transaction through a step.
type implicitTransaction struct {
	sqlcursor.Implicit
	turn int // of the step's last statement, as runtime/sql.js counts; 0: unknown
}

// advance comes before a statement.
func (t *implicitTransaction) advance(turn int, inTx bool) {
	committed := t.turn != 0 && turn != 0 && turn != t.turn
	t.Open = t.Open && !committed || inTx
	t.turn = cmp.Or(turn, t.turn)
}

// writing marks an operation with which workerd begins its implicit transaction.
func writing(f func(*step, engine.Args) (any, error)) func(*step, engine.Args) (any, error) {
	return func(s *step, a engine.Args) (any, error) {
		s.implicit.Open = true
		if err := s.joinAlarm(); err != nil {
			return nil, err
		}
		return f(s, a)
	}
}

// takeRows returns the cursor of the last statement.
func (s *step) takeRows(engine.Args) (any, error) {
	c := s.in.object.cursor
	return &engine.Native{Value: c, Size: cursorBytes, Free: c.Close}, nil
}

// readRows returns the next rows of a cursor. After the last ones it returns none, and closes it.
func (s *step) readRows(a engine.Args) (any, error) {
	handle := a.Native(0)
	if handle == nil { // after its last row, JavaScript does not ask again
		return nil, errRowsTooLarge
	}
	b, err := handle.Value.(sqlcursor.Cursor).Next(statementContext{s})
	if err != nil {
		return nil, sqlFailure(err)
	}

	// Passing the memory limit would end the isolate, and with it the events of other objects.
	vm, size := s.in.iso.vm, measureRows(b)
	if !vm.HasRoom(size) {
		handle.Close()
		return nil, errRowsTooLarge
	}
	vm.NoteGrowth(size)

	if len(b.Rows) == 0 {
		handle.Close()
	}
	return listRows(b), nil
}

func (s *step) closeRows(a engine.Args) (any, error) {
	a.Native(0).Close()
	return nil, nil
}

// measureRows estimates the memory of a batch in JavaScript, where a character may take two bytes,
// and each row is an array and an object.
func measureRows(b sqlcursor.Batch) int { return 2*b.Size + 256*len(b.Rows) }

func listRows(b sqlcursor.Batch) []any {
	rows := make([]any, len(b.Rows))
	for i, row := range b.Rows {
		rows[i] = row
	}
	return rows
}

// keepRows comes before the storage changes the database behind SQLite's back.
func (o *object) keepRows(ctx context.Context) {
	if o.cursor != nil {
		o.cursor.SetAside(ctx)
	}
}

// sqlFailure returns err as workerd throws it.
func sqlFailure(err error) error {
	if text, ok := sqlerror.Describe(err); ok {
		return engine.Throw("Error", "%s", text)
	}
	return err
}
