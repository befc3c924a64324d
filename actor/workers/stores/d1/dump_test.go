package d1

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/actortest"
)

func withEmptyDatabase(t *testing.T, test func(db testDB)) {
	synctest.Test(t, func(t *testing.T) {
		test(testDB{actortest.New[*database](t, Class, "k"), t})
	})
}

// expectFile runs a file, and looks for want in its error or its warnings. "" wants neither.
func (db testDB) expectFile(text, want string) {
	db.t.Helper()
	f, got := newFile(text), ""
	f.Warn = func(text string) { got += "warning: " + text }
	if _, err := RunFile(db.t.Context(), db, f); err != nil {
		got = "error: " + err.Error()
	}
	if !strings.Contains(got, want) || want == "" && got != "" {
		db.t.Errorf("%.200s:\ngot %q, want %q", text, got, want)
	}
}

const (
	sqliteHeader   = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n"
	wranglerHeader = "PRAGMA defer_foreign_keys=TRUE;\n"
)

func TestDumpsOfSQLiteStaySearchable(t *testing.T) {
	for _, name := range []string{"sqlite-3.40.sql", "sqlite-3.53.sql"} {
		text, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		withEmptyDatabase(t, func(db testDB) {
			db.expectFile(string(text), "")
			db.expect("SELECT body FROM post", "[[green tea\r\n\\n] [black tea]]")
			db.expect("SELECT * FROM comment", "[[1 0.1] [2 -Inf]]")
			db.expect("INSERT INTO post (body) VALUES ('mint tea'); SELECT * FROM teas", "[[1] [2] [4]]")
			db.expect("INSERT INTO bare (rowid, body) VALUES (8, 'tea'); SELECT rowid FROM bare('tea')",
				"[[7] [8]]")
			db.expect("SELECT body, rank = bm25(stored, 2.0) FROM stored('tea')", "[[white tea 1]]")
			db.expect("SELECT term FROM words", "[[tea] [white]]")
			db.expect("SELECT name, rtreecheck('place') FROM place WHERE x0 < 2", "[[home ok]]")
			db.expect("SELECT idx FROM sqlite_stat1", "[[weights]]")
			db.expect("PRAGMA integrity_check", "[[ok]]")
			db.expectFile(string(text), "already exists")
		})
	}
}

func TestDumpOfPythonIndexesRowsOnce(t *testing.T) {
	withEmptyDatabase(t, func(db testDB) {
		db.expectFile(`BEGIN TRANSACTION;
CREATE TABLE child (p REFERENCES parent); INSERT INTO "child" VALUES(1);
CREATE TABLE parent (id INTEGER PRIMARY KEY); INSERT INTO "parent" VALUES(1);
PRAGMA writable_schema=ON;
INSERT INTO sqlite_master(type,name,tbl_name,rootpage,sql)VALUES('table','s','s',0,
	'CREATE VIRTUAL TABLE s USING fts5(body)');
INSERT INTO "s" VALUES('tea');
CREATE TABLE 's_config'(k PRIMARY KEY, v) WITHOUT ROWID; INSERT INTO "s_config" VALUES('version',4);
CREATE TABLE 's_content'(id INTEGER PRIMARY KEY, c0); INSERT INTO "s_content" VALUES(1,'tea');
CREATE TABLE 's_data'(id INTEGER PRIMARY KEY, block BLOB); INSERT INTO "s_data" VALUES(1,X'0101');
INSERT INTO "s_data" VALUES(10,X'000000000101010001010101');
INSERT INTO "s_data" VALUES(137438953473,X'0000000C043074656101020204');
CREATE TABLE 's_docsize'(id INTEGER PRIMARY KEY, sz BLOB); INSERT INTO "s_docsize" VALUES(1,X'01');
CREATE TABLE 's_idx'(segid, term, pgno, PRIMARY KEY(segid, term)) WITHOUT ROWID;
INSERT INTO "s_idx" VALUES(1,X'',2);
PRAGMA writable_schema=OFF;
DELETE FROM "sqlite_sequence";
COMMIT;`, "")
		db.expect("SELECT * FROM s('tea'), pragma_integrity_check", "[[tea ok]]")
	})
}

func TestNoFileWritesTheSchemaTable(t *testing.T) {
	const insert = "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES"
	const start = "PRAGMA writable_schema=ON;" + insert +
		"('table','v','v',0,'CREATE VIRTUAL TABLE v USING fts5(a)');"
	withDatabase(t, func(t *testing.T, db testDB) {
		for _, text := range []string{
			"PRAGMA writable_schema=ON; DELETE FROM sqlite_schema",
			start + "DELETE FROM sqlite_schema",
			start + "UPDATE sqlite_master SET rootpage = 2",
			start + insert + "('table','x','x',2,'CREATE TABLE x (a)')",
			start + insert + "('table','x','x',0,'CREATE VIRTUAL TABLE x USING fts5(a); DROP TABLE b')",
			start + insert + "('table','x','x',0,'CREATE VIRTUAL TABLE x USING fts5(a)'), (1,2,3,4,5)",
		} {
			db.expectFile(text, "use `import --db FILE RingfenceD1/k`")
			db.expect("SELECT name FROM sqlite_schema", "[[a] [b]]")
		}
	})
}

