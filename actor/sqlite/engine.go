package sqlite

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/ext/fts5"
	"github.com/ncruces/go-sqlite3/vfs"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// Bounds of an open database.
const (
	maxMemory     = 128 << 20 // of SQLite, in bytes
	maxStatements = 32        // that stay prepared
)

// engine is SQLite with the file of one object. Only this file, vfs.go and errors.go know which
// implementation of SQLite it is.
type engine struct {
	conn      *sqlite3.Conn
	file      *file
	interrupt interrupt
	prepared  map[string]*statement // those not in use, by their text
	rules     rules
	streak    streak
	schema    uint32 // number of the schema that SQLite knows
	// running is set while SQLite runs. If it is still set after that, SQLite has panicked, and the
	// engine can only be closed.
	running bool
}

// setup is what every database begins with. The journal is in memory, because the event's batch is
// atomic.
const setup = `PRAGMA journal_mode = MEMORY; PRAGMA temp_store = MEMORY; PRAGMA cache_size = -1024;
	PRAGMA foreign_keys = ON`

func openEngine(ctx context.Context, s pagefile.Store) (_ *engine, err error) {
	e := &engine{prepared: map[string]*statement{}}
	e.file = &file{File: pagefile.New(ctx, s)}
	e.interrupt = interrupt{Context: context.Background(), engine: e}
	name, done := offer(e.file)
	defer done()
	defer func() {
		if err != nil && e.conn != nil {
			e.close()
		}
	}()
	return e, e.use(ctx, func() (err error) {
		limited := sqlite3.WithMaxMemory(context.Background(), maxMemory)
		if e.conn, err = sqlite3.OpenContext(limited, name); err != nil {
			return err
		}
		e.conn.SetInterrupt(&e.interrupt)
		if err := fts5.Register(e.conn); err != nil {
			return err
		}
		if err := e.conn.Exec(setup); err != nil {
			return err
		}
		return e.conn.SetAuthorizer(e.rules.authorize)
	})
}

// use runs fn for the event of ctx. If SQLite panics, which it does when it has no more memory, the
// engine is broken and the object goes on.
func (e *engine) use(ctx context.Context, fn func() error) (err error) {
	e.file.Context, e.interrupt.ctx = ctx, ctx
	e.file.failure, e.interrupt.ended, e.rules.denied = nil, nil, ""
	e.running = true
	defer func() {
		if p := recover(); p != nil {
			err = &Error{Code: NoMemory,
				Message: fmt.Sprintf("the statement has changed nothing: %v", p)}
		}
	}()
	err = e.explain(fn())
	if err != nil || e.file.lock > vfs.LOCK_SHARED { // a function of a query may have written
		if failed := e.endStreak(); failed != nil {
			return cmp.Or(err, e.explain(failed)) // close the engine
		}
	}
	if e.rules.unsafe {
		e.rules.unsafe = false
		if e.internal("PRAGMA foreign_keys = ON") != nil {
			return err // close the engine: the next statement must not find them off
		}
	}
	if schema := e.file.Schema(); schema != e.schema {
		e.schema = schema
		e.forgetPrepared() // their columns may have changed
	}
	e.running = false
	return err
}

// internal runs a statement that objects may not run.
func (e *engine) internal(text string) error {
	e.rules.off = true
	defer func() { e.rules.off = false }()
	return e.conn.Exec(text)
}

// close frees the memory of SQLite. Nothing can be lost: each statement has committed or not. A
// broken engine may panic once more.
func (e *engine) close() {
	defer func() { _ = recover() }()
	defer e.conn.Close()
	for _, st := range slices.Collect(e.conn.Stmts()) {
		_ = st.Close()
	}
}

// interrupt is the context with which SQLite asks whether to go on.
type interrupt struct {
	context.Context
	engine *engine
	ctx    context.Context // of the event
	asked  uint
	ended  error // why the statement must end
}

// leaseEvery is after how many questions the interrupt also looks whether the object has moved.
const leaseEvery = 64

