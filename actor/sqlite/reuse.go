package sqlite

import (
	"bytes"
	"context"
	"crypto/sha256"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/sqlite/internal/patch"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// Opening SQLite costs more than most events, so a full pool passes an engine from an idle database
// to the next one. That database must not be able to tell the engine from a new one, or it would
// see another object's data. So an engine moves only if all its state is known, and is closed
// otherwise.

// maxReused bounds the memory of an engine that moves, in bytes. It never shrinks, so a large one
// would take the room of several small databases for good.
const maxReused = firstCache + 512<<10

// dialect is what an engine is set up with, and cannot change afterwards.
type dialect struct{ quotedText, plain, mayDefer, hasSettings bool }

func (db *DB) dialect() dialect {
	return dialect{db.quotedText, db.plain, db.deferred != nil, db.settings != nil}
}

// mayPassTo reports whether the engine of the idle database db may serve next, and ends its streak
// if so. Call it with both locks held.
func (db *DB) mayPassTo(next *DB) bool {
	e := db.engine
	if e.dialect != next.dialect() || len(db.settings)+len(next.settings) > 0 ||
		e.cache != firstCache || next.cache > firstCache || e.size() > maxReused {
		return false
	}
	// FTS5 counts its cursors for each connection, and a query can read that number. An engine also
	// has the modules if readSchema could not vouch for its file.
	if e.hasModules || e.avoidsRanges || e.rules.hasDeferred || db.reading != nil {
		return false
	}

	if e.use(context.Background(), e.endStreak) != nil {
		return false
	}
	const firstAttached = 2
	return e.conn.GetAutocommit() && e.conn.TxnState("") == sqlite3.TXN_NONE &&
		e.conn.Filename("temp") == nil && e.conn.DBName(firstAttached) == ""
}

// moveTo makes an engine that has passed mayPassTo serve db. After false it can only be closed.
func (e *engine) moveTo(ctx context.Context, db *DB) bool {
	c := &change{db: db}
	f := pagefile.New(ctx, c)
	head, _, err := c.Page(ctx, pagefile.HeadKey)
	if err != nil || f.BeginAt(head) != nil {
		return false // a new engine will meet the error again, and report it
	}

	var schema []byte
	var sum schemaSum
	if seen := db.lastSeen; head != nil && bytes.Equal(head, seen.head) {
		sum = seen.sum
		f.SetFirstBase(seen.firstBase)
	}
	if !e.parsed.matches(sum) {
		if schema, _ = readSchema(f); schema == nil {
			return false
		}
		sum = sumSchema(schema)
	}
	isTwin := e.parsed.matches(sum)

	e.forgetBlobs()
	for _, st := range e.prepared {
		st.wasBrief = false // that depends on the rows
	}
	// Only the fields named here survive, so one that is added later cannot leak by oversight.
	*e.file = file{File: f, change: c, name: e.file.name}
	*e = engine{
		conn: e.conn, memory: e.memory, purpose: e.purpose, cache: e.cache, file: e.file,
		dialect: e.dialect, patched: e.patched, keysOff: e.keysOff,
		prepared: e.prepared, probes: e.probes, controls: e.controls,
		satisfied: e.satisfied, commonBase: e.commonBase,

		interrupt: interrupt{Context: context.Background(), file: e.file},
		rules:     rules{purpose: e.purpose, mayDefer: e.dialect.mayDefer, settings: db.settings},
		session:   new(session),
		plain:     db.plain,
		schema:    f.Schema(),
	}

	isReset := false
	err = e.use(context.WithoutCancel(ctx), func() error {
		e.conn.UpdateHook(nil)
		e.conn.SetLastInsertRowID(0)
		isReset = patch.ResetCounters(e.conn, f.Size() == 0)
		// SQLite tells files apart only by their change counters, which twins have in common.
		if err := e.conn.ReleaseMemory(); err != nil || isTwin {
			return err
		}

		e.forgetPrepared()
		if err := e.loadModulesForSchema(schema); err != nil {
			return err
		}
		// The query parses the schema at once, while the file is certainly the one of the sum.
		return e.internal("PRAGMA writable_schema = RESET; SELECT 1 FROM sqlite_schema LIMIT 0")
	})
	e.parsed = sum
	return err == nil && isReset
}

// schemaSum is the hash of a result of readSchema. SQLite's parsed schema and its statements depend
// only on that and on the dialect, so databases with the same sum can share them. The zero value
// matches nothing.
type schemaSum [sha256.Size]byte

// sumSchema returns zero if there are statistics, which SQLite parses from other tables.
func sumSchema(schema []byte) schemaSum {
	if schema == nil || bytes.Contains(bytes.ToLower(schema), []byte("sqlite_stat")) {
		return schemaSum{}
	}
	return sha256.Sum256(schema)
}

func (s schemaSum) matches(other schemaSum) bool { return s == other && s != schemaSum{} }

// seenFile is what a database remembers when it passes its engine on. While the head stays the
// same, it need not read its schema to find a twin, nor its first page.
type seenFile struct {
	head      []byte
	sum       schemaSum
	firstBase []byte // nil unless another database has the same, so that it takes little memory
}

// giveEngine takes the engine from the database, after mayPassTo.
func (db *DB) giveEngine() *engine {
	e := db.engine
	db.engine, db.lastSeen = nil, seenFile{head: e.file.Head(), sum: e.parsed}
	if base := e.file.FirstBase(); bytes.Equal(base, e.commonBase) {
		db.lastSeen.firstBase = e.commonBase
	} else if base != nil {
		e.commonBase = base
	}
	db.open.Store(false)
	return e
}
