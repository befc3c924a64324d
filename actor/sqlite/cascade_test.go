package sqlite_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/sqlite"
)

const (
	copyNote = `CREATE TABLE new_note (person INTEGER REFERENCES person ON DELETE CASCADE);
		INSERT INTO new_note SELECT * FROM note;`
	replaceNote = `DROP TABLE note; ALTER TABLE new_note RENAME TO "note";`
)

func TestMigrationThatRebuildsATableKeepsItsChildren(t *testing.T) {
	careless := strings.Join(rebuild[1:], ";") + ";"
	const refused = `error: step 2: sqlite: cannot rebuild the table "person"`
	for name, c := range map[string]struct {
		steps []string
		want  string // the number of notes
	}{
		"one step":       {[]string{careless, `CREATE TABLE later (x)`}, refused},
		"several steps":  {rebuild[1:], `error: step 4: sqlite: cannot rebuild`},
		"made anew":      {[]string{`DROP TABLE PERSON; CREATE TABLE person (id)`}, refused},
		"then the child": {[]string{careless + copyNote + replaceNote}, refused},
		"renamed first": {[]string{`ALTER TABLE person RENAME TO old;
			CREATE TABLE person (id INTEGER PRIMARY KEY, name);
			INSERT INTO person SELECT * FROM old; DROP TABLE old`}, `error: table "old"`},
		"SET NULL": {[]string{`CREATE TABLE tag (person REFERENCES person ON DELETE SET NULL);
			INSERT INTO tag VALUES (1); DELETE FROM note;` + careless}, `error: rows of "tag"`},

		"with the pragma": {[]string{rebuild[0] + ";" + careless}, "2"},
		"after DELETE":    {[]string{`DELETE FROM note;` + careless}, "0"},
		"nothing refers":  {[]string{`UPDATE note SET person = NULL;` + careless}, "2"},
		"child copied first": {[]string{copyNote + `UPDATE new_note SET person = NULL;` +
			careless + replaceNote}, "2"},
		"dropped for good": {[]string{`DROP TABLE person`}, "0"},
		"both made anew":   {[]string{`DROP TABLE person`, `DROP TABLE note`, people}, "2"},
	} {
		in(t, boxes(), func(t *testing.T, o *object) {
			do(t, o, func(ctx context.Context, b *box) error {
				if _, err := sqlite.Open(ctx, b.s, people); err != nil {
					return err
				}
				db, err := sqlite.Open(ctx, b.s, slices.Concat([]string{people}, c.steps)...)
				if err != nil {
					outcome(t, name, c.want)(nil, err)
					c.want = "2"
					db = b.db
				}
				outcome(t, name, c.want)(sqlite.One[int](ctx, db, `SELECT count(*) FROM note`))
				return nil
			})
		})
	}
}

func TestMethodThatRebuildsATableKeepsItsChildren(t *testing.T) {
	in(t, boxes(people), func(t *testing.T, o *object) {
		do(t, o, func(ctx context.Context, b *box) error {
			err := b.Exec(ctx, strings.Join(rebuild[1:], ";"))
			if !errors.Is(err, sqlite.ConstraintForeignKey) {
				t.Errorf("without the pragma: %v", err)
			}
			return b.Exec(ctx, strings.Join([]string{rebuild[0], rebuild[3], rebuild[4]}, ";"))
		})
		want(t, o, `SELECT count(*) AS n FROM note`, "map[n:2]")

		exec(t, o, `CREATE TABLE other (id, x); INSERT INTO other VALUES (1, 1), (2, 2);
			DROP TABLE person`)
		want(t, o, `SELECT count(*) AS n FROM note`, "map[n:0]")
	})
}
