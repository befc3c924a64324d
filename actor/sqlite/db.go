package sqlite

import (
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// DB is the database of one object. It belongs to one activation, as [actor.State] does: open it in
// the constructor, and keep it in the object. Its methods need the context of a running event.
//
// A DB uses no memory for SQLite until its first statement.
type DB struct {
	state *actor.State
	pages actor.PageBackend
	steps []string
	ended atomic.Uint64 // counts the uses of SQLite that have ended
	used  atomic.Int64  // when the last statement began, by the clock of the pool
	open  atomic.Bool   // engine is not nil

	stepping atomic.Bool // the steps run

	mu      sync.Mutex // held while SQLite runs
	engine  *engine    // nil while it is closed
	reading *result    // the result that a loop has not read to its end
	dropped bool       // the activation is gone
	std     *sql.DB    // made by the first Std
}

// Open returns the object's database.
//
// The steps make its schema. Each one runs once in the life of the object, in order, and alone or
// with others in one transaction. An object that has had some of them runs the rest when it next
// becomes active. So never change a step that objects may have had: add another one at the end. A
// step has one statement or several.
//
// After [actor.Storage.DeleteAll] the next statement makes the database anew, with all steps.
//
// If a step fails, nothing of it is kept, and Open returns an error that names it.
func Open(ctx context.Context, s *actor.State, steps ...string) (*DB, error) {
	db := &DB{state: s, pages: actor.Pages(s), steps: steps}
	if db.pages == nil {
		return nil, errors.New("sqlite: this host keeps no databases of objects")
	}
	had, err := db.schema(ctx)
	if err != nil {
		return nil, err
	}
	if had > len(steps) {
		return nil, fmt.Errorf("sqlite: %v has had %d schema steps, and this build knows %d: "+
			"update the node", s.ID(), had, len(steps))
	}
	db.pages.OnDrop(db.drop)
	return db, db.runSteps(ctx, had)
}

// runSteps runs the steps after those that the database has had.
func (db *DB) runSteps(ctx context.Context, had int) error {
	db.stepping.Store(true)
	defer db.stepping.Store(false)
	for i := had; i < len(db.steps); i++ {
		if err := db.step(ctx, i+1, db.steps[i]); err != nil {
			return err
		}
	}
	return nil
}

// schemaAt is where the database's header has its user_version, the number of steps.
const schemaAt = 60

// schema returns how many steps the database has had. It needs no SQLite, so that an object that
// runs no SQL becomes active as quickly as any other.
func (db *DB) schema(ctx context.Context) (int, error) {
	f := pagefile.New(ctx, db.pages)
	if err := f.Begin(); err != nil || f.Size() == 0 {
		return 0, err
	}
	var b [4]byte
	_, err := f.ReadAt(b[:], schemaAt)
	return int(binary.BigEndian.Uint32(b[:])), err
}

// step runs step n. If that has written much, it gets a batch of its own: otherwise the event would
// have no room.
func (db *DB) step(ctx context.Context, n int, text string) error {
	large := false
	err := db.state.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
		err := db.run(ctx, func(e *engine) error { e.file.written = 0; return nil })
		if err != nil {
			return err
		}
		if _, err := db.Exec(ctx, text); err != nil {
			return err
		}
		return db.run(ctx, func(e *engine) error {
			large = e.file.written > actor.MaxBatchBytes/4
			return e.internal(fmt.Sprintf("PRAGMA user_version = %d", n))
		})
	})
	if err != nil {
		return fmt.Errorf("sqlite: schema step %d: %w", n, err)
	}
	if large {
		return db.state.Storage().Sync(ctx)
	}
	return nil
}

// run runs fn with SQLite, for the event of ctx.
func (db *DB) run(ctx context.Context, fn func(*engine) error) error {
	if ctx == nil {
		ctx = context.Background() // which storage refuses
	}
	// An event that is outside waits here until it has the turn. If it waited while it holds the
	// lock, the event that has the turn could wait for the lock, and neither would go on.
	ended := db.ended.Load()
	head, exists, err := db.pages.Page(ctx, pagefile.HeadKey)
	if err == nil && !exists && len(db.steps) > 0 && !db.stepping.Load() {
		err = db.runSteps(ctx, 0) // Storage.DeleteAll has removed the database
	}
	if err != nil {
		return err
	}
	if !db.open.Load() {
		pool.thin(1)
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	defer func() {
		db.ended.Add(1)
		if db.engine != nil && db.engine.running {
			db.close()
		}
	}()
	if db.dropped {
		return errDropped
	}
	db.used.Store(ticks())
	if db.engine == nil {
		e, err := openEngine(ctx, db.pages)
		if err != nil {
			return err
		}
		db.engine = e
		db.open.Store(true)
		pool.add(db)
	}
	// The head is still current unless another goroutine of the event has run a statement since.
	// With an old one, SQLite would write pages of two different states.
	if db.engine.file.head = nil; exists && db.ended.Load() == ended {
		db.engine.file.head = head
	}
	return db.engine.use(ctx, func() error { return fn(db.engine) })
}

var errDropped = errors.New("sqlite: the object's activation has ended, and its database with it")

// Result says what statements have changed.
type Result struct {
	RowsAffected int64 // by the last statement; 0 if it only reads, or changes the schema
	LastInsertID int64 // rowid of the last row that was inserted; 0 if RowsAffected is
}

// Exec runs one statement or several, separated by semicolons. The arguments are for the last one.
// Each statement takes effect as a whole or not at all; if one fails, those before it stay, unless
// Exec runs in an [actor.Storage.Transaction].
//
// Arguments are what database/sql accepts, also [sql.Named]. A time is stored as text in UTC, which
// sorts by time and which SQLite's functions read.
func (db *DB) Exec(ctx context.Context, query string, args ...any) (r Result, err error) {
	err = db.run(ctx, func(e *engine) error {
		db.finishReading()
		st, err := e.last(query)
		if err != nil {
			return err
		}
		defer e.release(st)
		if err := st.bind(args); err != nil {
			return err
		}
		before := e.conn.TotalChanges()
		if err := e.run(st); err != nil {
			return err
		}
		if e.conn.TotalChanges() != before { // else SQLite still has those of an earlier statement
			r = Result{e.conn.Changes(), e.conn.LastInsertRowID()}
		}
		return nil
	})
	return r, err
}

// drop closes the database for good, because its activation is gone.
func (db *DB) drop() {
	db.mu.Lock()
	db.dropped = true
	db.close()
	std := db.std
	db.mu.Unlock()
	if std != nil {
		_ = std.Close() // nothing is lost: statements end with their events
	}
}

// close closes SQLite. The next statement opens it again. Call it with the lock held.
func (db *DB) close() {
	if db.engine != nil {
		if r := db.reading; r != nil {
			if db.engine.running {
				r.st = nil
			}
			r.end(errDropped)
		}
		db.engine.close()
		db.engine = nil
		db.open.Store(false)
		pool.remove(db)
	}
}
