package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/shard"
)

type progressFunc = func(what string, done, total int64)

// Config says what to restore, and where. It has Survivors, a Bucket, or both.
type Config struct {
	Data      string
	Survivors []string      // directories of stopped nodes, which are only read
	Bucket    bucket.Bucket // may be nil
	Cluster   string        // how the old cluster's ID begins; may be empty
	At        backup.When   // counts only without Survivors
	Settings                // a zero field stays as in the old cluster

	NoAlarms     bool // alarms, schedules, messages and expiries are dropped
	Hold         bool // all work waits until an operator resumes it
	AllowMissing bool // shards without a source stay empty, and are no error
	DryRun       bool // all is read and checked, and nothing is written
	Offline      bool // a standby is finished as it is, without the Bucket

	// Replace declares that the new cluster succeeds the old one, which then stands down. Confirm, if
	// not nil, is asked first if the old one may be running, and is told why.
	Replace bool
	Confirm func(doubt string) error

	Store    store.Options
	Progress progressFunc // may be nil
	Carry    *Carry       // may be nil
}

// run is one call of Run.
type run struct {
	Config
	report  Report
	engines []*store.Engine
	copies  []*replica.Survivor // by old shard; nil if no survivor is its source
	backup  *backup.Backup      // nil without a bucket
	point   *backup.Point
}

// Run restores. After an error no node starts on the directory, and Run may be repeated. If
// the directory is that of a [Standby], Run catches up and finishes it.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	if store.IsStandby(cfg.Data, cfg.Store) {
		return finishStandby(ctx, cfg)
	} else if cfg.Offline {
		return nil, fmt.Errorf("cannot restore --offline: %s is not a standby; give the --data of "+
			"`restore --follow`, or leave --offline out", cfg.Data)
	}

	r := &run{Config: cfg, report: Report{Data: cfg.Data, DryRun: cfg.DryRun}}
	if r.Progress == nil {
		r.Progress = func(string, int64, int64) {}
	}
	defer func() {
		for _, e := range r.engines {
			_ = e.Close() // nothing was written
		}
	}()
	if err := store.CheckRestore(r.Data, r.Store); err != nil {
		return nil, err
	}
	if err := r.plan(ctx); err != nil {
		return nil, err
	}
	l := &loader{Settings: r.report.Settings, noAlarms: r.NoAlarms, carry: r.Carry,
		overdue: newOverdueCounter(time.Now()),
		held:    &oldHolds{records: make([]map[string]shard.Hold, len(r.report.Shards))}}
	if err := errors.Join(r.load(ctx, l), l.close()); err != nil {
		return nil, err
	}
	r.report.Notes = r.notes()
	r.report.Overdue = l.overdue.tally.List()
	return &r.report, nil
}

func (r *run) note(format string, args ...any) {
	r.report.Notes = append(r.report.Notes, fmt.Sprintf(format, args...))
}

func (r *run) notes() []string {
	if r.point == nil {
		return r.report.Notes
	}
	return slices.Concat(r.report.Notes, r.point.Notes)
}

// plan chooses the source of each shard.
func (r *run) plan(ctx context.Context) error {
	old, err := r.openSources(ctx)
	if err != nil {
		return err
	}
	r.report.Cluster = old.Cluster.String()
	r.report.Settings = r.Settings.or(old)
	r.report.Shards, r.copies = make([]Shard, old.Shards), make([]*replica.Survivor, old.Shards)
	for s := range ring.ShardID(old.Shards) {
		if len(r.engines) > 0 {
			r.Progress("checking the survivors", int64(s), int64(old.Shards))
		}
		if err := r.planShard(ctx, s); err != nil {
			return err
		}
	}
	if r.point != nil && r.point.IsMoment {
		r.report.Moment = momentOf(r.point)
	} else if whole, _ := r.report.In(Complete); whole < old.Shards && r.backup != nil {
		if p, err := r.backup.Find(ctx, backup.When{}); err == nil { // else there is no choice
			r.report.Newest = momentOf(p)
		}
	}
	if n, list := r.report.In(Missing); n > 0 && !r.AllowMissing {
		notes := r.notes()
		text := strings.Join(append([]string{""}, notes[:min(len(notes), notesShown)]...), "; ")
		return fmt.Errorf("cannot restore: %d of %d shards are missing (%s)%s; give more "+
			"sources with --survivors and --from, or give up their objects with --allow-missing", n,
			old.Shards, list, text)
	}
	return r.declareOfRestore(ctx, old.Cluster)
}

