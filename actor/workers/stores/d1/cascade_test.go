package d1

import "testing"

func TestDeleteCascadesIfForeignKeysOffWouldLeaveOrphans(t *testing.T) {
	const cascaded, orphan = "have cascaded", "has no parent"
	const rebuild = "CREATE TABLE n (id INTEGER PRIMARY KEY); INSERT INTO n SELECT * FROM a;"
	for _, tc := range []struct{ text, says, children string }{
		{"DELETE FROM a", cascaded, "[]"},
		{"WITH x AS (SELECT 1) DELETE FROM a WHERE id IN x", cascaded, "[]"},
		{"DELETE FROM a; INSERT INTO a VALUES (2); INSERT INTO b VALUES (2)", cascaded, "[[2]]"},
		{"CREATE TABLE c (a REFERENCES a); INSERT INTO c VALUES (1); DELETE FROM a; DELETE FROM c",
			cascaded, "[]"},
		{"CREATE TABLE c (a REFERENCES a); INSERT INTO c VALUES (1); DELETE FROM a", orphan, "[[1]]"},
		// The pragma holds where the file needs it.
		{"DELETE FROM a; INSERT INTO a VALUES (1)", "", "[[1]]"},
		{"INSERT INTO a VALUES (2); INSERT INTO b VALUES (2);" + rebuild +
			"DROP TABLE a; ALTER TABLE n RENAME TO a; DELETE FROM a WHERE id = 1", cascaded, "[[2]]"},
		// A rebuild that loses a row must not lose the children of the others.
		{rebuild + "DELETE FROM a; INSERT INTO a SELECT id + 1 FROM n", orphan, "[[1]]"},
		{rebuild + "DELETE FROM n; DELETE FROM a; DROP TABLE a; ALTER TABLE n RENAME TO a", orphan,
			"[[1]]"},
	} {
		withDatabase(t, func(t *testing.T, db testDB) {
			db.expectFile("PRAGMA foreign_keys=OFF;"+tc.text, tc.says)
			db.expect("SELECT * FROM b", tc.children)
		})
	}
}
