package mirror

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/store/shard"
)

var storageColumns = []string{"key", "value"}

// storage is the copying of the keys of one object or facet.
type storage struct {
	*round
	id      actor.ID
	prefix  []byte // of its keys in the state
	nests   bool   // keys that look like a facet's are not its own
	targets []target
}

// target is a table that has at most one row for each key of an object.
type target struct {
	table   *table
	object  string   // the value of _object
	columns []string // the first is the key
	trimmed string   // the prefix that keys lose
	// values returns the other columns, or nil if the key has no row.
	values func(key string, stored []byte) ([]any, error)
}

func (r *round) openStorage(id actor.ID) (*storage, error) {
	s := &storage{round: r, id: id, prefix: shard.ObjectPrefix(id.Class, id.Key)}
	var err error
	if s.nests, err = r.hasFacetKeys(id.Class); err != nil {
		return nil, err
	}

	shown := fileID(id)
	t, err := r.findTable(shown.Class, storageTable, storageColumns, true)
	s.targets = []target{
		{t, shown.Key, storageColumns, "", exportedValue},
		{plainValues, shown.String(), storageColumns, "", s.plainValue},
	}
	if err == nil && id.Class == binding.ClassKV {
		t, err = r.findTable(id.Class, kvTable, kvColumns, true)
		s.targets = append(s.targets, target{t, id.Key, kvColumns, kvHeadPrefix, s.entry})
	}
	return s, err
}

func (r *round) removeStorage(id actor.ID) error {
	s, err := r.openStorage(id)
	if err != nil {
		return err
	}

	for _, t := range s.targets {
		err := r.file.exec(`DELETE FROM `+quote(t.table.name)+` WHERE _object = ?`, t.object)
		if err != nil {
			return err
		}
	}
	return nil
}

// copyStorage copies all keys of an object, or those that have notes. So a change of one key in a
// million costs one row.
func (r *round) copyStorage(id actor.ID, t touch) error {
	s, err := r.openStorage(id)
	switch {
	case err != nil:
		return err
	case t&touchStorage != 0:
		return s.copyAll()
	case t&touchKeys != 0:
		return s.copyTouchedKeys()
	}
	return nil
}

func (s *storage) copyAll() error {
	for _, t := range s.targets {
		inserted, err := s.replaceRows(t.table, t.object, t.columns, s.rows(t))
		if err != nil {
			return err
		}
		s.count(t, inserted)
	}
	return nil
}

func (s *storage) rows(t target) rowSource {
	return func(yield func([]any) error) error {
		return s.scanKeys(func(name string, stored []byte) error {
			if !s.isMirrored(name) {
				return nil
			}

			name = strings.TrimPrefix(name, t.trimmed)
			values, err := t.values(name, stored)
			if values == nil {
				return err
			}
			return yield(append([]any{textOrBlob(name)}, values...))
		})
	}
}

// scanKeys calls fn for its own keys, until fn fails. Each key is copied once: if a facet's keys do
// not count as such, they are the object's.
func (s *storage) scanKeys(fn func(name string, value []byte) error) (err error) {
	items := stored.Items
	if s.nests {
		items = stored.OwnItems
	} else if shard.IsNested(s.id.Key) {
		return nil
	}

	failed := items(s.reader, s.id, "", "", func(name string, value []byte) bool {
		err = fn(name, value)
		return err == nil
	})
	return errors.Join(failed, err)
}

func (s *storage) copyKey(name string) error {
	if !s.isMirrored(name) {
		return nil
	}
	stored, exists, err := s.get(name)
	if err != nil {
		return err
	}

	for _, t := range s.targets {
		key := strings.TrimPrefix(name, t.trimmed)
		err := s.file.exec(`DELETE FROM `+quote(t.table.name)+` WHERE _object = ? AND key = ?`,
			t.object, textOrBlob(key))
		if err == nil && exists {
			err = s.add(t, key, stored)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *storage) add(t target, key string, stored []byte) error {
	values, err := t.values(key, stored)
	if values == nil {
		return err
	}

	s.count(t, 1)
	return s.file.exec(insertStatement(t.table, t.columns),
		append([]any{t.object, textOrBlob(key)}, values...)...)
}

func (s *storage) count(t target, inserted int64) {
	if t.table != plainValues {
		s.result.Rows += inserted
	}
}

func (s *storage) get(name string) ([]byte, bool, error) {
	return s.reader.Get(fmt.Appendf(nil, "%s%s", s.prefix, name))
}

func (s *storage) isMirrored(name string) bool {
	if s.id.Class == binding.ClassKV { // its other records may belong to values that were replaced
		return strings.HasPrefix(name, kvHeadPrefix)
	}
	return !isLedger(s.id.Class, []byte(name)) // the parts of a large event may have such keys
}

func exportedValue(_ string, stored []byte) ([]any, error) { return []any{formatJSON(stored)}, nil }

func (s *storage) plainValue(_ string, stored []byte) ([]any, error) {
	if !strings.Contains(formatJSON(stored), specialMark) {
		return nil, nil
	}
	return []any{s.plainJSON(fileID(s.id), stored)}, nil
}

func formatJSON(stored []byte) string {
	text, _ := value.Value(stored).MarshalJSON() // it never fails
	return string(text)
}

// textOrBlob keeps bytes that are not UTF-8 from being text, on which most readers fail.
func textOrBlob(s string) any {
	if utf8.ValidString(s) {
		return s
	}
	return []byte(s)
}
