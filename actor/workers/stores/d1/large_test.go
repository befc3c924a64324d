package d1

import (
	"slices"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const fillTen = `CREATE TABLE t (n, data);
	INSERT INTO t SELECT 0, randomblob(1e5) FROM generate_series(1, 100)`

func TestCallMayChangeMoreThanABatch(t *testing.T) {
	slowtest.Only(t)
	withDatabase(t, func(t *testing.T, db testDB) {
		db.expect(fillTen, "[]")
		db.FailCommit() // the retry must not apply it twice
		db.expect("UPDATE t SET n = n + 1, data = randomblob(1e5); DELETE FROM a", "[]")
		db.expect("UPDATE t SET data = randomblob(1e5); INSERT INTO b VALUES (7)", "FOREIGN KEY")
		blob := slices.Repeat([]byte("ab"), 5e5)
		insert := Statement{SQL: "INSERT INTO t VALUES (?, ?)", Params: Values{1, blob}}
		results, err := Run(t.Context(), db, slices.Repeat([]Statement{insert}, 10)...)
		if err != nil || results[9].LastRowID != 110 || results[9].Size < 20e6 {
			t.Fatalf("a batch of 10 MB: %+v, %v", results, err)
		}
		db.Move()
		db.expect("SELECT count(*), sum(n), (SELECT count(*) FROM b) FROM t", "[[110 110 0]]")
	})
}

func TestVacuumShrinksTheDatabase(t *testing.T) {
	slowtest.Only(t)
	for name, vacuum := range map[string]func(testDB){
		"call":         func(db testDB) { db.expect("DROP TABLE t", "[]"); db.expect("VACUUM", "[]") },
		"batch":        func(db testDB) { db.expect("DROP TABLE t; vacuum main;", "[]") },
		"file":         func(db testDB) { db.runFile(newFile("VACUUM;\nDROP TABLE t;")) },
		"in-use pages": func(db testDB) { db.expect("DELETE FROM t WHERE rowid > 1; VACUUM", "[]") },
	} {
		t.Run(name, func(t *testing.T) {
			withDatabase(t, func(t *testing.T, db testDB) {
				db.expect(fillTen, "[]")
				vacuum(db)
				db.expect("SELECT page_count < 40, a FROM pragma_page_count, b", "[[1 1]]")
			})
		})
	}
}
