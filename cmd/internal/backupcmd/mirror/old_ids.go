package mirror

import (
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/store/shard"
)

// An alias leads from an ID of Cloudflare to a named object: see program.OldIDKey. Its record is in
// the storage's table, but it has no row in _objects, or each moved object would count twice.

// isAliasRecord is an SQL condition on a row of a storage's table.
const isAliasRecord = `_object >= '#' AND _object < '$' AND key = ? AND value ->> '$' <> _object`

func mayBeAlias(id actor.ID) bool { return strings.HasPrefix(id.Key, "#") }

func (r *round) isAlias(id actor.ID) (bool, error) {
	if !mayBeAlias(id) {
		return false, nil
	}

	var target string
	b, ok, err := r.reader.Get(append(shard.ObjectPrefix(id.Class, id.Key), program.OldIDKey...))
	return ok && actor.Unmarshal(b, &target) == nil && target != id.Key, err
}

// removeAliasRecords prepares for copying all objects, which finds stale rows through _objects.
func (r *round) removeAliasRecords(_, storage string) error {
	return r.file.exec(`DELETE FROM `+quote(storage)+` WHERE `+isAliasRecord,
		[]byte(program.OldIDKey))
}

// unlistAliases removes the rows that 0.5.0 has given them in _objects.
func (r *round) unlistAliases(class, storage string) error {
	return r.file.exec(`DELETE FROM _objects WHERE class = ? AND NOT deleted AND tables = '[]'
		AND key IN (SELECT _object FROM `+quote(storage)+` WHERE `+isAliasRecord+`)`,
		class, []byte(program.OldIDKey))
}
