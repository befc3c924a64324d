package mirror

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

func TestSchemasAreUnitedAndValuesStay(t *testing.T) {
	s := newSite(t)
	s.putDatabase("Board/old", `CREATE TABLE ticket (id INTEGER PRIMARY KEY, code TEXT UNIQUE);
		INSERT INTO ticket VALUES (1, '007'); CREATE TABLE empty (never);
		CREATE TRIGGER no BEFORE INSERT ON ticket BEGIN SELECT raise(abort, 'no'); END;
		CREATE VIEW open AS SELECT * FROM ticket`)
	s.putDatabase("Board/new", `CREATE TABLE Ticket (ID INTEGER, code INTEGER, data,
			twice AS (id * 2), PRIMARY KEY (id)) WITHOUT ROWID;
		INSERT INTO ticket VALUES (1, 7, x''), (2, 1.5, 'a' || char(0) || 'b'), (3, NULL, '')`)
	s.update()

	s.want(`SELECT _object, id, quote(code), typeof(data), hex(data), twice FROM "Board.ticket"
		ORDER BY 1, 2`,
		`new|1|7|blob||2; new|2|1.5|text|610062|4; new|3|NULL|text||6; old|1|'007'|null||`)
	s.want(`SELECT name FROM pragma_table_info('Board.ticket') LIMIT 1`, "_object")
	s.want(`SELECT count(never) FROM "Board.empty"`, "0")
	s.want(`SELECT name FROM sqlite_schema WHERE type IN ('trigger', 'view')`, "Board._plain")
}

func TestVirtualTablesAreLeftOut(t *testing.T) {
	s := newSite(t)
	s.putDatabase("Doc/a", `CREATE VIRTUAL TABLE words USING fts5(body);
		INSERT INTO words VALUES ('hello'); CREATE VIRTUAL TABLE box USING rtree(id, x0, x1);
		CREATE TABLE words_own (n INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO words_own VALUES (1)`)
	s.wantNote(s.update(), `virtual table "words"`)
	s.want(`SELECT name FROM _tables ORDER BY 1`, "Doc._storage; Doc.words_own")
}

func TestNamesAreOnlyText(t *testing.T) {
	s := newSite(t)
	const hostile = `x"; DROP TABLE _objects; --`
	s.putDatabase(`Board/'); --`, fmt.Sprintf(`CREATE TABLE %s (%[1]s, _OBJECT, _object_2, "");
		INSERT INTO %[1]s VALUES (1, 2, 3, 4); CREATE TABLE _storage (mine);
		INSERT INTO _storage VALUES (5); CREATE TABLE "%s" (n)`, quote(hostile), "\xff"))
	s.putDatabase("sqlite_x/a", `CREATE TABLE t (n); INSERT INTO t VALUES (6)`)
	s.put("Board/b", "\xff", 7)
	r := s.update()

	s.want(`SELECT * FROM `+quote("Board."+hostile), `'); --|1|2|3|4`)
	s.want(`SELECT source, name FROM _columns WHERE source LIKE '\_object%' ESCAPE '\'`,
		"_OBJECT|_OBJECT_2; _object_2|_object_2_2")
	s.want(`SELECT mine FROM "Board._storage_2"`, "5")
	s.want(`SELECT n FROM "_sqlite_x.t"`, "6")
	s.want(`SELECT quote(key), value FROM "Board._storage"`, "X'FF'|7")
	s.wantNote(r, `the column "_OBJECT"`)
	s.wantNote(r, `is named "Board._storage_2"`)

	// Names keep their meaning, also in another process, and beside those of the user.
	conn := s.connect()
	s.must(conn.Exec(`CREATE VIEW "Board.later" AS SELECT 1`))
	s.must(conn.Close())
	s.close()
	s.put("BOARD/b", "k", 8)
	s.putDatabase("Board/c", `CREATE TABLE later (n); INSERT INTO later VALUES (9)`)
	s.wantNote(s.update(), `is named "BOARD._storage_3"`)
	s.want(`SELECT (SELECT value FROM "BOARD._storage_3"), (SELECT value FROM "Board._storage"),
		(SELECT n FROM "Board.later_2")`, "8|7|9")
}

