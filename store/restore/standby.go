package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/follow"
)

// The records of a standby's directory.
const (
	recordPlan     = "standby"
	recordPosition = "standby-position" // of the follower
	recordHolds    = "standby-holds"    // oldHolds at that position
)

// plan is what a standby decides when it begins, because it shapes what is stored.
type plan struct {
	Settings Settings `msgpack:"settings"`
	NoAlarms bool     `msgpack:"no_alarms"`
}

// Standby is a restore that keeps up with its backup. One goroutine uses it.
type Standby struct {
	cfg      Config
	sink     *sink
	follower *follow.Follower
}

// OpenStandby continues the standby in cfg.Data, or begins one in an empty directory. Only the
// latter needs the bucket.
func OpenStandby(ctx context.Context, cfg Config) (*Standby, error) {
	s := &Standby{cfg: cfg, sink: &sink{loader: &loader{held: new(oldHolds)}}}
	if s.cfg.Progress == nil {
		s.cfg.Progress = func(string, int64, int64) {}
	}

	open := s.begin
	if store.IsStandby(cfg.Data, cfg.Store) {
		open = s.resume
	}
	position, err := open(ctx)
	if err == nil && len(backup.KeysOf(cfg.Bucket).IDs()) > 0 { // a takeover may lack the bucket
		err = NoteEncrypted(s.sink.e, true)
	}
	if err == nil {
		s.follower, err = follow.Open(ctx, cmp.Or(cfg.Store.FS, vfs.Default), cfg.Data, s.sink,
			position)
	}
	if err != nil {
		return nil, errors.Join(s.explain(err), s.Close())
	}
	return s, nil
}

// begin fills an empty directory with empty shards.
func (s *Standby) begin(ctx context.Context) (position []byte, _ error) {
	cfg, l := &s.cfg, s.sink.loader
	if err := store.CheckRestore(cfg.Data, cfg.Store); err != nil {
		return nil, err
	}
	b, err := backup.ChooseAt(ctx, cfg.Bucket, cfg.Cluster, cfg.At)
	if err != nil {
		return nil, err
	}
	cfg.Cluster = b.Cluster().String()

	l.Settings, l.noAlarms = cfg.Settings.or(b.Settings()), cfg.NoAlarms
	if err := l.open(cfg.Data, cfg.Store); err != nil {
		return nil, err
	}
	record, err := msgpack.Marshal(plan{l.Settings, l.noAlarms})
	if err != nil {
		return nil, err
	}
	if err := l.e.PutRecord(recordPlan, record); err != nil {
		return nil, err
	}
	return nil, l.e.KeepRestore()
}

// resume opens the directory of a standby.
func (s *Standby) resume(ctx context.Context) (position []byte, err error) {
	cfg, l := &s.cfg, s.sink.loader
	if l.e, err = store.OpenStandby(cfg.Data, cfg.Store); err != nil {
		return nil, err
	}
	l.b = l.e.NewBatch()
	l.e.RecheckDamage(ctx)
	if err := s.checkDisk(); err != nil {
		return nil, err
	}

	var p plan
	if err := readRecord(l.e, recordPlan, &p); err != nil {
		return nil, err
	}
	l.Settings, l.noAlarms = p.Settings, p.NoAlarms
	l.Timing = cmp.Or(cfg.Timing, l.Timing) // no stored byte depends on it
	if cmp.Or(cfg.Shards, l.Shards) != l.Shards || cmp.Or(cfg.Replicas, l.Replicas) != l.Replicas ||
		cfg.NoAlarms && !l.noAlarms {
		return nil, fmt.Errorf("cannot change the standby in %s: it has %d shards and %d replicas, "+
			"and --shards, --replicas and --no-alarms count only when one begins; leave them out, or "+
			"use another --data", cfg.Data, l.Shards, l.Replicas)
	}

	if err := s.sink.load(); err != nil {
		return nil, err
	}
	position, _, err = l.e.Record(recordPosition)
	return position, err
}

// readRecord decodes a record, if there is one.
func readRecord(e *store.Engine, name string, into any) error {
	b, ok, err := e.Record(name)
	if !ok {
		return err
	}
	return msgpack.Unmarshal(b, into)
}

var errDamaged = errors.New("it is damaged")

// checkDisk fails if a scrub or a read has found damage. The day of a takeover is too late for
// that.
func (s *Standby) checkDisk() error {
	if cause := s.sink.e.KnownDamage(); cause != "" {
		return fmt.Errorf("%w: %s", errDamaged, cause)
	}
	return nil
}

// explain replaces the remedies for a node's directory.
func (s *Standby) explain(err error) error {
	if cause := store.Damage(err); cause != nil {
		err = fmt.Errorf("%w: %w", errDamaged, cause)
	}
	if errors.Is(err, errDamaged) {
		return fmt.Errorf("cannot use the standby in %s: %w; if this lasts, check the disk, and "+
			"follow or restore into an empty directory", s.cfg.Data, err)
	}
	return err
}

// Close releases the directory.
func (s *Standby) Close() error { return s.sink.close() }

// Mark returns the restore point that the directory has. It is zero before the first.
func (s *Standby) Mark() backup.Mark { return s.follower.Mark() }

// Advance brings the directory to the newest restore point, or to that of Config.At.
func (s *Standby) Advance(ctx context.Context) (follow.Round, error) {
	if err := s.checkDisk(); err != nil {
		return follow.Round{}, s.explain(err)
	}

	r, err := s.follower.Advance(ctx, follow.Source{Bucket: s.cfg.Bucket, Cluster: s.cfg.Cluster,
		At:       s.cfg.At,
		Progress: func(done, total int64) { s.cfg.Progress("reading the backup", done, total) }})
	return r, s.explain(err)
}

// scrubEvery is how often a standby reads all its files.
const scrubEvery = 24 * time.Hour

// Tend looks for damage and frees the space of deleted data, as a node does, until stop is called.
func (s *Standby) Tend(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { s.sink.e.Scrub(ctx, scrubEvery) })
	wg.Go(func() { s.sink.e.Reclaim(ctx) })
	return func() {
		cancel()
		wg.Wait()
	}
}
