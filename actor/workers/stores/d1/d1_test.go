package d1

import (
	"context"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type testDB struct {
	*actortest.Object[*database]
	t *testing.T
}

func withDatabase(t *testing.T, test func(*testing.T, testDB)) {
	synctest.Test(t, func(t *testing.T) {
		db := testDB{actortest.New[*database](t, Class, "k"), t}
		db.expect(`CREATE TABLE a (id INTEGER PRIMARY KEY); INSERT INTO a VALUES (1);
			CREATE TABLE b (a REFERENCES a ON DELETE CASCADE); INSERT INTO b VALUES (1)`, "[]")
		test(t, db)
	})
}

// expect compares the rows of the last statement, or looks for want in the error.
func (db testDB) expect(text, want string) {
	db.t.Helper()
	results, err := RunText(db.t.Context(), db, text)
	if err != nil && !strings.Contains(err.Error(), want) ||
		err == nil && fmt.Sprint(results[len(results)-1].Rows) != want {
		db.t.Errorf("%s: got %.200v, %v; want %s", text, results, err, want)
	}
}

func newFile(text string) File {
	return File{Open: func() (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(text)), nil
	}}
}

func (db testDB) runFile(f File) {
	db.t.Helper()
	if _, err := RunFile(db.t.Context(), db, f); err != nil {
		db.t.Fatal(err)
	}
}

// endOfPart is a statement that fills a part.
var endOfPart = "SELECT /*" + strings.Repeat(" ", partBytes) + "*/ 1;"

func TestBadFileNamesItsLineAndChangesNothing(t *testing.T) {
	withDatabase(t, func(t *testing.T, db testDB) {
		for text, want := range map[string]string{
			endOfPart + "\nSELECT\r\n1,\r\nnone":                     "line 5: no such column: none",
			"INSERT OR FAIL INTO a VALUES (3),(1)":                   "line 2: UNIQUE",
			"INSERT INTO b VALUES (?)":                               "line 2: Wrong number",
			"INSERT INTO b VALUES (9)":                               "line 2: FOREIGN KEY",
			"PRAGMA defer_foreign_keys=on; INSERT INTO b VALUES (9)": "row 2 of b has no parent in a",
			"PRAGMA foreign_keys=off; DROP TABLE a":                  "row 1 of b has no parent in a",
			"PRAGMA user_version = 3":                                "line 2: PRAGMA user_version",
			"BEGIN; DELETE FROM a;":                                  "line 2: BEGIN has no COMMIT",
			"BEGIN\nDELETE FROM a; COMMIT":                           "line 2: a semicolon is missing",
			"BEGIN; ROLLBACK":                                        "line 2: all statements run as one",
		} {
			_, err := RunFile(t.Context(), db, newFile("INSERT INTO a VALUES (2);\n"+text))
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
			db.expect("SELECT * FROM a, b", "[[1 1]]")
		}
	})
}

func TestForeignKeysInFiles(t *testing.T) {
	withDatabase(t, func(t *testing.T, db testDB) {
		db.runFile(newFile(`PRAGMA defer_foreign_keys=TRUE;
			CREATE TABLE child (p REFERENCES parent (name)); INSERT INTO child VALUES ('x');
			CREATE TABLE parent (name); INSERT INTO parent VALUES ("x");
			DELETE FROM sqlite_sequence; ANALYZE sqlite_schema;
			CREATE UNIQUE INDEX names ON parent (name);`))
		db.expect("INSERT INTO child VALUES ('y')", "FOREIGN KEY")
		db.runFile(newFile(`PRAGMA foreign_keys=OFF; BEGIN TRANSACTION;
			CREATE TABLE new_a (id INTEGER PRIMARY KEY, n); INSERT INTO new_a SELECT id, 5 FROM a;
			DROP TABLE a; ALTER TABLE new_a RENAME TO a; COMMIT; PRAGMA foreign_keys=ON;`))
		db.expect("SELECT * FROM a, b, child", "[[1 5 1 x]]")
		db.runFile(newFile("PRAGMA defer_foreign_keys=TRUE; DELETE FROM a"))
		db.expect("SELECT * FROM b", "[]")
	})
}

