package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// After a start, plain /readyz waits for the Workers that this node should run. Otherwise a rollout
// of a setting under which a Worker does not load would take the site down, node by node.
//
// The node waits only while another member runs the version. If none does, the next stop takes
// nothing away, and a wait would halt the rollout that brings the repair.

// loader is a Workers that loads the running versions at a start.
type loader interface {
	Missing(isNew bool) (versions []string, isKnown bool)
	Failed() (versions []string)
	Doubt(ctx context.Context, versions []string)
	ForgetMissing()
}

var _ loader = (*deploy.Service)(nil)

var errLoading = errors.New("this node serves, but no other may go yet: it loads its Workers")

// lacksWorkers reports whether awaitWorkers has anything to wait for.
func (a *Admin) lacksWorkers(isNew bool) bool {
	l, ok := a.cfg.Workers.(loader)
	if !ok {
		return false
	}
	missing, isKnown := l.Missing(isNew)
	return len(missing) > 0 || !isKnown
}

// awaitWorkers returns when this node lacks no version that another member runs, or ctx ends.
func (a *Admin) awaitWorkers(ctx context.Context, isNew bool) error {
	w := workersWait{loader: a.cfg.Workers.(loader), isNew: isNew, seen: time.Now()}
	asked := time.Now()
	for a.lacksWorkers(isNew) {
		if time.Since(asked) >= watchPause { // most loads take less
			if !a.mustWait(ctx, &w) {
				break
			}
			asked = time.Now()
		}
		if err := sleep.For(ctx, catchUpPoll); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	w.ForgetMissing()
	a.catchUp.unloaded.Store(nil)
	return nil
}

// workersWait is the state of awaitWorkers.
type workersWait struct {
	loader
	isNew   bool
	seen    time.Time // when another member last ran a missing version, or none answered
	doubted time.Time // when the others were last asked to load the failed versions again
}

// mustWait asks the other members, and notes what the node waits for. Silent members prove nothing:
// otherwise one lost answer, or a partition, would let the rollout continue.
func (a *Admin) mustWait(ctx context.Context, w *workersWait) bool {
	others, silent := a.askOthers(ctx)
	missing, isKnown := w.Missing(w.isNew)
	if findRunElsewhere(missing, isKnown, others) == nil {
		if len(others) == 0 && silent > 0 {
			w.seen = time.Now()
		}
		return silent > 0 && time.Since(w.seen) < ownerlessTime
	}
	w.seen = time.Now()

	failed := slices.DeleteFunc(w.Failed(), func(v string) bool { return !slices.Contains(missing, v) })
	what := cmp.Or(findRunElsewhere(failed, true, others), errLoading)
	a.catchUp.unloaded.Store(&what)
	if len(failed) > 0 && time.Since(w.doubted) >= ownerlessTime {
		w.doubted = time.Now()
		w.Doubt(ctx, failed)
	}
	return true
}

// askOthers returns the checkups of the other members that answer, and the number of the rest.
func (a *Admin) askOthers(ctx context.Context) (others []health.Checkup, silent int) {
	ctx, cancel := context.WithTimeout(ctx, surveyWait)
	defer cancel()

	members := slices.DeleteFunc(slices.Clone(a.cfg.Ring().Members()),
		func(m ring.Member) bool { return m.ID == a.cfg.Node || m.State == ring.Lost })
	others = make([]health.Checkup, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() { others[i] = a.askCheckup(ctx, m.ID) })
	}
	wg.Wait()

	others = slices.DeleteFunc(others,
		func(c health.Checkup) bool { return c.Failure != "" || c.Refusal != "" })
	return others, len(members) - len(others)
}

// findRunElsewhere names a missing version that one of the others runs, or returns nil. Unless
// isKnown, every version is missing.
func findRunElsewhere(missing []string, isKnown bool, others []health.Checkup) error {
	for _, c := range others {
		if c.Workers == nil {
			continue
		}
		if !isKnown {
			missing = c.Workers.Loaded
		}
		for _, version := range missing {
			if slices.Contains(c.Workers.Loaded, version) {
				return fmt.Errorf("this node serves, but no other may go yet: it has not "+
					"loaded %s, which node %s runs; remove the cause that this node's log names, "+
					"or deploy a version that loads", version, c.Node)
			}
		}
	}
	return nil
}
