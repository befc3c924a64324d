package sqlite

import (
	"context"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/actor/sqlite/resources"
)

// attach gives the database an engine, and adds it to the pool. Call it with the lock held.
func (db *DB) attach(ctx context.Context) error {
	if db.engine = pool.takeEngine(db); db.engine != nil {
		if db.engine.moveTo(ctx, db) {
			db.open.Store(true)
			return nil
		}
		db.close()
	}

	db.reserveCache()
	e, err := db.openEngine(ctx, &change{db: db}, forObject)
	if err != nil {
		resources.Add(-db.size, 0)
		db.size = 0
		db.releaseCache()
		return err
	}

	e.dialect = db.dialect()
	e.rules.mayDefer = e.dialect.mayDefer
	db.engine = e
	db.open.Store(true)
	pool.add(db)
	return nil
}

// openEngine opens SQLite with the options and pragmas of the database.
func (db *DB) openEngine(ctx context.Context, s pagefile.Store, p purpose) (*engine, error) {
	cache := int64(firstCache)
	if p == forObject {
		cache = max(cache, db.cache)
	}
	e, err := openEngineWith(ctx, s, p, cache)
	if err != nil {
		return nil, err
	}
	if db.quotedText {
		e.allowQuotedText()
	}
	e.plain, e.rules.settings = db.plain, db.settings
	if db.plain {
		err = e.actAsWorkerd()
	}
	if err == nil {
		err = e.use(context.WithoutCancel(ctx), e.restoreSettings)
	}
	if err != nil {
		e.close()
		return nil, err
	}
	return e, nil
}

// close closes SQLite. The next statement opens it again. Call it with the lock held.
func (db *DB) close() {
	db.commitPostponed()
	db.lastSeen = seenFile{}
	if db.engine != nil {
		if r := db.reading; r != nil {
			r.st = nil // it ends with the engine
			r.end(errDropped)
		}
		db.engine.close()
		db.engine = nil
		db.open.Store(false)
		pool.remove(db)
	}
}