func TestOnlyDumpsMayHaveTextThatIsNotUTF8(t *testing.T) {
	const rows = "CREATE TABLE t (v);\nINSERT INTO t VALUES('it''s \xe9');"
	withEmptyDatabase(t, func(db testDB) {
		db.expectFile(rows, "error: line 2: the byte 0xe9 is not UTF-8")
		db.expectFile(sqliteHeader+rows+"DELETE FROM t; COMMIT;", "error: line 4: the byte 0xe9")
		db.expectFile(sqliteHeader+rows+"COMMIT;", "warning: line 4")
		db.expect("SELECT typeof(v), hex(v) FROM t", "[[text 6974277320E9]]")
	})
}

// These are exports of Wrangler, one for each --table.
var tableExports = []string{
	wranglerHeader + `CREATE TABLE account (id INTEGER PRIMARY KEY, user REFERENCES user(id));
INSERT INTO "account" ("id","user") VALUES(5,1);`,
	wranglerHeader + `CREATE TABLE IF NOT EXISTS "user" (id INTEGER PRIMARY KEY AUTOINCREMENT,
	main REFERENCES account, quota);
INSERT INTO "user" ("id","main","quota") VALUES(1,5,Infinity);`,
	wranglerHeader + `DELETE FROM sqlite_sequence;
INSERT INTO "sqlite_sequence" ("name","seq") VALUES('user',9);`,
}

func TestTablesMayComeInAnyOrder(t *testing.T) {
	for _, order := range []string{"012", "021", "102", "120", "201", "210"} {
		var files []string
		for _, i := range order {
			files = append(files, tableExports[i-'0'])
		}
		for _, files := range [][]string{files, {strings.Join(files, "")}} {
			withEmptyDatabase(t, func(db testDB) {
				for _, text := range files {
					db.runFile(newFile(text))
				}
				db.expect("SELECT * FROM account, user, sqlite_sequence", "[[5 1 1 5 +Inf user 9]]")
				db.expect("INSERT INTO account VALUES (6, 2)", "FOREIGN KEY")
			})
		}
	}
}

func TestParentChecksTheRowsThatCameBeforeIt(t *testing.T) {
	withEmptyDatabase(t, func(db testDB) {
		db.expectFile(tableExports[0], `warning: foreign keys refer to the table "user"`)
		db.expectFile(wranglerHeader+"CREATE TABLE user (id INTEGER PRIMARY KEY)",
			"row 5 of account has no parent in user")
		db.expectFile(tableExports[1], "")
		child := wranglerHeader + "INSERT INTO account VALUES(6,2);"
		db.expectFile(child, "join the files")
		db.expectFile(child+wranglerHeader+"INSERT INTO user VALUES(2,6,0);", "")
	})
}

func TestDumpMayUseATableBeforeItCreatesIt(t *testing.T) {
	withEmptyDatabase(t, func(db testDB) {
		db.expectFile(wranglerHeader+"INSERT INTO t VALUES(1);"+wranglerHeader+`CREATE TABLE T (n);
			CREATE TRIGGER i INSTEAD OF INSERT ON v BEGIN INSERT INTO t VALUES (new.n); END;
			CREATE VIEW v AS SELECT n FROM t;`, "")
		db.expect("INSERT INTO v VALUES (2); SELECT * FROM v", "[[1] [2]]")
	})
}

func TestFileMayNameTheTablesOfSQLite(t *testing.T) {
	for _, text := range []string{
		sqliteHeader + "PRAGMA writable_schema=ON; DELETE FROM sqlite_sequence; COMMIT;",
		// The output of .schema.
		`CREATE TABLE sqlite_sequence(name,seq); CREATE TABLE sqlite_stat1(tbl,idx,stat);
		CREATE VIRTUAL TABLE s USING fts5(body) /* s(body) */;
		CREATE TABLE IF NOT EXISTS 's_data'(id INTEGER PRIMARY KEY, block BLOB);`,
	} {
		withEmptyDatabase(t, func(db testDB) {
			db.expectFile(text, "")
			db.expect("SELECT * FROM sqlite_sequence; PRAGMA integrity_check", "[[ok]]")
		})
	}
}

func TestDumpRestoresRowsWithoutTheirParent(t *testing.T) {
	const tables = `CREATE TABLE users (id INTEGER PRIMARY KEY); INSERT INTO users VALUES (1);
		CREATE TABLE IF NOT EXISTS orders (user REFERENCES users);
		INSERT INTO orders VALUES (1), (2), (3);`
	withEmptyDatabase(t, func(db testDB) {
		db.expectFile(tables, "error: line 3: FOREIGN KEY") // a file that is no dump
		db.expectFile(wranglerHeader+tables, `warning: the table "orders" has 2 rows without`)
		db.expect("SELECT * FROM orders", "[[1] [2] [3]]")

		more := "CREATE TABLE IF NOT EXISTS orders (user); INSERT INTO orders VALUES (4)"
		db.expectFile(wranglerHeader+more, "error: FOREIGN KEY")
	})
}

func TestRowsMayFollowTheirMigrations(t *testing.T) {
	withEmptyDatabase(t, func(db testDB) {
		ctx := db.t.Context()
		check(db.t, Migrations{db, "Applied"}.Apply(ctx, "1.sql", newFile("CREATE TABLE t (n)")))
		f := newFile(sqliteHeader + `INSERT INTO "Applied" (id, name) VALUES (1, '1.sql');
			INSERT INTO t VALUES (7); COMMIT;`)
		_, err := RunFile(ctx, db, f)
		if err == nil || strings.Contains(err.Error(), "import --db") {
			t.Errorf("a conflict with another table: %v", err)
		}

		f.MigrationsTable = "Applied"
		db.runFile(f)
		db.expect("SELECT name, n FROM Applied, t", "[[1.sql 7]]")
	})
}
