//go:build linux

package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// restorePoint is one that restore has offered.
type restorePoint struct {
	Name string
	Time time.Time
}

// checkService returns what users or the platform do not get. The backup must have reached since.
func (w *world) checkService(since time.Time) error {
	errs := []error{w.load.round()}
	for _, m := range w.present() {
		if !m.Runs() {
			continue
		}
		if err := m.checkReady(); err != nil {
			errs = append(errs, fmt.Errorf("%v is not ready: %w", m, err))
			w.load.visits.forget(m.host.Web) // they may not have reached the Worker
		}
	}
	if slices.ContainsFunc(w.oldSite, (*machine).Runs) {
		errs = append(errs, errors.New("two sites run"))
	}
	if w.size >= 3 && len(w.present()) < 3 {
		errs = append(errs, errors.New("no node is to spare"))
	}

	if err := errors.Join(errs...); err != nil {
		return err
	}
	return w.checkBackup(since)
}

func (w *world) checkBackup(since time.Time) error {
	if w.newestPoint.Time.After(since) {
		return nil
	}
	args := []string{"restore", "--dry-run", "--json", "--data", filepath.Join(w.dir, "unused")}
	out, err := w.run(append(args, w.backupFlags()...)...)
	if err != nil {
		return err
	}

	var report struct{ Moment restorePoint }
	w.must(json.Unmarshal([]byte(out), &report))
	if !report.Moment.Time.After(since) {
		return errors.New("the backup has no new restore point")
	}
	w.newestPoint = report.Moment
	w.isBucketEmptied = false
	return nil
}

// hasHiddenFault reports whether the draws have left something wrong that calls need not show.
func (w *world) hasHiddenFault() bool {
	return w.lost > 0 || w.needsRepair() ||
		slices.ContainsFunc(w.machines, func(m *machine) bool { return m.isHarmed })
}

// needsRepair reports whether a drawn fault still lasts.
func (w *world) needsRepair() bool {
	return w.isMixed() || len(w.cut) > 0 || slices.ContainsFunc(w.machines, func(m *machine) bool {
		return m.isAway || m.isStranger || m.isFull || m.host.lacksUpstream || !m.Runs()
	})
}

// checkLedger wants each acknowledged write. Those of alarms and runs may still be on their way.
func (w *world) checkLedger() {
	if w.isMajorityHarmed() || w.isRewound {
		// The shards reach a restore point one after another, so its time is not exact.
		w.load.ledger.forgetSince(w.safePoint.Time.Add(-callTime))
	}

	writes := w.load.ledger.all()
	missing := slices.Clone(writes)
	var stored map[string]string
	var err error
	if !within(noticeTime, func() bool {
		stored, err = w.load.storedKeys()
		missing = slices.DeleteFunc(missing, func(x write) bool {
			_, exists := stored[x.key]
			return exists
		})
		return err == nil && len(missing) == 0
	}) {
		w.must(err)
		w.failf("%d acknowledged writes are lost, from %v to %v", len(missing), missing[0],
			missing[len(missing)-1])
	}
	w.must(checkSlots(writes, stored))
}

// checkCopies fails if a node has discarded an intact database, and with it the spare replicas.
func (w *world) checkCopies() {
	for _, m := range w.machines {
		if !m.isHarmed && m.rebuildCount() > m.rebuilds {
			w.failf("%v has discarded intact files: %s", m, m.read("REBUILDS"))
		}
	}
}

// awaitRound waits until all calls of a round succeed.
func (w *world) awaitRound() (err error) {
	within(startTime, func() bool {
		err = w.load.round()
		return err == nil
	})
	return err
}

// checkSpare kills one more node of a cluster in which doctor has found nothing.
func (w *world) checkSpare(choice int) {
	if len(w.machines) < 3 {
		return
	}
	m := w.machines[choice%len(w.machines)]
	m.kill()
	m.isAway = true
	w.route()

	if err := w.awaitRound(); err != nil {
		w.failf("doctor exited with 0, but without %v: %v", m, err)
	}

	w.start(m)
	w.awaitReady(m)
	w.settle()
}
