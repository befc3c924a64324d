package sqlite

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

func fileWith(t testing.TB, statements string) []byte {
	path := filepath.Join(t.TempDir(), "db")
	conn, err := sqlite3.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	if err := conn.Exec("PRAGMA synchronous = OFF;" + statements); err != nil {
		t.Fatal(err)
	}
	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestReadSchemaFindsEveryRowWhole(t *testing.T) {
	var views []string
	for _, size := range []int{0, 100, 3000, 4500, 8000, 8200, 20_000} {
		views = append(views, fmt.Sprintf("CREATE VIEW v%d AS SELECT '%*d'", size, size, size))
	}
	for size := 4000; size < 4020; size++ { // around the largest row without an overflow page
		views = append(views, fmt.Sprintf("CREATE VIEW v%d AS SELECT '%*d'", size, size, size))
	}

	schema, err := readSchema(bytes.NewReader(fileWith(t, strings.Join(views, ";"))))
	for _, view := range views {
		if !bytes.Contains(schema, []byte(view)) {
			t.Errorf("the schema lacks %.20s (%v)", view, err)
		}
	}
}

func TestReadSchemaRefusesUnusualFiles(t *testing.T) {
	for _, first := range []string{
		"PRAGMA encoding = 'UTF-16'",
		"PRAGMA auto_vacuum = FULL",
		"PRAGMA page_size = 8192",
		"CREATE VIEW v AS SELECT '" + strings.Repeat(" ", maxSchemaPages*pagefile.PageSize) + "'",
	} {
		schema, err := readSchema(bytes.NewReader(fileWith(t, first+"; CREATE TABLE t (a)")))
		if schema != nil || err != nil {
			t.Errorf("%.30s: got %d bytes, %v", first, len(schema), err)
		}
	}
}

func FuzzReadSchema(f *testing.F) {
	f.Add(fileWith(f, "CREATE VIEW v AS SELECT '"+strings.Repeat(" ", 5000)+"'"))
	circle := fileWith(f, "CREATE TABLE t (a)")
	copy(circle[headerSize:], []byte{0: interiorPage, lastChildAt + 3: 2})
	copy(circle[pagefile.PageSize:], []byte{0: interiorPage, lastChildAt + 3: 2})
	f.Add(circle)

	f.Fuzz(func(t *testing.T, file []byte) {
		schema, _ := readSchema(bytes.NewReader(file))
		if len(schema) > 2*maxSchemaPages*pagefile.PageSize {
			t.Errorf("the schema has %d bytes", len(schema))
		}
	})
}
