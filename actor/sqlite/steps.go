package sqlite

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// schemaAt is where the database's header has its user_version, the number of steps.
const schemaAt = 60

// stepsOf returns how many steps a database has had. It needs no SQLite, so that an object that
// runs no SQL becomes active as quickly as any other.
func stepsOf(f *pagefile.File) (int, error) {
	if f.Size() == 0 {
		return 0, nil
	}
	var b [4]byte
	_, err := f.ReadAt(b[:], schemaAt)
	return int(binary.BigEndian.Uint32(b[:])), err
}

// migrate brings the database to its last step. A database that is not stored, and has no rows
// after its steps, becomes the store's template instead. Call it with the lock held.
//
// No deadline ends it: every later call would begin the same work, and none would finish.
func (db *DB) migrate(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	f := pagefile.New(ctx, db.host)
	if err := f.Begin(); err != nil {
		return err
	}
	had, err := stepsOf(f)
	if err != nil {
		return err
	}
	var record []byte
	if had > 0 {
		if record, _, err = db.host.Page(ctx, pagefile.StepsKey); err != nil {
			return err
		}
	}
	isAhead := had > len(db.steps)
	db.isAhead.Store(isAhead)
	if isAhead && !db.fitsNewer(record, had) {
		return &actor.Error{Code: actor.CodeNewerState, Outcome: actor.DidNotRun,
			Object: db.state.ID(), Message: fmt.Sprintf("sqlite: %v has run %d schema steps, but "+
				"this build knows %d, and step %d may harm its code: update the node to a build "+
				"that has this step", db.state.ID(), had, len(db.steps),
				max(had-countHarmless(record, had), len(db.steps)+1))}
	}
	if len(db.steps) == 0 {
		return db.tidy(ctx, f)
	}
	if !isAhead {
		if err := db.compareSteps(record, had); err != nil {
			return err
		}
	}
	if had >= len(db.steps) && !f.Staged() {
		return nil
	}
	if f.Size() == 0 {
		if db.store.template = knownTemplate(keyOfTemplate(db.steps)); db.store.template != nil {
			return nil
		}
	}
	defer db.host.Untimed(ctx)()
	maySync := db.host.MaySync(ctx) // before the steps' own writes
	if had < len(db.steps) {
		if err := db.runSteps(ctx, f.Size() == 0, had, record); err != nil {
			return err
		}
	}

	if !maySync {
		return db.foldLaterIfStaged(ctx)
	}
	// A large step must not run again because the method that follows fails.
	if db.host.InOvertime(ctx) {
		if err := db.state.Storage().Sync(ctx); err != nil {
			return err
		}
	}
	return db.fold(ctx)
}

// runSteps runs the steps after those that the database has had, and stores all or none of them.
func (db *DB) runSteps(ctx context.Context, isNew bool, had int, record []byte) error {
	d := newDraft(db.host)
	defer d.spill.Close()
	e, err := openEngine(ctx, d, forSteps)
	if err != nil {
		return err
	}
	defer e.close()
	harmless := countHarmless(record, had)
	for i := had; i < len(db.steps); i++ {
		old, err := e.listTables(ctx)
		if err == nil {
			err = e.step(ctx, db.steps, i)
		}
		failed := i
		if err == nil && i == len(db.steps)-1 {
			failed, err = e.checkRebuilds(ctx)
		}
		if err != nil {
			// The caller may have gone, and then nobody would see the error.
			if _, ofStorage := errors.AsType[*actor.Error](err); !ofStorage {
				db.host.Notice(fmt.Sprintf("schema step %d of class %s fails, so objects do not "+
					"run: %v", failed+1, db.state.ID().Class, err))
			}
			return fmt.Errorf("sqlite: schema step %d: %w", failed+1, err)
		}
		harmless++
		if !old.isHarmless(upOf(db.steps[i])) {
			harmless = 0
		}
	}
	steps := actor.Entry{Key: pagefile.StepsKey,
		Value: hosting.NewValue(recordOf(db.steps, had, record, harmless))}
	if err := d.WritePages(ctx, []actor.Entry{steps}); err != nil {
		return err
	}
	if !isNew || len(d.written) > pagefile.StagedPages || e.hasRows(ctx) {
		if err := db.commit(ctx, d); err != nil {
			return fmt.Errorf("sqlite: cannot store the schema steps up to %d: %w",
				len(db.steps), err)
		}
		return nil
	}
	entries, err := d.entries(ctx)
	if err != nil {
		return err
	}
	db.store.template = template{}
	for _, e := range entries {
		if raw := hosting.SharedBytes(e.Value); raw != nil {
			db.store.template[e.Key] = raw
		}
	}
	keepTemplate(keyOfTemplate(db.steps), db.store.template)
	return nil
}

// commit adds the draft of steps or of a script to the event's writes. No limit refuses it.
func (db *DB) commit(ctx context.Context, d *draft) error {
	return db.writeDraft(ctx, d, 2*d.size(), func(entries []actor.Entry) error {
		return db.host.WritePagesOver(ctx, entries, true)
	})
}

// compareSteps reports the steps that differ from those that the database has had. That does not
// stop the object, because programs with such a change run today. Only a step that has moved to the
// end is an error: it would run a second time.
func (db *DB) compareSteps(record []byte, had int) error {
	class := db.state.ID().Class
	for i := range min(had, len(record)/sumSize) {
		ran := stepSum(record[i*sumSize:])
		if ran == (stepSum{}) || ran == sumOf(db.steps[i]) {
			continue
		}
		same := func(step string) bool { return sumOf(step) == ran }
		if moved := slices.IndexFunc(db.steps[had:], same); moved >= 0 {
			text := fmt.Sprintf("schema step %d of class %s has run before, as step %d, and "+
				"would run twice: add new steps at the end", had+moved+1, class, i+1)
			db.host.Notice(text)
			return errors.New("sqlite: " + text)
		}
		db.host.Notice(fmt.Sprintf("schema step %d of class %s differs from the one that its "+
			"objects already ran, and does not run again for them: undo the change, and add a step",
			i+1, class))
	}
	return nil
}

// fitsNewer reports whether this build may open a database that has had more steps than it knows.
func (db *DB) fitsNewer(record []byte, had int) bool {
	if countHarmless(record, had) < had-len(db.steps) {
		return false
	}
	for i, step := range db.steps {
		if ran := stepSum(record[i*sumSize:]); ran != (stepSum{}) && ran != sumOf(step) {
			return false
		}
	}
	return true
}

// The value under pagefile.StepsKey has the sum of each step. Two more bytes say how many of the
// last steps are harmless. A stored value may lack them.
const harmlessSize = 2

// countHarmless returns that number, or 0 if the record lacks it.
func countHarmless(record []byte, had int) int {
	if len(record) != had*sumSize+harmlessSize {
		return 0
	}
	return int(binary.BigEndian.Uint16(record[had*sumSize:]))
}

// recordOf returns the value under pagefile.StepsKey. old is the one from before the steps after
// had.
func recordOf(steps []string, had int, old []byte, harmless int) []byte {
	record := make([]byte, min(len(steps)*sumSize, pagefile.PageSize))
	copy(record[:min(had*sumSize, len(record))], old)
	for i := had; i < len(record)/sumSize; i++ {
		sum := sumOf(steps[i])
		copy(record[i*sumSize:], sum[:])
	}
	if len(record) == pagefile.PageSize {
		return record
	}
	return binary.BigEndian.AppendUint16(record, uint16(harmless))
}
