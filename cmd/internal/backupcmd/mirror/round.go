package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/store/shard"
)

// keepDeleted is how long _objects has the row of a deleted object.
const keepDeleted = 30 * 24 * time.Hour

// pageObjects is how many objects are listed at once.
const pageObjects = 1000

// round is the transaction that brings the file to the restore point of the state.
type round struct {
	*Mirror
	ctx    context.Context
	file   *file
	next   status
	reader shard.Reader // the state, with large events as they will be when they are folded
	result *Result

	senders map[actor.ID]struct{} // whose messages may have run, or may run again
	scripts map[string]bool       // see hasFacetKeys; nil until needed
}

// run changes the file as a whole or not at all. With all, it does not rely on the notes.
func (r *round) run(all bool) (err error) {
	if r.reader, err = parts.View(r.state); err != nil {
		return err
	}
	r.cfg.Copying(0)

	copyObjects := r.copyTouched
	if all {
		r.next.rebuilt = formatTime(time.Now())
		copyObjects = r.copyAll
	}
	err = r.file.transact(func() error {
		if err := copyObjects(); err != nil {
			return err
		}
		return r.writeStatus()
	})
	if err == nil {
		r.file.status = r.next
	}
	return err
}

func (r *round) copyTouched() error {
	if err := r.state.noteHeldCopies(); err != nil {
		return err
	}
	if err := r.state.noteExpiries(r.file.time.UnixMilli(), r.next.time.UnixMilli()); err != nil {
		return err
	}

	r.senders = map[actor.ID]struct{}{}
	err := r.state.eachTouched(func(id actor.ID, t touch) error {
		if err := r.noteSenders(id, t); err != nil {
			return err
		}
		if id == deploy.TableID {
			return r.updateWorkerClasses()
		}
		return r.copyObject(id, t)
	})
	if err != nil {
		return err
	}

	for id := range r.senders {
		if err := r.copyMessages(id); err != nil {
			return err
		}
	}
	return nil
}

// copyAll copies the objects of the state, and then removes the others from the file.
func (r *round) copyAll() error {
	err := r.file.execAll(`DELETE FROM _messages`, `DELETE FROM _mirror_lines`,
		`DELETE FROM _mirror_fingerprints`)
	if err != nil {
		return err
	}
	if err := r.file.eachStorage(r.removeAliasRecords); err != nil {
		return err
	}
	if err := r.copyWorkerClasses(); err != nil {
		return err
	}

	for q, more := (stored.Query{Limit: pageObjects}), true; more; {
		var ids []actor.ID
		var err error
		if ids, more, err = stored.Objects(r.state, q); err != nil {
			return err
		}
		for _, q.After = range ids {
			if err := r.copyObject(q.After, touchWhole); err != nil {
				return err
			}
			if err := r.copyMessages(q.After); err != nil {
				return err
			}
		}
	}

	for last := (actor.ID{}); ; {
		rows, err := r.file.queryRows(`SELECT class, key FROM _objects WHERE (class, key) > (?, ?)
			AND NOT deleted AND +changed < ? ORDER BY class, key LIMIT ?`,
			last.Class, last.Key, r.next.round, int64(pageObjects))
		if err != nil || len(rows) == 0 {
			return err
		}
		for _, row := range rows {
			last = actor.ID{Class: asText(row[0]), Key: asText(row[1])}
			if err := r.copyObject(last, touchWhole); err != nil {
				return err
			}
		}
	}
}

func (r *round) writeStatus() error {
	n := r.next
	err := r.file.exec(`DELETE FROM _objects WHERE deleted AND changed_at < ?`,
		formatTime(n.time.Add(-keepDeleted)))
	if err != nil {
		return err
	}

	if err := r.file.exec(`UPDATE _mirror_derived SET round = ?`, n.round); err != nil {
		return err
	}
	if err := r.file.exec(`DELETE FROM _mirror`); err != nil {
		return err
	}
	return r.file.exec(`INSERT INTO _mirror (cluster, bookmark, time, round, classes, rebuilt)
		VALUES (?, ?, ?, ?, ?, ?)`,
		n.cluster, n.bookmark, formatTime(n.time), n.round, n.classes, n.rebuilt)
}

// objectRow is a row of _objects, without its name and the time of its change.
type objectRow struct {
	exists  bool
	isAlias bool // it does not count as existing, but has a row in the storage's table
	version int64
	alarm   string
	problem string   // why tables has rows of an earlier round
	tables  []string // of the file, with rows from its database
}

// copyObject brings the rows of one object up to date, apart from its messages.
func (r *round) copyObject(id actor.ID, t touch) error {
	if err := context.Cause(r.ctx); err != nil || !r.state.classes.has(id.Class) {
		return err
	}
	if closed, err := r.isClosed(id); closed || err != nil {
		return err // the write that opens it touches all of it
	}

	began := time.Now()
	old, err := r.readFileRow(id)
	if err != nil {
		return err
	}
	row, err := r.readStateRow(id)
	if err != nil {
		return err
	}

	hasNewData := t&(touchDatabase|touchStorage|touchKeys|touchFacet) != 0
	switch {
	case !row.exists && !old.exists && !mayBeAlias(id):
		return nil
	case !row.exists:
		if err := r.removeData(id, row.isAlias, old.tables); err != nil || !old.exists {
			return err
		}
	case !old.exists: // it may have been left out as expired, and be held now
		err = r.copyTree(id, touchWhole, &row)
	case hasNewData || row.version != old.version || row.alarm != old.alarm:
		row.problem, row.tables = old.problem, old.tables
		err = r.copyTree(id, t, &row)
	default:
		return nil
	}
	if err != nil {
		return err
	}

	r.countObject(id, time.Since(began))
	return r.writeFileRow(id, row)
}

