package stored

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/store/shard"
)

// Unfinished reports whether an import has stored only a part of an object.
func Unfinished(r shard.Reader, id actor.ID) (bool, error) {
	value, ok, err := r.Get(shard.ImportKey(id.Class, id.Key))
	return ok && !shard.IsFold(value), err
}

// AwaitingImport returns an object that is half imported, or whose alarm or work an import holds.
// It returns the zero ID if there is none.
func AwaitingImport(r shard.Reader) (id actor.ID, err error) {
	start, end := shard.ImportRange()
	err = r.Scan(start, end, false, func(key, value []byte) bool {
		if shard.IsFold(value) {
			return true
		}
		id.Class, id.Key, _ = shard.ParseImportKey(key)
		return false
	})
	start, end = alarm.HeldRange()
	if err == nil && id.IsZero() {
		err = r.Scan(start, end, false, func(key, _ []byte) bool {
			_, id.Class, id.Key, _, _ = shard.ParseDueKey(key)
			return false
		})
	}
	return id, err
}
