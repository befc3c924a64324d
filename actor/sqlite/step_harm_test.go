package sqlite_test

import (
	"context"
	"errors"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

const ticketTable = `CREATE TABLE "Ticket" (id INTEGER PRIMARY KEY, state TEXT)`

func TestRollbackOpensOnlyAfterHarmlessSteps(t *testing.T) {
	for step, opens := range map[string]bool{
		`CREATE INDEX a ON ticket (state DESC, id)`:                                   true,
		`create index if not exists a on ticket (lower(state)) where state in ('{}')`: true,
		"-- +goose Up\nCREATE VIEW v AS SELECT 1;\n-- +goose Down\nDROP VIEW v":       true,
		`BEGIN; ALTER TABLE main.[ticket] ADD due; COMMIT; ANALYZE`:                   true,
		`ALTER TABLE ticket ADD COLUMN "check" TEXT NOT NULL DEFAULT '; DROP TABLE'`:  true,
		`CREATE TABLE a (x UNIQUE); CREATE TABLE b (x REFERENCES a (x) CHECK (x > 0));
			CREATE UNIQUE INDEX c ON b (x) /* ; DELETE */`: true,
		`CREATE VIRTUAL TABLE words USING fts5 (body)`:                              true,
		"\ufeffALTER TABLE ticket ADD due CONSTRAINT a DEFAULT 0":                   true,
		`PRAGMA foreign_keys = OFF; CREATE INDEX a ON ticket (substr(state, 1, 2))`: true,
		`CREATE TABLE a (x PRIMARY KEY); ALTER TABLE ticket ADD x REFERENCES a`:     true,

		`CREATE UNIQUE INDEX a ON TICKET (id, state)`:                                     false,
		`CREATE TABLE IF NOT EXISTS ticket (id); CREATE UNIQUE INDEX a ON "ticket" (id)`:  false,
		`CREATE INDEX a ON ticket (state ->> 'a')`:                                        false,
		`CREATE INDEX a ON ticket (id) WHERE json_extract(state, '$.a')`:                  false,
		`CREATE TABLE note (ticket REFERENCES ticket)`:                                    false,
		`CREATE TABLE copy AS SELECT * FROM ticket`:                                       false,
		`CREATE TABLE a (x); INSERT INTO a SELECT id FROM ticket`:                         false,
		`ALTER TABLE ticket ADD due CHECK (state != 'lost')`:                              false,
		`ALTER TABLE ticket ADD parent REFERENCES ticket`:                                 false,
		`ALTER TABLE ticket ADD a AS (state ->> 'a')`:                                     false,
		`ALTER TABLE ticket RENAME state TO status`:                                       false,
		`CREATE TABLE a (x); ALTER TABLE ticket ADD x REFERENCES a ON DELETE SET DEFAULT`: false,
		`ALTER TABLE ticket ADD due DEFAULT (NULL)`:                                       false,
		`CREATE INDEX a ON ticket (id) WHERE 'a' LIKE 'a' ESCAPE substr(state, 1, 1)`:     false,
		`ALTER TABLE ticket DROP state`:                                                   false,
		`UPDATE ticket SET state = 'new' WHERE 0`:                                         false,
		`CREATE TRIGGER a AFTER INSERT ON ticket BEGIN SELECT 1; END`:                     false,
	} {
		in(t, boxes(ticketTable), func(t *testing.T, o *object) {
			exec(t, o, `INSERT INTO ticket (state) VALUES ('{}')`)
			o = actortest.Update[*box](o, boxes(ticketTable, step, `CREATE TABLE last (x)`))
			do(t, o, nothing)

			o = actortest.Update[*box](o, boxes(ticketTable))
			err := o.Inside(t.Context(), func(ctx context.Context, b *box) error {
				_, err := sqlite.One[struct{ ID, State any }](ctx, b.db, `SELECT * FROM ticket`)
				return errors.Join(err, b.Exec(ctx, `INSERT INTO ticket (state) VALUES ('{}')`))
			})
			if opens && err != nil || !opens && !errors.Is(err, actor.ErrNewerState) {
				t.Errorf("after %s: got %v", step, err)
			}

			// The harm of a step concerns only the releases before it.
			o = actortest.Update[*box](o, boxes(ticketTable, step))
			want(t, o, `SELECT min(id) AS id FROM ticket`, "map[id:1]")
		})
	}
}

func TestRollbackRefusesWhenInDoubt(t *testing.T) {
	const index = `CREATE INDEX a ON ticket (state)`
	wantRefusal := func(t *testing.T, o *object, steps ...string) *object {
		t.Helper()
		o = actortest.Update[*box](o, boxes(steps...))
		if err := o.Inside(t.Context(), nothing); !errors.Is(err, actor.ErrNewerState) {
			t.Errorf("with %q: got %v", steps, err)
		}
		return o
	}

	in(t, boxes(ticketTable, index), func(t *testing.T, o *object) {
		exec(t, o, `INSERT INTO ticket (state) VALUES ('open')`)
		o = wantRefusal(t, o, `CREATE TABLE other (x)`)

		o = actortest.Update[*box](o, boxes(ticketTable, index))
		do(t, o, func(ctx context.Context, b *box) error { // as 0.4.0 has left it
			record, _, err := hosting.Pages(b.s).Page(ctx, pagefile.StepsKey)
			return errors.Join(err, hosting.Pages(b.s).WritePages(ctx,
				[]actor.Entry{{Key: pagefile.StepsKey, Value: hosting.NewValue(record[:8:8])}}))
		})
		wantRefusal(t, o, ticketTable)
	})
}
