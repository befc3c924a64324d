package restore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
)

// survivorCache is the block cache of a survivor's directory, whose blocks are read in order.
const survivorCache = 8 << 20

// openSurvivors opens the directories for reading. It leaves one out, with a note, if it is too
// damaged to open. If none can be read, a restore with a backup continues from the backup alone, by
// default at its newest restore point.
func (r *run) openSurvivors(ctx context.Context) error {
	opts := r.Store
	opts.CacheBytes = survivorCache
	for i, dir := range r.Survivors {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		r.Progress("opening the survivors", int64(i), int64(len(r.Survivors)))
		e, err := store.OpenReadOnly(dir, opts)
		if damage := store.Damage(err); damage != nil {
			switch rest, errRest := store.OpenDamaged(dir, opts); {
			case errRest == nil:
				r.note("%s is damaged, so its intact replicas count for no majority: %v", dir, damage)
				e, err = rest, nil
			case isShortage(errRest):
				err = errRest
			}
		}
		switch damage := store.Damage(err); {
		case damage != nil:
			r.note("%s is damaged, and is left out: %v", dir, damage)
			continue
		case errors.Is(err, store.ErrInUse):
			return fmt.Errorf("cannot restore from %s: it is %w; stop its node first", dir,
				store.ErrInUse)
		case err != nil:
			return fmt.Errorf("cannot restore from %s: %w", dir, err)
		}
		r.engines = append(r.engines, e)
		if err := fits(e, r.engines[:len(r.engines)-1]); err != nil {
			return err
		}
	}
	if len(r.engines) == 0 && r.Bucket == nil {
		return fmt.Errorf("cannot restore: no survivor can be read, so all shards are missing: "+
			"%s; restore from a backup with --from", strings.Join(r.report.Notes, "; "))
	}
	return nil
}

// fits returns an error if a directory cannot be a survivor beside the others.
func fits(e *store.Engine, others []*store.Engine) error {
	id := e.Identity()
	if id.Cluster.IsZero() {
		return fmt.Errorf("cannot restore from %s: its node has never belonged to a cluster; "+
			"leave it out", e.Dir())
	}
	for _, o := range others {
		switch other := o.Identity(); {
		case other.Cluster != id.Cluster:
			return fmt.Errorf("cannot restore from two clusters: %s belongs to %v, and %s to %v; "+
				"leave one out", o.Dir(), other.Cluster, e.Dir(), id.Cluster)
		case other.Node == id.Node:
			return fmt.Errorf("cannot restore from the same node twice: %s and %s both belong to "+
				"node %v; leave the older one out", o.Dir(), e.Dir(), id.Node)
		}
	}
	return nil
}

// chooseCopy returns the best intact copy of a shard, or nil, and fills in the shard's result. It
// reads each copy in full: damage that turned up during the load would leave half a shard behind.
func (r *run) chooseCopy(ctx context.Context, s ring.ShardID) (*replica.Survivor, error) {
	var copies []*replica.Survivor
	var dirs []string
	for _, e := range r.engines {
		c, err := openCopy(e, s.Group())
		if c != nil && err == nil {
			err = c.Check(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case isShortage(err):
			return nil, fmt.Errorf("cannot read shard %d in %s: %w; repeat the command", s, e.Dir(),
				err)
		case err != nil:
			if damage := store.Damage(err); damage != nil {
				err = damage
			}
			r.note("the replica of shard %d in %s is damaged, and is left out: %v", s, e.Dir(), err)
		case c != nil:
			if c.Regressed && e.HasLogs() {
				r.note("the replica of shard %d in %s has lost the end of its log, and does not "+
					"count for a majority", s, e.Dir())
			}
			copies, dirs = append(copies, c), append(dirs, e.Dir())
		}
	}
	if len(copies) == 0 {
		return nil, nil
	}
	c := replica.ChooseSurvivor(copies)
	for i, other := range copies { // a copy without its log wins no election, but may be ahead
		has, err := copies[c.Best].HasAllOf(other)
		if err != nil {
			return nil, err
		}
		if !has && other.Term == 0 {
			c.Best, c.Complete = i, false
		}
	}
	result := Shard{Shard: int(s), State: MayLack, Source: dirs[c.Best], Present: c.Present,
		Voters: c.Voters}
	if c.Complete {
		result.State = Complete
	}
	r.report.Shards[s] = result
	return copies[c.Best], nil
}

// openCopy returns a directory's replica of a group, or nil. Without its log, it has its state
// alone.
func openCopy(e *store.Engine, g ring.GroupID) (*replica.Survivor, error) {
	if e.HasLogs() {
		if c, err := replica.OpenSurvivor(e, g); err == nil || isShortage(err) {
			return c, err
		}
	}
	return replica.OpenAppliedState(e, g)
}

// isShortage reports whether a read has failed for a lack of memory or of open files. That says
// nothing about a replica, and leaving it out could drop writes that no other source has.
func isShortage(err error) bool {
	return errors.Is(err, syscall.ENOMEM) || errors.Is(err, syscall.EMFILE) ||
		errors.Is(err, syscall.ENFILE)
}