func TestFileDelaysWritesButNotQueries(t *testing.T) {
	withDatabase(t, func(t *testing.T, db testDB) {
		var write *actor.Pending
		f := newFile("INSERT INTO a VALUES (2);" + endOfPart + "INSERT INTO a VALUES (3)")
		f.Progress = func(done, total int) {
			if done < total {
				write = stores.StartChange(t.Context(), db, "Execute",
					[]Statement{{SQL: "INSERT INTO a VALUES (NULL)"}})
			}
			db.expect("SELECT * FROM a", "[[1]]")
		}
		db.runFile(f)
		if err := write.Wait(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		db.expect("SELECT * FROM a", "[[1] [2] [3] [4]]")
	})
}

func TestLongFileRefusesWrites(t *testing.T) {
	withDatabase(t, func(t *testing.T, db testDB) {
		var write *actor.Pending
		f := newFile(endOfPart + "SELECT 1")
		f.Progress = func(done, total int) {
			if done < total {
				write = stores.StartChange(t.Context(), db, "Execute", []Statement{{SQL: "DELETE FROM a"}})
			}
			db.Advance(maxFilePause - time.Second)
		}
		db.runFile(f)
		if err := write.Wait(t.Context(), nil); !hasCode(simplifyError(err), codeBusy) {
			t.Errorf("got %v", err)
		}
		db.expect("DELETE FROM a RETURNING id", "[[1]]")
	})
}

func TestInterruptedFileAppliesOnce(t *testing.T) {
	withDatabase(t, func(t *testing.T, db testDB) {
		f := newFile("INSERT INTO b VALUES (1);" + endOfPart + "INSERT INTO b VALUES (1)")
		stall := func() { db.expect("INSERT INTO a VALUES (2)", "[]") } // outwaits the file
		faults := []func(){db.Move, stall, func() {}, db.FailCommit}
		f.Progress = func(int, int) {
			if len(faults) > 0 {
				faults[0]()
				faults = faults[1:]
			}
		}
		db.runFile(f)
		db.expect("SELECT count(*) FROM b", "[[3]]")
	})
}

// repeater sends each call twice, as after a lost reply.
type repeater struct{ actor.Ref }

func (r repeater) Start(ctx context.Context, method string, arg any,
	_ ...actor.CallOption) *actor.Pending {
	_ = r.Call(ctx, method, arg, nil)
	return r.Ref.Start(ctx, method, arg)
}

func TestRepeatedCallsApplyOnce(t *testing.T) {
	withDatabase(t, func(t *testing.T, db testDB) {
		const insert = "WITH one AS (SELECT 1) INSERT INTO b SELECT * FROM one"
		_, ofBatch := RunText(t.Context(), repeater{db}, insert)
		_, ofFile := RunFile(t.Context(), repeater{db}, newFile(insert))
		ofQuery := db.Call(t.Context(), "Query", []Statement{{SQL: insert}}, nil)
		if ofBatch != nil || ofFile != nil || !hasCode(simplifyError(ofQuery), codeWrites) {
			t.Error(ofBatch, ofFile, ofQuery)
		}
		db.expect("SELECT count(*) FROM b", "[[3]]")
	})
}

func TestValuesKeepTheirTypes(t *testing.T) {
	withDatabase(t, func(t *testing.T, db testDB) {
		got, err := Run(t.Context(), repeater{db}, Statement{"DELETE FROM b RETURNING ?, ?, ?, ?, ?, 300",
			Values{"a", []byte("a"), []byte{}, nil, 300}})
		want := Values{"a", []byte("a"), []byte{}, nil, 300.0, int64(300)}
		if err != nil || !reflect.DeepEqual(got[0].Rows[0], want) {
			t.Errorf("got %#v, %v", got, err)
		}
	})
}

func TestMigrationsRunOnceInOrder(t *testing.T) {
	withDatabase(t, func(t *testing.T, db testDB) {
		m := Migrations{db, `my "log"`}
		expectPending := func(want ...string) {
			t.Helper()
			got, err := m.ListPending(t.Context(), []string{"a", "10_b", "9_it's"})
			if !slices.Equal(got, want) {
				t.Errorf("got %v, %v; want %v", got, err, want)
			}
		}
		expectPending("9_it's", "10_b", "a")
		db.expect("SELECT name FROM sqlite_schema", "[[a] [b]]")
		for range 2 {
			if err := m.Apply(t.Context(), "9_it's", newFile("INSERT INTO b VALUES (1)")); err != nil {
				t.Fatal(err)
			}
		}
		if m.Apply(t.Context(), "10_b", newFile("nonsense")) == nil {
			t.Error("a bad migration succeeds")
		}
		expectPending("10_b", "a")
		db.expect("SELECT count(*) FROM b", "[[2]]")
	})
}

func fillTable(rows int) string {
	return fmt.Sprintf(`WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d)
		INSERT INTO big SELECT replace(hex(zeroblob(50)), 0, hex(zeroblob(500))) FROM n`, rows)
}

func TestFileMayExceedABatch(t *testing.T) {
	slowtest.Only(t)
	withDatabase(t, func(t *testing.T, db testDB) {
		db.expect("CREATE TABLE big (v)", "[]")
		db.runFile(newFile(fillTable(90)))
		db.expect("SELECT v, v, v, v FROM big", "use LIMIT")
		db.expect("SELECT count(*), (SELECT * FROM pragma_integrity_check) FROM big", "[[90 ok]]")
	})
}

// The moves fall before, into and after the staging and folding of the pages.
func TestLargeFileSurvivesAMoveInItsCommit(t *testing.T) {
	slowtest.Only(t)
	for access := 1; access < 10_000; access *= 3 {
		withDatabase(t, func(t *testing.T, db testDB) {
			f, moved := newFile("CREATE TABLE IF NOT EXISTS big (v);"+fillTable(25)), false
			f.Progress = func(int, int) {
				if !moved {
					moved = true
					db.MoveAt(access)
				}
			}
			db.runFile(f)
			db.expect("SELECT count(*), (SELECT * FROM pragma_integrity_check) FROM big", "[[25 ok]]")
		})
	}
}