// isClosed reports whether an import or a rewind has replaced only a part of an object.
func (r *round) isClosed(id actor.ID) (bool, error) {
	if unfinished, err := stored.Unfinished(r.state, id); unfinished || err != nil {
		return unfinished, err
	}
	rewind, err := stored.Closed(r.state, id)
	return rewind != nil, err
}

// copyTree copies the data of an object and of its facets.
func (r *round) copyTree(id actor.ID, t touch, row *objectRow) error {
	if err := r.copyData(id, t, row); err != nil {
		return err
	}
	return r.copyFacets(id, t)
}

// copyData copies the keys and the database of an object or of a facet.
func (r *round) copyData(id actor.ID, t touch, row *objectRow) error {
	if err := r.copyStorage(id, t); err != nil || t&touchDatabase == 0 {
		return err
	}

	head, err := stored.Page(r.reader, id, pagefile.HeadKey)
	if err != nil {
		return err
	}
	if head == nil {
		err = r.removeRows(id, row.tables)
		row.problem, row.tables = "", nil
		return err
	}
	return r.copyDatabase(id, head, row)
}

// removeData removes the rows of an object, apart from the record of an alias.
func (r *round) removeData(id actor.ID, isAlias bool, tables []string) error {
	if err := r.removeRows(id, tables); err != nil {
		return err
	}
	facets, err := r.listFacets(id)
	if err == nil {
		err = r.removeFacets(id, facets)
	}
	if err != nil {
		return err
	}

	if isAlias {
		return r.copyStorage(id, touchStorage)
	}
	return r.removeStorage(id)
}

func (r *round) readStateRow(id actor.ID) (row objectRow, _ error) {
	ids, _, err := stored.Objects(r.state, stored.Query{Class: id.Class, Prefix: id.Key, Limit: 1})
	if err != nil || !slices.Contains(ids, id) {
		return row, err
	}
	if expired, err := r.state.hasExpired(id, r.next.time.UnixMilli()); err != nil {
		return row, fmt.Errorf("cannot read the expiry of %v: %w", id, err)
	} else if expired {
		return row, nil
	}
	if isCopy, err := r.state.isHeldCopy(id); err != nil {
		return row, err
	} else if isCopy {
		r.note("%v is left out until you resume it: it is a copy from rewind --as", id)
		return row, nil
	}
	if row.isAlias, err = r.isAlias(id); row.isAlias || err != nil {
		return row, err
	}
	row.exists = true

	b, ok, err := r.state.Get(alarm.RecordKey(id))
	if err != nil {
		return row, err
	} else if ok {
		record, ok := alarm.DecodeRecord(b)
		if !ok {
			return row, fmt.Errorf("cannot read the alarm of %v: %w", id, shard.ErrUnknownRecord)
		}
		if !record.IsFailed() {
			row.alarm = formatTime(time.UnixMilli(record.Scheduled))
		}
	}

	if b, ok, err = r.state.Get(shard.MetaKey(id.Class, id.Key, shard.MetaState)); !ok {
		return row, err
	}
	version, ok := shard.DecodeVersion(b)
	if !ok {
		return row, fmt.Errorf("cannot read the state version of %v: %w", id, shard.ErrUnknownRecord)
	}
	row.version = int64(version)
	return row, nil
}

func (r *round) readFileRow(id actor.ID) (row objectRow, _ error) {
	v, err := r.file.queryRow(`SELECT state_version, alarm, error, tables FROM _objects
		WHERE class = ? AND key = ? AND NOT deleted`, id.Class, id.Key)
	if v == nil {
		return row, err
	}

	row = objectRow{exists: true, version: asInt(v[0]), alarm: asText(v[1]), problem: asText(v[2])}
	return row, json.Unmarshal([]byte(asText(v[3])), &row.tables)
}

func (r *round) writeFileRow(id actor.ID, row objectRow) error {
	tables, err := json.Marshal(append([]string{}, row.tables...))
	if err != nil {
		return err
	}

	deleted := int64(1)
	if row.exists {
		deleted = 0
	}
	return r.file.exec(`REPLACE INTO _objects (class, key, state_version, alarm, changed, deleted,
		changed_at, error, tables) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`,
		id.Class, id.Key, row.version, orNull(row.alarm), r.next.round, deleted,
		formatTime(r.next.time), orNull(row.problem), string(tables))
}

// removeRows removes the rows of an object or a facet from tables of the file.
func (r *round) removeRows(id actor.ID, tables []string) error {
	id = fileID(id)
	for _, name := range tables {
		if err := r.removeFingerprint(name, id.Key); err != nil {
			return err
		}
		if err := r.file.exec(`DELETE FROM `+quote(name)+` WHERE _object = ?`, id.Key); err != nil {
			return err
		}
	}
	return nil
}

func (r *round) insert(query string, args ...any) error {
	r.result.Rows++
	return r.file.exec(query, args...)
}

func (r *round) countObject(id actor.ID, took time.Duration) {
	r.result.Objects++
	if c := r.result.Costliest; c == nil || took.Seconds() > c.Seconds {
		r.result.Costliest = &Cost{id.String(), took.Seconds()}
	}
	r.cfg.Copying(r.result.Objects)
}

// maxNotes bounds the different notes of one process.
const maxNotes = 1000

// note tells the user something, once.
func (r *round) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !r.noted[text] && len(r.noted) < maxNotes {
		r.noted[text] = true
		r.result.Notes = append(r.result.Notes, text)
	}
}
