package sqlite

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"

	"github.com/ringfence/ringfence/actor/internal/sqlcursor"
	"github.com/ringfence/ringfence/actor/sqlite/internal/patch"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// Bounds of an open database.
const (
	maxMemory     = 128 << 20 // of SQLite, in bytes
	maxStatements = 32        // that stay prepared
	// maxPattern bounds the pattern of LIKE and GLOB, in bytes. One comparison cannot be
	// interrupted, and its time grows with the product of pattern and text.
	maxPattern = 500
)

// purpose says what an engine is for.
type purpose uint8

const (
	forObject    purpose = iota // its statements
	forSteps                    // on a draft
	forConstants                // queries that name no table
)

// setups are what databases begin with. A draft needs no journal, because it is dropped if a step
// fails. Sorts spill to files. Only the object's own class makes its schema, so views and triggers
// may use any function.
var setups = map[purpose]string{
	forObject: `PRAGMA journal_mode = DELETE; PRAGMA synchronous = OFF`,
	forSteps:  `PRAGMA journal_mode = OFF; PRAGMA cache_size = -8192`,
}

const setup = `PRAGMA temp_store = FILE; PRAGMA foreign_keys = ON; PRAGMA trusted_schema = ON; `

// engine is SQLite with the file of one object.
type engine struct {
	conn        *sqlite3.Conn
	memory      reflect.Value // the bytes of SQLite; not valid if they are not found
	purpose     purpose
	cache       int64 // bytes
	file        *file
	interrupt   interrupt
	prepared    map[string]*statement // those not in use, by their text
	satisfied   satisfiedTexts
	rules       rules
	streak      streak
	postponed   postponed
	controls    controls
	schemaKind  schemaKind
	tx          transaction
	session     *session
	implicit    *sqlcursor.Implicit // nil unless a statement of a JavaScript object begins
	counting    counting
	text        string    // of the statement that runs
	vacuums     bool      // the transaction has met a VACUUM
	inBatch     bool      // see DB.Batch
	hasModules  bool      // see loadModules
	keysOff     bool      // in the connection
	keysWereOff bool      // at any time
	plain       bool      // see sqlmode.DB.ActAsConnection
	shortTimes  bool      // the form in which times are bound
	schema      uint32    // number of the schema that SQLite knows
	parsed      schemaSum // of that schema; zero if it may have changed since
	dialect     dialect
	commonBase  []byte // of an earlier database; only giveEngine uses it

	patched      *patch.Conn              // nil unless the engine acts as workerd's
	probes       map[string]*sqlite3.Stmt // see hasRow
	avoidsRanges bool                     // see planLike
	blobs        blobScans                // likewise
	cascades     []cascade                // of the steps so far; see checkDrop
	stepIndex    int                      // of the step that runs
	stepText     string

	// running is set while SQLite runs. If it is still set after that, SQLite has panicked, and the
	// engine can only be closed.
	running bool
}

func openEngine(ctx context.Context, s pagefile.Store, p purpose) (*engine, error) {
	return openEngineWith(ctx, s, p, firstCache)
}

// openEngineWith is openEngine with the size of the cache, which only forObject uses.
func openEngineWith(ctx context.Context, s pagefile.Store, p purpose,
	cache int64) (_ *engine, err error) {
	e := &engine{purpose: p, cache: cache, prepared: map[string]*statement{},
		rules: rules{purpose: p}, session: new(session)}
	e.file = &file{File: pagefile.New(ctx, s), draft: p == forSteps}
	e.file.change, _ = s.(*change)
	e.interrupt = interrupt{Context: context.Background(), file: e.file}
	name, done := offer(e.file)
	defer done()
	defer func() {
		if err != nil && e.conn != nil {
			e.close()
		}
	}()
	return e, e.use(context.WithoutCancel(ctx), func() (err error) {
		// Beside a larger cache, there must be room for two sorts of its size while they grow.
		limited := sqlite3.WithMaxMemory(context.Background(), maxMemory+4*(cache-firstCache))
		if e.conn, err = sqlite3.OpenContext(limited, name); err != nil {
			return err
		}
		e.memory = memoryOf(e.conn)
		disableBulkPages(e.memory)
		e.conn.SetInterrupt(&e.interrupt)
		e.conn.Limit(sqlite3.LIMIT_LIKE_PATTERN_LENGTH, maxPattern)
		var schema []byte
		if e.file.change != nil {
			if schema, err = readSchema(e.file.File); err != nil {
				return err
			}
		}
		e.schema = e.file.Schema()
		e.parsed = sumSchema(schema)
		if err := cmp.Or(e.loadModulesForSchema(schema), e.sessionFunctions()); err != nil {
			return err
		}
		size := fmt.Sprintf("PRAGMA cache_size = -%d; ", cache>>10)
		if err := e.conn.Exec(size + setup + setups[p]); err != nil {
			return err
		}
		return e.conn.SetAuthorizer(e.rules.authorize)
	})
}

// use runs fn for the event of ctx. If SQLite panics, the engine is broken and the object goes on.
func (e *engine) use(ctx context.Context, fn func() error) (err error) {
	e.file.Context, e.interrupt.ctx = ctx, ctx
	e.file.failure = nil
	e.file.committed = false
	e.interrupt.byCaller, e.interrupt.isPatient = nil, false
	e.rules.denied = nil
	e.running, e.file.writes = true, false
	defer func() {
		if p := recover(); p != nil {
			err = e.explainPanic(p)
		}
		e.file.endStatement()
		// Or an idle database would keep the call's argument.
		e.file.Context, e.interrupt.ctx = nil, nil
	}()
	e.setKeysOff(e.session.keysOff)
	err = e.explain(fn())
	if err == nil && !e.file.committed {
		err = e.explain(e.file.failure) // integrity_check, for one, goes on after a failed read
	}
	// A function of a query may have written.
	if err != nil || (e.file.lock > vfs.LOCK_SHARED || e.isPostponing()) && !e.keepsPostponing() {
		if failed := e.endStreak(); failed != nil {
			return cmp.Or(err, e.explain(failed)) // close the engine
		}
	}
	if err != nil {
		e.parsed = schemaSum{} // SQLite may have dropped the schema, to parse it again later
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

// close frees the memory of SQLite. An open transaction is rolled back. A broken engine may panic
// once more.
func (e *engine) close() {
	defer func() { _ = recover() }()
	defer e.conn.Close()
	_ = e.file.keep(errDropped) // a statement that is finalized would commit what it has changed
	e.file.Context = context.Background()
	if c := e.file.change; c != nil {
		defer c.dropDraft(e.file)
		defer e.file.Close()
	}
	for _, st := range slices.Collect(e.conn.Stmts()) {
		_ = st.Close()
	}
}
