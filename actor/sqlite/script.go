package sqlite

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/internal/private"
	"github.com/ringfence/ringfence/actor/internal/sqlmode"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// Script is a transaction of any size, such as the import of a dump. It runs on a temporary copy of
// the pages that it changes, and may span events. Other statements see nothing of it before Commit.
// If one of them writes, the script fails with [ErrScriptConflict].
//
// Any error ends the script, and so does the end of the activation.
type Script struct {
	scriptModeSlot
	db *DB
	// Guarded by db.mu.
	draft  *draft
	engine *engine // nil: the script has ended
	base   []byte  // the head of the database when the script began

	partial  bool // see sqlmode.Script.AllowMissingParents
	restores bool // see sqlmode.Script.AllowOrphansInNewTables
}

// ErrScriptConflict says that the database was changed while a [Script] ran.
var ErrScriptConflict = errors.New("sqlite: the database was changed while a script ran")

var errScriptEnded = errors.New("sqlite: the script has ended")

// BeginScript begins a [Script], and discards an earlier one. It is not a schema step, and is only
// for databases that were opened without steps.
func (db *DB) BeginScript(ctx context.Context) (*Script, error) {
	if len(db.steps) > 0 {
		return nil, errors.New("sqlite: cannot run a script on a database with schema steps; " +
			"add a step instead")
	}
	head, err := db.readHead(ctx)
	if err != nil {
		return nil, err
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.dropped {
		return nil, errDropped
	}
	db.closeScript()
	d := newDraft(db.host)
	e, err := openEngine(ctx, d, forSteps)
	if err != nil {
		return nil, err
	}
	db.script = &Script{db: db, draft: d, engine: e, base: bytes.Clone(head)}
	db.script.scriptModeSlot = private.Fill[sqlmode.Script]((*scriptMode)(db.script))
	e.rules.purpose = forObject // unlike a step, a statement must not end the transaction
	if db.settings != nil {
		e.rules.settings = settings{}
	}
	if db.quotedText {
		e.allowQuotedText()
	}
	if db.plain {
		err = e.actAsWorkerd()
	}
	if err == nil {
		err = e.use(ctx, e.beginTransaction)
	}
	if err != nil {
		db.closeScript()
		return nil, err
	}
	return db.script, nil
}

// closeScript frees the open script, if there is one. Call it with the lock held.
func (db *DB) closeScript() {
	if s := db.script; s != nil {
		s.engine.close()
		_ = s.draft.spill.Close() // nothing reads it again
		s.engine, s.draft, db.script = nil, nil, nil
		db.resumeFold()
	}
}

// Discard ends the script without effect. After Commit it does nothing.
func (s *Script) Discard() {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	if s.engine != nil {
		s.db.closeScript()
	}
}

// run runs fn under the lock, and ends the script if it fails.
//
// The draft reads unchanged pages from the database. After a write there, it would mix the pages of
// two states, and its commit would corrupt the database. So each use compares the heads.
func (s *Script) run(ctx context.Context, fn func(*engine) error) error {
	ended := s.db.ended.Load()
	head, err := s.db.readHead(ctx)
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	if err == nil && s.db.ended.Load() != ended {
		head, _, err = s.db.host.Page(ctx, pagefile.HeadKey)
	}
	switch {
	case err != nil:
	case s.engine == nil:
		err = errScriptEnded
	case !bytes.Equal(head, s.base):
		err = ErrScriptConflict
	default:
		err = fn(s.engine)
	}
	if err != nil && s.engine != nil {
		s.db.closeScript()
	}
	return err
}

// Table runs statements as [DB.Table] does. The pragmas foreign_keys and defer_foreign_keys hold
// until the script ends. A VACUUM runs at its commit.
func (s *Script) Table(ctx context.Context, maxBytes int, query string) (Table, error) {
	var t Table
	err := s.run(ctx, func(e *engine) error {
		return e.use(ctx, func() error {
			st, err := e.last(query)
			if err != nil {
				return err
			}
			if err := e.bind(st, nil); err != nil {
				return err
			}
			r := &result{st: st, columns: st.columns, most: max(maxBytes, 0)}
			e.begin(st)
			if err := r.write(e); err != nil {
				return err
			}
			r.changed = e.finish(st, true)
			t = r.table()
			return st.Close()
		})
	})
	return t, err
}

// Commit makes the script a part of the event's batch, and ends it. It fails with
// [ConstraintForeignKey] if the script has left rows that refer to nothing, even with foreign keys
// off. No deadline ends it, and the class's storage limit does not apply.
func (s *Script) Commit(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	db := s.db
	return s.run(ctx, func(e *engine) error {
		defer db.closeScript()
		defer db.host.Untimed(ctx)()
		if err := s.checkForeignKeys(ctx); err != nil {
			return err
		}
		err := e.use(ctx, func() error {
			if err := e.internal("COMMIT"); err != nil {
				return err
			}
			return e.vacuumIfDue()
		})
		if err != nil || s.draft.head == nil { // without a head, it has only read
			return err
		}
		if db.reading != nil {
			db.reading.err = pagefile.ErrChanged
		}
		db.close()
		defer db.ended.Add(1)
		return db.commit(ctx, s.draft)
	})
}

// checkForeignKeys refuses rows that the script has left without their parent. SQLite's own check
// misses those written with foreign keys off, and does not name the row.
func (s *Script) checkForeignKeys(ctx context.Context) error {
	// Status fails only for unknown counters.
	deferred, _, _ := s.engine.conn.Status(sqlite3.DBSTATUS_DEFERRED_FKS, false)
	if deferred == 0 && !s.engine.keysWereOff {
		return nil
	}
	after, err := s.engine.countOrphans(ctx, s.partial)
	if err != nil || !slices.ContainsFunc(after, func(o orphanCount) bool { return o.count > 0 }) {
		return err
	}

	stored, err := openEngine(ctx, s.db.host, forObject)
	if err != nil {
		return err
	}
	defer stored.close()
	before, err := stored.countOrphans(ctx, s.partial)
	if err != nil {
		return err
	}

	added, example := int64(0), ""
	existed := map[string]bool{}
	for _, o := range before {
		added -= o.count
		existed[o.table] = true
	}
	for _, o := range after {
		if o.count > 0 && (existed[o.table] || !s.restores) {
			added += o.count
			example = o.example
		}
	}
	if added <= 0 {
		return nil
	}
	return &Error{Code: ConstraintForeignKey,
		Message: "FOREIGN KEY constraint failed (" + example + ")"}
}

// orphanCount counts the rows of a table whose foreign keys refer to nothing, and describes one.
type orphanCount struct {
	table, example string
	count          int64
}

// countOrphans returns an entry for each table. It counts nothing in tables whose keys are beyond
// checking, because they name no unique columns. If partial is set, it also skips keys whose parent
// table does not exist.
func (e *engine) countOrphans(ctx context.Context, partial bool) (all []orphanCount, err error) {
	err = e.use(ctx, func() error {
		tables, _, err := e.conn.Prepare(`SELECT name FROM sqlite_schema WHERE type = 'table'`)
		if err != nil {
			return err
		}
		defer tables.Close()
		check, _, err := e.conn.Prepare(`SELECT count(*), format('%s of %s has no parent in %s',
			coalesce('row ' || rowid, 'a row'), ?1, parent) FROM pragma_foreign_key_check(?1)
			WHERE NOT ?2 OR parent COLLATE NOCASE IN (SELECT name FROM sqlite_schema)`)
		if err != nil {
			return err
		}
		defer check.Close()
		for tables.Step() {
			err := cmp.Or(check.BindText(1, tables.ColumnText(0)), check.BindBool(2, partial))
			if err != nil {
				return err
			}
			o := orphanCount{table: tables.ColumnText(0)}
			if check.Step() {
				o.count, o.example = check.ColumnInt64(0), check.ColumnText(1)
			}
			all = append(all, o)
			if err := cmp.Or(check.Err(), check.Reset()); err != nil &&
				!errors.Is(err, sqlite3.ERROR) {
				return err
			}
		}
		return tables.Err()
	})
	return all, err
}
