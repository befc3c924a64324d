package sqlite_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/sqlite"
)

// Each column has one time before 2030 and one after it.
const visits = `CREATE TABLE visit (id INTEGER PRIMARY KEY, at INTEGER, ttl INTEGER DEFAULT 60,
		day REAL, loose DATETIME, stamp DATETIME, odd INTEGER, never DATETIME DEFAULT 0);
	INSERT INTO visit (at, day, loose, stamp, odd) VALUES
		(unixepoch('2029-01-01'), julianday('2029-01-01'), NULL, '2029-01-01', '2029-01-01'),
		(unixepoch('2031-01-01'), julianday('2031-01-01'), 1924992000000,
			'2031-01-01', '2031-01-01');
	CREATE TABLE post (at TEXT);
	INSERT INTO post VALUES ('2029-01-01');
	CREATE VIEW shown AS SELECT datetime(at, 'unixepoch') AS at FROM visit`

var year2030 = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func TestTimeIsNotOrderedAgainstNumbers(t *testing.T) {
	const refused = "error: t.Unix()"
	event(t, visits, func(ctx context.Context, b *box) {
		for from, want := range map[string]string{
			`visit WHERE at < ?`:                                        refused,
			`visit v WHERE v."AT">=$1`:                                  refused,
			`visit WHERE :t > visit.at`:                                 refused,
			`visit WHERE ? <= day`:                                      refused,
			`visit WHERE loose < ?`:                                     refused,
			`visit WHERE at + ttl * 2 < ?`:                              refused,
			`visit WHERE at NOT BETWEEN 0 AND ?`:                        refused,
			`visit WHERE coalesce(at, 0) < ?`:                           refused,
			`visit WHERE (at, id) > (?, 0)`:                             refused,
			`visit WHERE unixepoch(stamp) < ?`:                          refused,
			`visit WHERE at < unixepoch(?)`:                             "1",
			`visit WHERE unixepoch(?) > at`:                             "1",
			`visit WHERE stamp < ?`:                                     "1",
			`visit WHERE odd < ?`:                                       "1",
			`visit WHERE never < ?`:                                     "2",
			`visit WHERE at <> ?`:                                       "2",
			`visit WHERE date(at, 'unixepoch') < ?`:                     "1",
			`shown WHERE at < ?`:                                        "1",
			`visit, post WHERE visit.at > 0 AND post.at < ?`:            "2",
			`visit WHERE typeof(at) = 'text' AND at < ?`:                "0",
			`(SELECT date(at, 'unixepoch') at FROM visit) WHERE at < ?`: "1",
			`(WITH c(at) AS (SELECT date(day) FROM visit WHERE at)
				SELECT * FROM c WHERE at < ?)`: "1",
		} {
			outcome(t, from, want)(sqlite.One[int](ctx, b.db, `SELECT count(*) FROM `+from,
				year2030))
		}
	})
}

func TestCleanupWithATimeDeletesNothingUntilItIsANumber(t *testing.T) {
	event(t, visits, func(ctx context.Context, b *box) {
		const cleanup = `DELETE FROM visit WHERE id > @id AND at < @before LIMIT 10`
		nullable := sql.NullTime{Time: year2030, Valid: true}
		for _, before := range []any{year2030, &year2030, nullable} {
			args := []any{sql.Named("before", before), sql.Named("id", 0)}
			outcome(t, "Exec", "error: argument 1")(b.db.Exec(ctx, cleanup, args...))
			outcome(t, "Std", "error: argument 1")(b.db.Std().ExecContext(ctx, cleanup, args...))
		}
		outcome(t, "the remedy", "{1 0}")(b.db.Exec(ctx, cleanup, 0, year2030.Unix()))
		outcome(t, "a time elsewhere", "{1 0}")(b.db.Exec(ctx,
			`UPDATE visit SET stamp = ? WHERE at > ?`, year2030, year2030.Unix()))
	})
}
