package mirror

import (
	"bytes"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/store/shard"
)

// keyNames has the classes of Workers. It is the only part of the deployments that the state has.
var keyNames = append(shard.ObjectPrefix(deploy.TableID.Class, deploy.TableID.Key),
	deploy.KeyNames...)

// workerClasses is plan.Names without its secrets, which must not reach the mirror's disk.
type workerClasses struct {
	Classes map[string]struct {
		Worker  string `json:"worker"`
		Export  string `json:"export"`
		Deleted bool   `json:"deleted"`
	} `json:"classes"`
}

// selectNames returns the state's form of a write, if it changes keyNames.
func selectNames(w shard.Write) (_ shard.Write, ok bool) {
	if !bytes.Equal(w.Key, keyNames) && !(w.IsRange() && w.Removes(keyNames)) {
		return w, false
	}

	var names workerClasses
	if w.Delete || actor.Unmarshal(w.Value, &names) != nil {
		return shard.Write{Key: keyNames, Delete: true}, true
	}
	w.Value, _ = actor.Marshal(names) // strings and booleans cannot fail
	return w, true
}

func (r *round) copyWorkerClasses() error {
	if err := r.file.exec(`DELETE FROM _mirror_classes`); err != nil {
		return err
	}
	b, ok, err := r.state.Get(keyNames)
	if !ok {
		return err
	}
	var names workerClasses
	if err := actor.Unmarshal(b, &names); err != nil {
		return stateError{err}
	}

	for name, c := range names.Classes {
		if c.Worker == "" || !r.state.classes.has(name) && !r.state.classes.has(c.Export) {
			continue
		}
		var deleted int64
		if c.Deleted {
			deleted = 1
		}
		err := r.file.exec(`INSERT INTO _mirror_classes VALUES (?, ?, ?, ?)`,
			name, c.Worker, c.Export, deleted)
		if err != nil {
			return err
		}
	}
	return nil
}

// noteClasses tells where the file differs from what the code of a Worker suggests.
//
// The objects of a deleted class stay, as they do in the cluster. A Go class may have taken them
// over, and the backup does not show that.
func (r *round) noteClasses() error {
	rows, err := r.file.queryRows(`SELECT class, worker, export, deleted FROM _mirror_classes AS c
		WHERE CASE WHEN deleted
		THEN EXISTS (SELECT 1 FROM _objects AS o WHERE o.class = c.class AND NOT o.deleted)
		ELSE class <> export AND NOT EXISTS (SELECT 1 FROM _objects AS o WHERE o.class = c.export) END
		ORDER BY class`)
	for _, row := range rows {
		if asInt(row[3]) != 0 {
			r.note("the Worker %s has deleted class %s, but the cluster and the file still have its "+
				"objects; unless a Go class uses them, remove them with `ringfence delete %[2]s --all`",
				row[1], row[0])
		} else if !r.state.classes.has(asText(row[0])) {
			r.note("class %s of the Worker %s is %s in the cluster; to mirror it, remove the file, "+
				"and name %[3]s instead", row[2], row[1], row[0])
		}
	}
	return err
}
