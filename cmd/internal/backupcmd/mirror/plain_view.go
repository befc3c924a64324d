package mirror

import (
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/admin/value/plain"
)

const plainView = "_plain"

// plainValues has only the values whose plain form differs, so the others take no space twice. Its
// _object is CLASS/KEY.
var plainValues = &table{name: "_mirror_plain",
	columns: map[string]string{"key": "key", "value": "value"}}

// specialMark is in the JSON of each value that is not plain: see package value.
const specialMark = `{"$`

// createView ignores plainValues once 0.5.0 has run a round, which leaves them stale.
const createView = `CREATE VIEW %s AS
	SELECT s._object AS _object, s.key AS key, coalesce(p.value, s.value) AS value FROM %s AS s
	LEFT JOIN (SELECT * FROM _mirror_plain
		WHERE (SELECT round FROM _mirror) = (SELECT round FROM _mirror_derived)) AS p
	ON p._object = '%s/' || s._object AND p.key = s.key
	WHERE hex(s.key) <> '%X' AND (substr(s._object, 1, 1) <> '#' OR hex(s.key) <> '%X')`

// addPlainView creates the view of a class's storage, unless it has one.
func (r *round) addPlainView(class, storage string) error {
	v, err := r.file.queryRow(`SELECT 1 FROM _mirror_views WHERE class = ?`, class)
	if v != nil || err != nil {
		return err
	}

	name, err := r.nameTable(class, plainView, false)
	if err != nil {
		return err
	}
	if err := r.file.exec(`INSERT INTO _mirror_views VALUES (?, ?)`, name, class); err != nil {
		return err
	}
	return r.file.exec(fmt.Sprintf(createView, quote(name), quote(storage),
		strings.ReplaceAll(class, "'", "''"), program.AlarmChainKey, program.OldIDKey))
}

func (r *round) plainJSON(id actor.ID, stored []byte) string {
	text, err := plain.JSON(stored)
	if err != nil {
		r.note("a value of %v is null in the view %s: %v", id, plainView, err)
	}
	return text
}
