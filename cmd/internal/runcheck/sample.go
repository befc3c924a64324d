package runcheck

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/node/ops"
)

// Limits of a sample.
const (
	minSample = 32   // runs that may take all of the time
	maxListed = 5000 // runs in one state, from each end of a workflow's index

	pageSize    = 1000
	maxListings = 8 // at a time
)

type listedRun struct {
	id actor.ID
	runs.Entry
	hidesOthers bool // it stands for the middle of a long index, which is not listed
}

// chooseSample returns unfinished runs in such an order that each prefix has as many workflows,
// states and steps as it can, because the time may not suffice for all. No run wakes.
func chooseSample(ctx context.Context, from actor.Finder, all []ops.Workflow) ([]listedRun, error) {
	states := []string{"running", "undoing", "paused", "stuck"}
	lists := make([][]listedRun, len(all)*len(states))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxListings)
	for i := range lists {
		g.Go(func() (err error) {
			lists[i], err = listState(ctx, from, all[i/len(states)].Class, states[i%len(states)])
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}

	var byWorkflow [][]listedRun
	for own := range slices.Chunk(lists, len(states)) {
		for i := range own {
			own[i] = orderBySteps(own[i])
		}
		byWorkflow = append(byWorkflow, interleave(own))
	}
	return interleave(byWorkflow), nil
}

// listState reads a long index from both ends. Keys often grow with time, and old and new runs are
// at different steps.
func listState(ctx context.Context, from actor.Finder, class, state string) ([]listedRun, error) {
	byKey := map[string]listedRun{}
	haveMet := false // the listings from both ends
	q := actor.Query{Class: class, Index: runs.Index, From: state, To: state, Limit: pageSize}
	for listed := 0; listed < 2*maxListed; listed += pageSize {
		if listed == maxListed {
			q.Reverse, q.After = true, ""
		}
		found, err := from.Find(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			var e runs.Entry
			if err := f.Decode(&e); err != nil {
				return nil, err
			}
			if _, ok := byKey[f.Key]; ok {
				haveMet = true
			}
			if !e.Copy {
				byKey[f.Key] = listedRun{id: actor.ID{Class: class, Key: f.Key}, Entry: e}
			}
			q.After = f.Cursor
		}
		if len(found) < pageSize {
			return slices.Collect(maps.Values(byKey)), nil
		}
	}

	all := slices.Collect(maps.Values(byKey))
	if len(all) > 0 && !haveMet {
		all[0].hidesOthers = true
	}
	return all, nil
}

// orderBySteps returns runs in such an order that a short prefix has many steps, because runs at
// the same step mostly replay alike. The step with the most runs comes first. Within a step, the
// oldest and the newest run do: different code may have begun them.
func orderBySteps(all []listedRun) []listedRun {
	slices.SortFunc(all, func(a, b listedRun) int {
		return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.id.Key, b.id.Key))
	})
	byStep := map[string][]listedRun{}
	for _, r := range all {
		byStep[r.Step] = append(byStep[r.Step], r)
	}

	groups := slices.SortedFunc(maps.Values(byStep), func(a, b []listedRun) int {
		return cmp.Or(len(b)-len(a), cmp.Compare(a[0].Step, b[0].Step))
	})
	for i, group := range groups {
		half := (len(group) + 1) / 2
		slices.Reverse(group[half:])
		groups[i] = interleave([][]listedRun{group[:half], group[half:]})
	}
	return interleave(groups)
}

// interleave takes one element of each list in turn.
func interleave[T any](lists [][]T) (all []T) {
	lists = slices.Clone(lists)
	for i := 0; len(lists) > 0; i++ {
		lists = slices.DeleteFunc(lists, func(list []T) bool { return i == len(list) })
		for _, list := range lists {
			all = append(all, list[i])
		}
	}
	return all
}
