package restore

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// oldHolds has the start of the hold of each old shard that is held, in milliseconds.
type oldHolds map[ring.ShardID]int64

func (o oldHolds) addWrite(s ring.ShardID, w shard.Write) {
	if class, _, ok := shard.ParseHoldKey(w.Key); !ok || class != "" {
		return
	}
	delete(o, s)
	if h := shard.DecodeHold(w.Value); !w.Delete && h.Holds() {
		o[s] = h.Since
	}
}

// planHold decides when the lost time began: at the restore point, or at the survivors' last write.
// If the old cluster was held itself, its lost time counts too.
func (r *run) planHold(old oldHolds) error {
	if !r.Hold {
		if len(old) > 0 {
			r.note("the old cluster was held, and the new one is not; to keep the hold, " +
				"restore with --hold")
		}
		return nil
	}
	var last time.Time
	survivors := r.engines
	// The backup ends when the majority is lost, but a survivor may run on. Too late a time would
	// shift too little, and objects would expire.
	if r.point != nil {
		last, survivors = r.point.Time, nil
	}
	for _, e := range survivors {
		if err := findLastWrite(cmp.Or(r.Store.FS, vfs.Default), e.Dir(), &last); err != nil {
			return fmt.Errorf("cannot tell when the node of %s stopped: %w", e.Dir(), err)
		}
	}
	since := last.UnixMilli()
	if since <= 0 {
		since = time.Now().UnixMilli()
		r.note("the age of the data is unknown, so resume --shift counts from now")
	}
	for _, at := range old {
		since = min(since, at)
	}
	r.report.HeldSince = time.UnixMilli(since).UTC()
	return nil
}

// findLastWrite advances last to the newest change of a write-ahead log below dir. The entries of a
// shard's log carry no time.
func findLastWrite(fs vfs.FS, dir string, last *time.Time) error {
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		switch st, err := fs.Stat(path); {
		case err != nil:
			return err
		case st.IsDir() && name != "lost+found":
			if err := findLastWrite(fs, path, last); err != nil {
				return err
			}
		case strings.TrimLeft(name, "0123456789") == ".log" && st.ModTime().After(*last):
			*last = st.ModTime()
		}
	}
	return nil
}
