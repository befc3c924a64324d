package sqlite

import (
	"context"
	"errors"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// checkCache is the size of the cache during a check, which looks up each row in each index.
const checkCache = 32 << 20

// Check implements pagefile.Driver.
func (connDriver) Check(ctx context.Context, s pagefile.Store) (problems []string, _ error) {
	e, err := openEngineWith(ctx, s, forObject, checkCache)
	if err == nil {
		defer e.close()
		err = e.use(ctx, func() (err error) {
			problems, err = e.findProblems()
			return err
		})
		// SQLite lists a page that it cannot read among the problems. But a failed read is no
		// evidence of damage, and a repair would needlessly discard writes.
		if e.file.failure != nil {
			return nil, e.file.failure
		}
	}

	if errors.Is(err, Code(sqlite3.CORRUPT)) || errors.Is(err, Code(sqlite3.NOTADB)) {
		return append(problems, strings.TrimPrefix(err.Error(), "sqlite: ")), nil
	}
	if len(problems) > 0 { // whatever has stopped the check later
		return problems, nil
	}
	return nil, err
}

// findProblems returns the lines of the integrity check, even if that ends with an error.
func (e *engine) findProblems() (problems []string, _ error) {
	// An object may turn CHECK constraints off, so a row that violates one is no damage.
	err := e.internal("PRAGMA query_only = ON; PRAGMA ignore_check_constraints = ON")
	if err != nil {
		return nil, err
	}

	_, err = e.readRows("PRAGMA integrity_check", func(_ []string, row []any) error {
		text, _ := row[0].(string)
		if text != "ok" {
			text = strings.TrimPrefix(text, "*** in database main ***\n")
			problems = append(problems, strings.Split(text, "\n")...)
		}
		return nil
	})
	return problems, err
}
