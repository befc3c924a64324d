package sqlite

import (
	"testing"

	"github.com/ncruces/go-sqlite3"
)

func TestEachNameOfAModuleLoadsIt(t *testing.T) {
	conn, err := sqlite3.Open(":memory:")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	const names = `SELECT name FROM pragma_function_list UNION SELECT name FROM pragma_module_list`
	if err := conn.Exec(`CREATE TABLE builtin AS ` + names); err != nil {
		t.Fatal(err)
	}
	if err := registerModules(conn); err != nil {
		t.Fatal(err)
	}
	st, _, err := conn.Prepare(names + ` EXCEPT SELECT name FROM builtin`)
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()

	count := 0
	for ; st.Step(); count++ {
		if !namesModule(st.ColumnRawText(0)) {
			t.Errorf("moduleWords lacks %s", st.ColumnText(0))
		}
	}
	if count == 0 || st.Err() != nil {
		t.Errorf("the modules have %d names (%v)", count, st.Err())
	}
}