// Err implements context.Context.
func (i *interrupt) Err() error {
	if i.ctx == nil {
		return nil
	}
	if i.ended = i.ctx.Err(); i.ended != nil {
		return i.ended
	}
	if i.asked++; i.asked%leaseEvery == 0 {
		i.engine.file.alive()
	}
	return i.engine.file.failure
}

// statement is a prepared statement.
type statement struct {
	*sqlite3.Stmt
	text    string // "": it is not worth keeping
	vacuum  bool
	selects bool
	columns []string // shared by all its results
}

// refresh has SQLite read the schema anew if that was rolled back with the storage. SQLite only
// notices when a statement was prepared for another number. A prepared statement from before the
// changes has the right number again, and would run with what SQLite remembers of the changes.
func (e *engine) refresh() error {
	if err := e.file.Begin(); err != nil {
		return e.file.keep(err)
	}
	if e.file.Schema() == e.schema {
		return nil
	}
	e.forgetPrepared()
	return e.internal("PRAGMA writable_schema = RESET")
}

func (e *engine) forgetPrepared() {
	for _, st := range e.prepared {
		_ = st.Close() // it does not run
	}
	clear(e.prepared)
}

// last runs all statements of a text but the last one, and returns that.
func (e *engine) last(text string) (*statement, error) {
	if err := e.extendStreak(e.prepared[text]); err != nil {
		return nil, err
	}
	if err := e.refresh(); err != nil {
		return nil, err
	}
	if st := e.prepared[text]; st != nil {
		delete(e.prepared, text)
		return st, nil
	}
	for rest := text; ; {
		prepared, tail, err := e.conn.Prepare(rest)
		if err != nil {
			return nil, err
		}
		if prepared == nil {
			return nil, errNoStatement
		}
		st := &statement{Stmt: prepared, vacuum: beginsWith(rest, "VACUUM"),
			selects: beginsWith(rest, "SELECT")}
		if isBlank(tail) {
			for i := range st.ColumnCount() {
				st.columns = append(st.columns, st.ColumnName(i))
			}
			if rest == text && !e.rules.unsafe {
				st.text = text
			}
			return st, nil
		}
		if err = errEarlyParameters; st.BindCount() == 0 {
			err = e.run(st)
		}
		_ = st.Close() // it has the error of run
		if err != nil {
			return nil, err
		}
		rest = tail
	}
}

var (
	errNoStatement     = &Error{Code: 1, Message: "the text has no statement"}
	errEarlyParameters = &Error{Code: 1,
		Message: "only the last statement of a text may have parameters: run them one at a time"}
)

// run runs a statement to its end.
func (e *engine) run(st *statement) error {
	if st.vacuum { // it consists of statements that objects may not run
		e.rules.off = true
		defer func() { e.rules.off = false }()
	}
	return st.Exec()
}

// release keeps a statement for later.
func (e *engine) release(st *statement) {
	if st.text == "" || e.prepared[st.text] != nil || st.Reset() != nil && e.file.failure != nil {
		_ = st.Close()
		return
	}
	if len(e.prepared) >= maxStatements {
		for text, other := range e.prepared {
			_ = other.Close()
			delete(e.prepared, text)
			break
		}
	}
	_ = st.ClearBindings() // which never fails
	e.prepared[st.text] = st
}

func beginsWith(text, word string) bool {
	text = skipBlank(text)
	return strings.EqualFold(text[:min(len(text), len(word))], word)
}

// isBlank reports whether a text has no statement.
func isBlank(text string) bool { return skipBlank(text) == "" }

// skipBlank returns the text from its first statement on.
func skipBlank(text string) string {
	for {
		text = strings.TrimLeft(text, " \t\r\n\f;")
		switch {
		case strings.HasPrefix(text, "--"):
			_, text, _ = strings.Cut(text, "\n")
		case strings.HasPrefix(text, "/*"):
			_, text, _ = strings.Cut(text[2:], "*/")
		default:
			return text
		}
	}
}
