package backup

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

var errKeyNotShared = errors.New("cannot begin the backup: not all members have its key yet; " +
	"start all nodes with the same --backup-key-file")

var errWasEncrypted = errors.New("cannot write an unencrypted backup: this cluster's data had an " +
	"encrypted one; start all nodes with the same --backup-key-file FILE, or with " +
	"--backup-key-file none for no encryption")

// chooseKey returns the ID of the key for the next files, or "" for none. members has the key IDs
// of each member, and current is the key of the newest file.
//
// A key is used only when every member has it, since each may have to continue the backup or to
// rewind from it. It replaces another only when all have it first, so that writers do not take
// turns. A backup that has not begun waits: its first base would show all data for the whole keep.
func chooseKey(members [][]string, current string, begun bool) (string, error) {
	holdsForAll := func(test func(ids []string) bool) bool {
		return !slices.ContainsFunc(members, func(ids []string) bool { return !test(ids) })
	}
	known := slices.Concat(members...)
	for _, id := range known {
		if holdsForAll(func(ids []string) bool {
			i := slices.Index(ids, id)
			return i == 0 || i > 0 && current == ""
		}) {
			return id, nil
		}
	}
	if !begun && len(known) > 0 {
		return "", errKeyNotShared
	}
	return current, nil
}

// updateKey chooses the key of the next round, by what the members said at the last look.
func (w *writer) updateKey() error {
	members := [][]string{w.service.ownFacts().Keys}
	all, unheard := w.memberFacts()
	if all == nil && len(members[0]) > 0 {
		return unheard // the ring is not known yet, and all may have the key
	}
	for _, f := range all {
		members = append(members, f.Keys)
	}
	if unheard != nil {
		members = append(members, nil)
	}
	st := w.files.State()
	id, err := chooseKey(members, st.Key, st.File != "")
	if err != nil && unheard != nil {
		return fmt.Errorf("cannot begin the encrypted backup: %w", unheard)
	} else if err != nil {
		return err
	}

	// Otherwise one forgotten flag and a new URL would show all data to the readers of the backup.
	if was := w.encrypted.Load(); id == "" && was != nil && *was && !w.service.cfg.Plain {
		return errWasEncrypted
	}
	return w.files.UseKey(id)
}

// reportKey shows the key of the newest file in the status and the log.
func (w *writer) reportKey() {
	id, before := w.files.State().Key, ""
	w.service.update(func(st *ops.BackupStatus) { before, st.Key, st.Locked = st.Key, id, "" })
	if id != before {
		w.log.Info("new files of the backup are encrypted", "key_id", id)
	}
}
