package mirror

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/store/shard"
)

var storageColumns = []string{"key", "value"}

// storage is the copying of one object's keys.
type storage struct {
	*round
	id      actor.ID
	prefix  []byte // of its keys in the state
	table   *table
	entries *table // nil unless the object is a KV namespace
}

func (r *round) openStorage(id actor.ID) (s *storage, err error) {
	s = &storage{round: r, id: id, prefix: shard.ObjectPrefix(id.Class, id.Key)}
	s.table, err = r.findTable(id.Class, storageTable, storageColumns, true)
	if err == nil && id.Class == binding.ClassKV {
		s.entries, err = r.findTable(id.Class, kvTable, kvColumns, true)
	}
	return s, err
}

func (r *round) removeStorage(id actor.ID) error {
	s, err := r.openStorage(id)
	if err != nil {
		return err
	}
	return s.removeAll()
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
		return r.state.eachTouchedKey(id, s.copyKey)
	}
	return nil
}

func (s *storage) removeAll() error {
	tables := []string{s.table.name}
	if s.entries != nil {
		tables = append(tables, s.entries.name)
	}
	return s.removeRows(s.id, tables)
}

func (s *storage) copyAll() error {
	if err := s.removeAll(); err != nil {
		return err
	}
	return scan(s.reader, shard.PrefixRange(s.prefix), func(key, stored []byte) error {
		return s.add(string(key[len(s.prefix):]), stored)
	})
}

func (s *storage) copyKey(name string) error {
	if err := s.removeKey(s.table, name); err != nil {
		return err
	}
	if key, isHead := strings.CutPrefix(name, kvHeadPrefix); isHead && s.entries != nil {
		if err := s.removeKey(s.entries, key); err != nil {
			return err
		}
	}

	stored, ok, err := s.get(name)
	if !ok {
		return err
	}
	return s.add(name, stored)
}

func (s *storage) get(name string) ([]byte, bool, error) {
	return s.reader.Get(fmt.Appendf(nil, "%s%s", s.prefix, name))
}

func (s *storage) removeKey(t *table, name string) error {
	return s.file.exec(`DELETE FROM `+quote(t.name)+` WHERE _object = ? AND key = ?`, s.id.Key,
		textOrBlob(name))
}

func (s *storage) add(name string, stored []byte) error {
	if isLedger(s.id.Class, []byte(name)) { // the parts of a large event may have such keys
		return nil
	}
	if s.entries != nil {
		key, isHead := strings.CutPrefix(name, kvHeadPrefix)
		if !isHead {
			return nil // the other records may belong to values that were replaced
		}
		if err := s.addEntry(key, stored); err != nil {
			return err
		}
	}

	return s.insert(`INSERT INTO `+quote(s.table.name)+` (_object, key, value) VALUES (?, ?, ?)`,
		s.id.Key, textOrBlob(name), formatJSON(stored))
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