// notesShown bounds the notes in an error.
const notesShown = 5

func momentOf(p *backup.Point) *Moment { return &Moment{p.Bookmark, p.Time.UTC()} }

// openSources opens the survivors and the backup, and returns the old cluster's settings.
func (r *run) openSources(ctx context.Context) (old backup.Settings, err error) {
	cluster, at := r.Cluster, r.At
	if len(r.Survivors) > 0 {
		if err := r.openSurvivors(ctx); err != nil {
			return old, err
		}
	}
	if len(r.engines) > 0 {
		id := r.engines[0].Identity()
		old = backup.Settings{Cluster: id.Cluster, Shards: id.Shards, Replicas: id.Replicas,
			Timing: id.Timing}
		cluster = id.Cluster.String()
		at, _ = backup.ParseWhen("end", time.Time{}) // cannot fail
		if !strings.HasPrefix(cluster, strings.ToLower(strings.TrimSpace(r.Cluster))) {
			return old, fmt.Errorf("cannot restore cluster %.40q: the survivors belong to %s; "+
				"leave --cluster out", r.Cluster, cluster)
		}
		if r.Bucket == nil {
			return old, nil
		}
		all, err := backup.Clusters(ctx, r.Bucket)
		if err != nil {
			return old, err
		}
		if !slices.Contains(all, id.Cluster) {
			return old, fmt.Errorf("cannot restore: the survivors belong to cluster %s, of which "+
				"%v has no backup; check the URL, or leave --from out", cluster, r.Bucket)
		}
	}
	if r.backup, err = backup.ChooseAt(ctx, r.Bucket, cluster, at); err != nil {
		return old, err
	}
	find := r.backup.Find
	if r.AllowMissing {
		find = r.backup.Salvage
	}
	if r.point, err = find(ctx, at); err != nil {
		return old, err
	}
	if len(r.engines) > 0 && r.point.Settings != old {
		return old, fmt.Errorf("cannot restore: the backup of cluster %s has other settings than "+
			"the survivors; use only one of them", cluster)
	}
	return r.point.Settings, nil
}

// planShard takes a shard's best copy, unless the backup has entries that the copy lacks.
func (r *run) planShard(ctx context.Context, s ring.ShardID) (err error) {
	result := &r.report.Shards[s]
	*result = Shard{Shard: int(s), State: Missing}
	if r.copies[s], err = r.chooseCopy(ctx, s); err != nil {
		return err
	}
	if r.point == nil || r.point.Shards[s].Missing {
		return nil
	}
	if c := r.copies[s]; c != nil {
		if has, err := c.Has(r.point.Shards[s].Position); has || err != nil {
			return err
		}
	}
	if result.State == Complete {
		r.note("the backup has more of shard %d than a majority of its replicas: the survivors "+
			"are not what their nodes last had", s)
	}
	r.copies[s], result.Source, result.State = nil, FromBackup, MayLack
	if r.point.IsMoment {
		result.State = AtMoment
	}
	return nil
}

// load gives the loader the writes of each shard's source.
func (r *run) load(ctx context.Context, l *loader) error {
	if !r.DryRun {
		if err := l.open(r.Data, r.Store); err != nil {
			return err
		}
	}
	var backedUp []ring.ShardID
	for s := range ring.ShardID(len(r.copies)) {
		if c := r.copies[s]; c != nil {
			err := c.Replay(func(ws []shard.Write) error {
				r.Progress("reading the survivors", int64(s), int64(len(r.copies)))
				return l.apply(ctx, s, ws)
			})
			if err != nil {
				return err
			}
		} else if r.report.Shards[s].State != Missing {
			backedUp = append(backedUp, s)
		}
	}
	if len(backedUp) > 0 {
		sel := backup.Selection{Shards: backedUp,
			Progress: func(done, total int64) { r.Progress("reading the backup", done, total) }}
		if len(backedUp) == len(r.copies) {
			sel.Shards = nil
		}
		err := r.point.Replay(ctx, sel,
			func(s ring.ShardID, ws []shard.Write) error { return l.apply(ctx, s, ws) })
		if err != nil {
			return err
		}
	}
	if err := r.carry(ctx, l, l.carried); err != nil {
		return err
	}
	if err := r.planHold(l.held); err != nil || r.DryRun {
		return err
	}
	if err := r.inheritEncryption(l.e); err != nil {
		return err
	}
	return l.finish(ctx, &r.report, r.Progress)
}