func TestDamagedDatabaseStopsNoOther(t *testing.T) {
	s := newSite(t)
	const script = `CREATE TABLE t (n); INSERT INTO t VALUES (%d)`
	for _, object := range []string{"Box/a", "Box/b", "Box/c"} {
		s.putDatabase(object, fmt.Sprintf(script, 1))
	}
	s.update()

	ws := s.makePages("Box/a", `CREATE TABLE new (m); INSERT INTO new VALUES (1);`+
		fmt.Sprintf(script, 2))
	ws[len(ws)-1].Value = bytes.Repeat([]byte{0xee}, pagefile.PageSize)
	s.commit("Box/a", ws...)
	s.commit("Box/b", shard.Write{Key: shard.AppendPageKey(nil, "Box", "b", pagefile.HeadKey),
		Value: []byte{0x81}})
	s.putDatabase("Box/c", `CREATE TABLE new (m); INSERT INTO new VALUES (3);`+fmt.Sprintf(script, 3))
	if r := s.update(); r.DamagedCount != 2 || r.Damaged[0].Object != "Box/a" {
		t.Errorf("%+v", r)
	}
	s.want(`SELECT _object, n FROM "Box.t" ORDER BY 1`, "a|1; b|1; c|3")
	s.want(`SELECT * FROM "Box.new"`, "c|3")
	s.want(`SELECT key FROM _objects WHERE error IS NOT NULL`, "a; b")

	s.put("Box/a", "k", 1)
	if r := s.update(); r.DamagedCount != 2 {
		t.Errorf("a write to the storage has hidden the damage: %+v", r)
	}
	s.putDatabase("Box/a", fmt.Sprintf(script, 4))
	s.remove("Box/b")
	if r := s.update(); r.DamagedCount != 0 {
		t.Errorf("after the repair: %+v", r)
	}
	s.want(`SELECT _object, n FROM "Box.t" ORDER BY 1`, "a|4; c|3")
}

func TestTooManyColumnsAreOneObjectsFault(t *testing.T) {
	slowtest.Only(t)
	s := newSite(t)
	var columns []string
	for i := range maxColumns {
		columns = append(columns, fmt.Sprint("c", i))
	}
	s.putDatabase("Wide/a", `CREATE TABLE t (n); INSERT INTO t VALUES (1)`)
	s.putDatabase("Wide/b", fmt.Sprintf(`CREATE TABLE t (%s)`, strings.Join(columns, ", ")))
	if r := s.update(); r.DamagedCount != 1 || !strings.Contains(r.Damaged[0].Error, "1999 columns") {
		t.Errorf("%+v", r)
	}
	s.want(`SELECT * FROM "Wide.t"`, "a|1")
}

func TestColumnsMayBeNamedLikeTheRowid(t *testing.T) {
	s := newSite(t)
	s.putDatabase("Shop/a", `CREATE TABLE t (oid, n); INSERT INTO t VALUES ('order', 1)`)
	s.putDatabase("Shop/b", `CREATE TABLE t (n, ROWID); INSERT INTO t VALUES (2, 'row')`)
	s.wantNote(s.update(), `"ROWID_2"`)
	s.want(`SELECT oid, n, rowid_2 FROM "Shop.t"`, "order|1|; |2|row")
}

// SQLite takes a table for a shadow by its name alone.
func TestExternalContentIsNoShadow(t *testing.T) {
	s := newSite(t)
	s.putDatabase("Doc/a", `CREATE TABLE docs_content (id INTEGER PRIMARY KEY, body);
		INSERT INTO docs_content VALUES (1, 'real');
		CREATE VIRTUAL TABLE docs USING fts5(body, content = 'docs_content', content_rowid = 'id')`)
	s.update()
	s.want(`SELECT body FROM "Doc.docs_content"`, "real")
}
