package convert

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor"
	_ "github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/exportfile"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type pages map[string][]byte

func (p pages) Page(_ context.Context, key string) ([]byte, bool, error) {
	return p[key], p[key] != nil, nil
}

func (pages) WritePages(context.Context, []actor.Entry) error { return os.ErrPermission }

// describe returns the error of fill, or each line's object and number of keys, and the table t.
func describe(t *testing.T, fill func(*Export) error) (text string) {
	x, err := NewExport()
	check(t, err)
	defer x.Close()
	if err := fill(x); err != nil {
		return err.Error()
	}
	db := pages{}
	for l, err := range x.Lines() {
		check(t, err)
		e, err := ops.DecodeExported(l.JSON)
		check(t, err)
		text += fmt.Sprintf("%.5s:%d ", e.Object, len(e.Storage))
		for _, p := range e.Pages {
			db[string(p.Name)] = p.Value
		}
	}
	if len(db) > 0 {
		check(t, pagefile.Read(t.Context(), db, "SELECT * FROM t", func(_ []string, row []any) error {
			text += fmt.Sprint(row)
			return nil
		}))
	}
	return text + strings.Join(x.Warnings, "") + "."
}

func TestDumpIsConvertedOrNamesItsLine(t *testing.T) {
	const named, unnamed = `{"object":"P/a","id":"HEX"}` + "\r\n", `{"object":"P/#HEX","id":"HEX"}` + "\n"
	const begun = `{"object":"P/a","more":true,"storage":[{"key":"b","value":1}]}` + "\n"
	var keys []string
	for i := range partKeys + 1 {
		keys = append(keys, fmt.Sprintf(`{"key":"%d","value":0}`, i))
	}
	fill := strings.NewReplacer("HEX", strings.Repeat("AB", 32), "KEYS", strings.Join(keys, ","),
		"OTHER", filepath.Join(t.TempDir(), "other"))
	for _, c := range [][2]string{
		{"\ufeff" + named + unnamed, "P/a:0 P/#ab:1 ."},
		{`{"object":"Q/q"}` + "\n" + unnamed, "Q/q:0 P/#ab:1 ."},
		{`{"object":"P/a","sql":[],"storage":[KEYS]}`, "P/a:2000 P/a:1 ."},
		{begun + `{"object":"P/a","part":true,"sql":["PRAGMA defer_foreign_keys=TRUE; BEGIN",` +
			`"CREATE TABLE t (a); INSERT INTO t VALUES (7); COMMIT"]}`, "P/a:1 [7]."},
		{unnamed + named, "line 2: cannot import P/a: an earlier line"},
		{`{"object":"P/a","id":"12"}`, "want 64 hexadecimal"},
		{`{"object":"P/#12","id":"HEX"}`, "its key differs"},
		{`{"object":"P/a","id":"HEX","keys":[]}`, `unknown field "keys"`},
		{begun, "not complete after line 1"},
		{begun + `{"object":"P/a","part":true,"storage":[{"key":"a","value":1}]}`, "out of order"},
		{begun + `{"object":"P/a","part":true,"sql":"SELEC"}`, "line 2: cannot import P/a: cannot run"},
		{`{"object":"P/a","sql":"ATTACH 'OTHER' AS o"}`, "not authorized"},
		{`{"object":"P/a","sql":"SELECT 1\u0000; SELECT 2"}`, "NUL"},
	} {
		got := describe(t, func(x *Export) error {
			r := exportfile.NewReader(strings.NewReader(fill.Replace(c[0])))
			return x.AddDump(t.Context(), r.Lines(), func(int) {})
		})
		if !strings.Contains(got, c[1]) {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
	}
}

func TestDatabaseIsConvertedOrRefused(t *testing.T) {
	for _, c := range []struct {
		setup string
		cut   int
		want  string
	}{
		{"PRAGMA page_size = 1024", 0, "[7]."},
		{"PRAGMA page_size = 8192; PRAGMA journal_mode = WAL", 0, "[7]."}, // the row is in the log
		{"CREATE TABLE _cf_KV (key)", 0, "[7]."},
		{"CREATE TABLE _cf_KV AS SELECT 1", 0, "_cf_KV has keys"},
		{"CREATE TABLE _cf_METADATA AS SELECT 1 AS key, 2 AS value", 0, "[7]the alarm"},
		{"", 1, "copy it again"},
		{"", 4096, "malformed"},
		{"", 8192, "not a SQLite database"},
	} {
		path := filepath.Join(t.TempDir(), "db")
		db, err := sqlite3.Open(path)
		check(t, err)
		check(t, db.Exec("PRAGMA synchronous = OFF;"+c.setup+"; CREATE TABLE t AS SELECT 7"))
		file, err := os.ReadFile(path)
		check(t, err)
		got := describe(t, func(x *Export) error {
			o := x.BeginObject(0, ops.Exported{Object: "P/a"})
			defer o.Discard()
			return cmp.Or(o.CopyDatabase(t.Context(), bytes.NewReader(file[:len(file)-c.cut]), path),
				o.Finish(t.Context()))
		})
		check(t, db.Close())
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestOnlyCopyOfKeysAndAlarmIsNotPutAtRisk(t *testing.T) {
	slowtest.Only(t)
	alarm := &ops.Alarm{At: time.Unix(2e9, 0)}
	for _, c := range []struct {
		alarm       *ops.Alarm
		keys, bytes int
		want        string
	}{
		{alarm, 1, 1, "P/a:1 [7]."},
		{nil, 1, keptBytes, "P/a:1 P/a:0 [7]."},
		{alarm, 0, keptBytes, "would lose the object's alarm"},
		{nil, keptKeys + 1, 1, "would lose the object's keys"},
	} {
		got := describe(t, func(x *Export) (err error) {
			o := x.BeginObject(0, ops.Exported{Object: "P/a", Alarm: c.alarm})
			defer o.Discard()
			o.OnlyCopy = true
			for i := range c.keys {
				err = cmp.Or(err, o.AddKeys(ops.Entry{Key: value.Text(fmt.Sprintf("%04d", i)),
					Value: []byte{1}}))
			}
			return cmp.Or(err, o.runSQL(t.Context(), fmt.Sprintf("CREATE TABLE t AS SELECT 7;"+
				"CREATE TABLE big AS SELECT randomblob(%d)", c.bytes*9/8)), o.Finish(t.Context()))
		})
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// The log beside the file may have the latest commits.
func TestUnresolvedPathHidesNoLog(t *testing.T) {
	dir := t.TempDir()
	path, loop := filepath.Join(dir, "a.db"), filepath.Join(dir, "loop")
	conn, err := sqlite3.Open(path)
	check(t, err)
	check(t, cmp.Or(conn.Exec(`CREATE TABLE t (n)`), conn.Close(), os.Symlink(loop, loop)))
	file, err := os.ReadFile(path)
	check(t, err)

	for path, works := range map[string]bool{loop: false, filepath.Join(dir, "pipe"): true} {
		x, err := NewExport()
		check(t, err)
		o := x.BeginObject(0, ops.Exported{Object: "Map/a"})
		if err := o.CopyDatabase(t.Context(), bytes.NewReader(file), path); (err == nil) != works {
			t.Errorf("%s: %v", path, err)
		}
		o.Discard()
		check(t, x.Close())
	}
}
