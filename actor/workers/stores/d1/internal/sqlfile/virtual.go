package sqlfile

import (
	"strings"

	"github.com/ringfence/ringfence/actor/internal/sqlscan"
)

// Virtual is the definition of a virtual table.
type Virtual struct {
	Table   string            // folded
	Module  string            // folded
	Options map[string]string // its arguments of the form NAME = VALUE, folded
}

// ParseVirtual reads a CREATE VIRTUAL TABLE statement.
func ParseVirtual(text string) (v Virtual, ok bool) {
	t := FindTarget(text)
	c := &cursor{text, t.Rest}
	if t.Verb != "CREATE VIRTUAL TABLE" || !c.accept("USING") {
		return v, false
	}
	v = Virtual{t.Table, Fold(sqlscan.Unquote(c.readToken())), map[string]string{}}
	for token := c.readToken(); token != ""; token = c.readToken() {
		if c.accept("=") {
			value := c.readToken()
			if value == "," || value == ")" {
				value = ""
			}
			v.Options[Fold(token)] = Fold(sqlscan.Unquote(value))
		}
	}
	return v, true
}

// ListShadows returns the endings of the tables in which the module keeps the table's data. It
// knows the modules that D1 has.
func (v Virtual) ListShadows() []string {
	switch v.Module {
	case "rtree", "rtree_i32", "geopoly":
		return []string{"_node", "_parent", "_rowid"}
	case "fts5":
		all := []string{"_config", "_data", "_idx"}
		// Otherwise these names are free, and a user's table may have them.
		_, elsewhere := v.Options["content"]
		if !elsewhere || v.Options["contentless_unindexed"] == "1" {
			all = append(all, "_content")
		}
		if v.Options["columnsize"] != "0" {
			all = append(all, "_docsize")
		}
		return all
	}
	return nil
}

// ReadDeclaration returns the CREATE VIRTUAL TABLE statement that a dump of sqlite3 inserts into
// the table of the schema, or "" if text does anything else.
func ReadDeclaration(text string) string {
	t := FindTarget(text)
	if t.Verb != "INSERT" || t.Table != "sqlite_schema" && t.Table != "sqlite_master" {
		return ""
	}
	c := &cursor{text, t.Rest}
	c.skipTo("VALUES")
	var create string
	for wanted := range strings.FieldsSeq("( 'table' , ? , ? , 0 , ? )") {
		token := c.readToken()
		if wanted == "?" {
			create = sqlscan.Unquote(token)
		} else if token != wanted {
			return ""
		}
	}
	b := findBounds(create) // SQLite would read only its first statement
	if _, ok := ParseVirtual(create); !ok || b.isComplete || c.readToken() != "" {
		return ""
	}
	return create
}
