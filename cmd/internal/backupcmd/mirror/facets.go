package mirror

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/store/shard"
)

// The file shows the facets of a class as the objects of another class, CLASS:facets. They run
// other code, so their rows must not appear in a query about the class's own tables. The value of
// _object is a JSON list with the object's key and the facet's path. _facets has a row for each
// facet that has keys or a database, and a change to one marks its object as changed.

// facetsSuffix has a character that no class has.
const facetsSuffix = ":facets"

const createFacets = `CREATE TABLE IF NOT EXISTS _facets (class TEXT NOT NULL, key TEXT NOT NULL,
	facet TEXT NOT NULL, changed INTEGER, error TEXT, tables TEXT, PRIMARY KEY (class, key, facet))`

const createFacetErrors = `CREATE INDEX IF NOT EXISTS _mirror_facet_errors ON _facets (class, key)
	WHERE error IS NOT NULL`

// fileID returns the names in the file for an object or a facet of the state.
func fileID(id actor.ID) actor.ID {
	if !shard.IsNested(id.Key) {
		return id
	}

	root, nesting, _ := strings.Cut(id.Key, "\x00")
	path, _ := stored.CutPath(nesting + "\x00")
	names := []string{root}
	for _, name := range path {
		names = append(names, escapeInvalid(name))
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // as SQLite's json_array
	_ = e.Encode(names)    // strings cannot fail
	return actor.ID{Class: id.Class + facetsSuffix, Key: strings.TrimSpace(b.String())}
}

// escapeInvalid keeps names apart that differ only in bytes that are not UTF-8.
func escapeInvalid(name string) string {
	if utf8.ValidString(name) {
		return name
	}

	var b strings.Builder
	for _, c := range []byte(name) {
		if c < utf8.RuneSelf {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}

// hasFacetKeys reports whether a class is a Worker's. Any other may itself store keys that look
// like a facet's.
func (r *round) hasFacetKeys(class string) (bool, error) {
	if r.scripts == nil {
		var err error
		if r.scripts, err = r.listScripts(); err != nil {
			return false, err
		}
	}
	return r.scripts[class], nil
}

func (r *round) listScripts() (map[string]bool, error) {
	rows, err := r.file.queryRows(`SELECT class FROM _mirror_classes`)
	all := make(map[string]bool, len(rows))
	for _, row := range rows {
		all[asText(row[0])] = true
	}
	return all, err
}

// updateWorkerClasses is copyWorkerClasses in a round that relies on the notes. Objects may be
// imported before their Worker is deployed, and only then do their facets' keys show as such.
func (r *round) updateWorkerClasses() error {
	before, err := r.listScripts()
	if err != nil {
		return err
	}
	if err := r.copyWorkerClasses(); err != nil {
		return err
	}
	if r.scripts, err = r.listScripts(); err != nil {
		return err
	}

	for _, classes := range []map[string]bool{before, r.scripts} {
		for class := range classes {
			if before[class] == r.scripts[class] {
				continue
			}
			if err := r.copyObjectsWithFacets(class); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *round) copyObjectsWithFacets(class string) error {
	for q, more := (stored.Query{Class: class, Limit: pageObjects}), true; more; {
		var ids []actor.ID
		var err error
		if ids, more, err = stored.Objects(r.state, q); err != nil {
			return err
		}
		for _, q.After = range ids {
			has := false
			err := stored.EachNested(r.reader, q.After, nil, func([]string) bool {
				has = true
				return false
			})
			if err == nil && has {
				err = r.copyObject(q.After, touchStorage)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// copyFacets brings the facets of an object up to date: all of them, or those that have notes.
func (r *round) copyFacets(id actor.ID, t touch) error {
	if t&touchStorage != 0 {
		return r.copyAllFacets(id)
	} else if t < touchKeys {
		return nil
	}

	return r.state.eachNote(id, touchFacet, func(nesting string) error {
		path, _ := stored.CutPath(nesting)
		return r.copyFacet(stored.NestedID(id, path), touchDatabase)
	})
}

func (r *round) copyAllFacets(id actor.ID) error {
	stale, err := r.listFacets(id)
	if err != nil {
		return err
	}

	var failed error
	err = stored.EachNested(r.reader, id, nil, func(path []string) bool {
		facet := stored.NestedID(id, path)
		delete(stale, fileID(facet))
		failed = r.copyFacet(facet, touchStorage|touchDatabase)
		return failed == nil
	})
	if err := errors.Join(err, failed); err != nil {
		return err
	}
	return r.removeFacets(id, stale)
}

// listFacets returns the facets that the file has of an object, with their tables.
func (r *round) listFacets(id actor.ID) (map[actor.ID][]string, error) {
	rows, err := r.file.queryRows(`SELECT facet, tables FROM _facets WHERE class = ? AND key = ?`,
		id.Class, id.Key)
	all := make(map[actor.ID][]string, len(rows))
	for _, row := range rows {
		var tables []string
		if err := json.Unmarshal([]byte(asText(row[1])), &tables); err != nil {
			return nil, err
		}
		all[actor.ID{Class: id.Class + facetsSuffix, Key: asText(row[0])}] = tables
	}
	return all, err
}

// removeFacets removes facets of an object, which have their names in the file.
func (r *round) removeFacets(id actor.ID, facets map[actor.ID][]string) error {
	for facet, tables := range facets {
		if err := r.removeRows(facet, tables); err != nil {
			return err
		}
		if err := r.removeStorage(facet); err != nil {
			return err
		}
		err := r.file.exec(`DELETE FROM _facets WHERE class = ? AND key = ? AND facet = ?`,
			id.Class, id.Key, facet.Key)
		if err != nil {
			return err
		}
	}
	return nil
}

// copyFacet copies all keys of a facet, its database, both or neither, and updates its row.
func (r *round) copyFacet(id actor.ID, t touch) error {
	if err := context.Cause(r.ctx); err != nil {
		return err
	}

	root, shown := actor.ID{Class: id.Class, Key: shard.RootKey(id.Key)}, fileID(id)
	old, err := r.file.queryRow(`SELECT error, tables FROM _facets
		WHERE class = ? AND key = ? AND facet = ?`, root.Class, root.Key, shown.Key)
	var row objectRow
	if old != nil {
		row.problem = asText(old[0])
		err = json.Unmarshal([]byte(asText(old[1])), &row.tables)
	}
	if err != nil {
		return err
	}

	switch exists, err := r.hasOwnData(id); {
	case err != nil || !exists && old == nil:
		return err
	case !exists:
		return r.removeFacets(root, map[actor.ID][]string{shown: row.tables})
	}
	if err := r.copyData(id, t, &row); err != nil {
		return err
	}

	tables, err := json.Marshal(append([]string{}, row.tables...))
	if err != nil {
		return err
	}
	return r.file.exec(`REPLACE INTO _facets VALUES (?, ?, ?, ?, ?, ?)`,
		root.Class, root.Key, shown.Key, r.next.round, orNull(row.problem), string(tables))
}

// hasOwnData reports whether a facet has a database or a key.
func (r *round) hasOwnData(id actor.ID) (has bool, _ error) {
	head, err := stored.Page(r.reader, id, pagefile.HeadKey)
	if head != nil || err != nil {
		return head != nil, err
	}
	if nests, err := r.hasFacetKeys(id.Class); !nests {
		return false, err
	}

	err = stored.OwnItems(r.reader, id, "", "", func(string, []byte) bool {
		has = true
		return false
	})
	return has, err
}

// copyTouchedKeys copies the keys of an object and of its facets that have notes.
func (s *storage) copyTouchedKeys() error {
	current := s
	finish := func() error {
		if current == s {
			return nil
		}
		return s.copyFacet(current.id, 0)
	}

	err := s.state.eachNote(s.id, touchKeys, func(name string) (err error) {
		var path []string
		if s.nests {
			path, name = stored.CutPath(name)
		}
		if id := stored.NestedID(s.id, path); id != current.id {
			if err = finish(); err == nil && id == s.id {
				current = s
			} else if err == nil {
				current, err = s.openStorage(id)
			}
		}
		if err != nil {
			return err
		}
		return current.copyKey(name)
	})
	if err != nil {
		return err
	}
	return finish()
}
