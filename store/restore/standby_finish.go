package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
)

// finishStandby is Run for the directory of a standby.
func finishStandby(ctx context.Context, cfg Config) (_ *Report, err error) {
	if len(cfg.Survivors) > 0 || cfg.AllowMissing || cfg.At.IsEnd() {
		return nil, fmt.Errorf("cannot restore into %s: it is a standby, which takes neither "+
			"--survivors, --allow-missing nor --at end; use another --data", cfg.Data)
	}
	s, err := OpenStandby(ctx, cfg)
	if errors.Is(err, store.ErrInUse) {
		return nil, fmt.Errorf("cannot finish the standby while `restore --follow` runs: %w", err)
	} else if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()

	r := &run{Config: s.cfg, report: Report{Data: cfg.Data, DryRun: cfg.DryRun, Estimated: true}}
	if err := s.catchUp(ctx, r); err != nil {
		return nil, err
	}

	mark := s.Mark()
	r.report.Cluster, r.report.Settings = mark.Settings.Cluster.String(), s.sink.Settings
	r.report.Moment = &Moment{mark.Bookmark, mark.Moment().Time}
	for i := range mark.Settings.Shards {
		r.report.Shards = append(r.report.Shards, Shard{Shard: i, State: AtMoment, Source: FromBackup})
	}
	if err := r.planHold(s.sink.held); err != nil {
		return nil, err
	}
	return &r.report, s.explain(s.finish(ctx, r))
}

// catchUp brings the directory to the restore point at which it is finished.
func (s *Standby) catchUp(ctx context.Context, r *run) error {
	before := s.Mark()
	if !r.Offline && !r.DryRun {
		round, err := s.Advance(ctx)
		if errors.Is(err, backup.ErrBehind) && r.Cluster == "" {
			// The directory of a retired cluster was moved away, so --offline would be bad advice.
			err := r.checkCurrent(ctx, before.Settings.Cluster, before.Moment().Time, false)
			if err != nil {
				return err
			}
		}
		if err != nil && !before.IsZero() && ctx.Err() == nil && !errors.Is(err, errDamaged) {
			return fmt.Errorf("cannot catch up: %w; to finish at the restore point %v, which the "+
				"standby has, add --offline", err, before.Moment())
		} else if err != nil {
			return err
		}
		r.report.Notes = round.Notes
	}

	mark := s.Mark()
	source := mark.Settings.Cluster
	switch {
	case mark.IsZero():
		return fmt.Errorf("cannot finish the standby in %s: it has no restore point yet; repeat "+
			"the command with --from, and without --offline and --dry-run", r.Data)
	case !backup.Selects(r.Cluster, backup.When{}, source):
		return fmt.Errorf("cannot restore cluster %.40q: the standby in %s has cluster %v; leave "+
			"--cluster out", r.Cluster, r.Data, source)
	case r.Offline:
		return r.declare(source, nil, mark.StandsDown)
	}

	isChosen := r.Cluster != "" || r.At.NamesCluster()
	if err := r.checkCurrent(ctx, source, mark.Moment().Time, isChosen); err != nil {
		return err
	}
	newest, err := backup.FindActivity(ctx, r.Bucket, source)
	if err != nil {
		return err
	}
	return r.declareInBucket(ctx, source, newest)
}

// finish completes the directory. It reads only the indexes of waiting work, and no object's data.
func (s *Standby) finish(ctx context.Context, r *run) error {
	l, report := s.sink.loader, &r.report
	l.overdue = newOverdueCounter(time.Now())
	restored := time.UnixMicro(time.Now().UnixMicro()).UTC()
	final := make([][]shard.Write, l.Shards)
	for i := range ring.ShardID(l.Shards) {
		r.Progress("finishing", int64(i), int64(l.Shards))
		ws, err := s.inspectShard(l.e.StateReader(i.Group()), r)
		if err := errors.Join(err, context.Cause(ctx)); err != nil {
			return err
		}
		final[i] = append(ws, planMarks(restored, report.HeldSince)...)
	}

	report.Keys, report.Bytes = 0, int64(l.e.EstimateState())
	report.Overdue = l.overdue.tally.List()
	if r.Carry != nil { // a standby that follows on gets the same changes from the backup
		value, _, err := l.e.StateReader(r.Carry.shardIn(l.Shards).Group()).Get(r.Carry.Key)
		if err == nil {
			err = r.carry(ctx, l, value)
		}
		if err != nil {
			return err
		}
	}
	if r.DryRun {
		return nil
	}

	// Only now is anything written, so that a directory whose finishing was interrupted can follow on.
	report.Restored = restored
	for i, ws := range final {
		if err := l.write(ring.ShardID(i), ws...); err != nil {
			return err
		}
	}
	return l.complete(report)
}

// inspectShard adds the work of a new shard to the report, and returns the holds that it needs.
func (s *Standby) inspectShard(state shard.Reader, r *run) (holds []shard.Write, err error) {
	type object struct{ class, key string }
	working := map[object]bool{}
	see := func(key, value []byte) bool {
		r.report.count(key, value)
		if class, name, ok := parseFiring(key); ok {
			s.sink.overdue.addWrite(class, shard.Write{Key: key})
			if isWork(key) {
				working[object{class, name}] = true
			}
		}
		return true
	}
	for _, in := range []func() (start, end []byte){shard.AlarmRange, shard.PostRange,
		shard.ImportRange, shard.RewindRange} {
		start, end := in()
		err = cmp.Or(err, state.Scan(start, end, false, see))
	}

	r.report.Working += int64(len(working))
	for o := range working {
		hold, failed := s.sink.held.planObject(state, o.class, o.key)
		holds, err = append(holds, hold...), cmp.Or(err, failed)
	}
	return holds, err
}

// isWork reports whether a key of parseFiring stands for a schedule, a message or an expiry.
func isWork(key []byte) bool {
	_, _, _, part, isDue := shard.ParseDueKey(key)
	return !isDue || part != "" && !shard.IsSweep(part)
}
