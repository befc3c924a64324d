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

// oldHolds has the records of holds in the old cluster that Route drops, by shard and key.
type oldHolds struct {
	records []map[string]shard.Hold
	saved   int64 // when the data was saved, in milliseconds; 0 unless both clusters are held
}

func (o *oldHolds) addWrite(s ring.ShardID, w shard.Write) {
	_, key, ok := shard.ParseHoldKey(w.Key)
	if !ok {
		return
	}
	if o.records[s] == nil {
		o.records[s] = map[string]shard.Hold{}
	}
	delete(o.records[s], string(w.Key))
	if h := shard.DecodeHold(w.Value); !w.Delete && (key == "" || !h.Holds()) {
		o.records[s][string(w.Key)] = h
	}
}

// findOldest returns the start of the oldest hold of a shard, or 0.
func (o *oldHolds) findOldest() (since int64) {
	for _, records := range o.records {
		if h := records[string(shard.HoldKey("", ""))]; h.Holds() {
			since = min(cmp.Or(since, h.Since), h.Since)
		}
	}
	return since
}

// planObject returns the record that an object needs if it has lost less time than the old cluster:
// it was resumed there, or has set its expiry under the hold. Without it, the object would be
// shifted twice. r reads the new shard.
func (o *oldHolds) planObject(r shard.Reader, class, key string) ([]shard.Write, error) {
	if o.saved == 0 {
		return nil, nil
	}
	if _, own, err := r.Get(shard.HoldKey(class, key)); own || err != nil {
		return nil, err
	}
	records := o.records[ring.ShardOf(class, key, len(o.records))]
	get := func(class, key string) shard.Hold { return records[string(shard.HoldKey(class, key))] }
	switch h := get(class, key).Within(get(class, "")).Within(get("", "")); {
	case !h.Holds():
		return []shard.Write{shard.Hold{Since: o.saved}.Write(class, key)}, nil
	case h.ExpirySet != 0:
		return []shard.Write{shard.Hold{ExpirySet: h.ExpirySet}.Write(class, key)}, nil
	}
	return nil, nil
}

// planHold decides when the lost time began: at the restore point, or at the survivors' last write.
// If the old cluster was held itself, its lost time counts too.
func (r *run) planHold(old *oldHolds) error {
	oldest := old.findOldest()
	if !r.Hold {
		if oldest != 0 {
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
	} else if r.report.Moment != nil { // of a standby
		last = r.report.Moment.Time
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
	if oldest != 0 {
		old.saved, since = since, min(since, oldest)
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
