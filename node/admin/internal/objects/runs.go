package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/internal/scope"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// listRuns names an operation that only HTTP serves. Commands read the index themselves, so that
// each owner sees their certificate.
const listRuns = "runs"

// isFlow reports whether c has runs under its own name.
func isFlow(c actor.Class) bool {
	t := hosting.ClassOf(c).Options().Traits
	return t != nil && t.IsFlow && t.Serves == nil
}

// servesWorkflows reports whether c has the runs of all workflows, under their names.
func servesWorkflows(c actor.Class) bool {
	t := hosting.ClassOf(c).Options().Traits
	return t != nil && t.IsFlow && t.Serves != nil
}

// findFlow returns the class that serves the runs of a flow or a workflow. As in the host, a class
// that has the name comes first.
func (s *Service) findFlow(class string) (c actor.Class, found bool) {
	all := s.cfg.Classes
	if i := slices.IndexFunc(all, func(c actor.Class) bool { return c.Name() == class }); i >= 0 {
		return all[i], isFlow(all[i])
	}
	if i := slices.IndexFunc(all, servesWorkflows); i >= 0 {
		return all[i], hosting.ClassOf(all[i]).Options().Traits.Serves(class)
	}
	return c, false
}

func (s *Service) hasFlow(class string) bool {
	_, found := s.findFlow(class)
	return found
}

// ListWorkflows returns nil only if the node cannot run workflows.
func (s *Service) ListWorkflows() []ops.Workflow {
	if s.cfg.Workers == nil || !slices.ContainsFunc(s.cfg.Classes, servesWorkflows) {
		return nil
	}
	return append([]ops.Workflow{}, s.cfg.Workers.ListWorkflows()...)
}

// deriveRunEntry gives a run's entry the value that Find shows. The stored one is behind while the
// run goes from step to step. The node must have the flow.
func (s *Service) deriveRunEntry(r shard.Reader, id actor.ID, entries []ops.InspectedIndex) error {
	class, _ := s.findFlow(id.Class)
	derived := hosting.ClassOf(class).Options().Traits.Index
	head, _, err := r.Get(append(shard.ObjectPrefix(id.Class, id.Key), derived.Key...))
	i := slices.IndexFunc(entries,
		func(e ops.InspectedIndex) bool { return e.Index == derived.Name })
	if by, value := derived.Derive(head); i >= 0 && by != "" {
		entries[i].Value = value
	}
	return err
}

func (s *Service) answerRuns(ctx context.Context, body []byte) ([]byte, error) {
	var q ops.RunsRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	if err := s.cfg.Guard.CheckClass(ctx, q.Class); err != nil {
		return nil, err
	}
	if !s.hasFlow(q.Class) {
		return nil, fmt.Errorf("cannot list the runs of %.100q: this node has no such flow", q.Class)
	}
	if s.members() == nil {
		return nil, request.ErrForming
	}

	// Other nodes do not see the sender's token, and would take a reader or a deployer for a user of
	// a gateway, who may not list runs. So this node authorizes the sender, and asks as the console.
	if role := access.FindPeer(ctx).Role; !access.Change.Allows(role) {
		if err := s.authorize(ctx, actor.ActionFind, actor.ID{Class: q.Class}); err != nil {
			return nil, err
		}
		ctx = scope.WithoutSender(ctx)
	}
	page, err := ops.FindRuns(ctx, s.cfg.Client(), q)
	if e, ok := errors.AsType[*actor.Error](err); ok {
		switch e.Code {
		case actor.CodeForbidden, actor.CodeUnauthenticated:
			err = transport.Refuse(transport.CodeForbidden, "%v", e)
		case actor.CodeDeadline, actor.CodeOverloaded:
			err = transport.Refuse(transport.CodeBusy, "%v", e)
		}
	}
	if err != nil {
		return nil, err
	}
	return encodeJSON(page)
}

// addStuckRuns adds stuck runs from the index to the host's failing work, oldest first. The host
// knows only of runs that have woken under this owner, so a restart would hide the rest for minutes.
func (s *Service) addStuckRuns(all []host.Failing, shards []ring.ShardID) []host.Failing {
	known := map[actor.ID]bool{}
	for _, f := range all {
		if f.Kind == host.KindFlow {
			known[f.Object] = true
		}
	}
	for _, c := range s.cfg.Classes {
		if !isFlow(c) && !servesWorkflows(c) {
			continue
		}
		for _, shardID := range shards {
			r, _, owned := s.cfg.Host.Stored(shardID)
			if !owned {
				continue
			}
			more, err := s.readStuckRunsOf(r, c, known)
			if _, moved := errors.AsType[*shard.MovedError](err); err != nil && !moved {
				s.cfg.Logger.Warn("cannot count stuck runs", "class", c.Name(), "shard", shardID,
					"error", err)
			}
			all = append(all, more...)
		}
	}
	slices.SortStableFunc(all, func(a, b host.Failing) int { return cmp.Compare(a.Since, b.Since) })
	return all
}

// readStuckRunsOf is readStuckRuns for all names that c serves. It takes those of workflows from
// the shard, because the runs of one that is no longer deployed are stuck above all.
func (s *Service) readStuckRunsOf(r shard.Reader, c actor.Class,
	known map[actor.ID]bool) (out []host.Failing, _ error) {
	if isFlow(c) {
		return readStuckRuns(r, c.Name(), known)
	}
	var names []string
	start := shard.UsesKey(binding.WorkflowPrefix)
	err := r.Scan(start, shard.PrefixEnd(start), false, func(key, _ []byte) bool {
		name, _ := shard.ParseUsesKey(key) // the range has no other keys
		names = append(names, name)
		return true
	})
	for _, name := range names {
		if serving, found := s.findFlow(name); found && servesWorkflows(serving) && err == nil {
			var more []host.Failing
			more, err = readStuckRuns(r, name, known)
			out = append(out, more...)
		}
	}
	return out, err
}

// readStuckRuns returns the stuck runs of a class in one shard, except known and held ones.
func readStuckRuns(r shard.Reader, class string,
	known map[actor.ID]bool) (out []host.Failing, _ error) {
	const stuck = "stuck"
	by, _ := index.EncodeBy(stuck) // a short string never fails
	prefix := shard.IndexPrefix(class, runs.Index)
	start := slices.Concat(prefix, by)
	var ids []actor.ID
	if err := r.Scan(start, shard.PrefixEnd(start), false, func(key, _ []byte) bool {
		if id := (actor.ID{Class: class, Key: index.KeyAt(key[len(prefix):])}); !known[id] {
			ids = append(ids, id)
		}
		return true
	}); err != nil {
		return nil, err
	}
	for _, id := range ids {
		hold, err := shard.FindHold(r.Get, id.Class, id.Key)
		if err != nil {
			return out, err
		}
		run, err := readRun(r, id)
		if err != nil {
			return out, err
		}
		if run.State == stuck && !hold.Holds() {
			out = append(out, host.Failing{Object: id, Kind: host.KindFlow, Name: run.Step,
				Stuck:   true,
				Failure: retry.Failure{Tries: run.Looks, Since: run.Since, Error: run.Error}})
		}
	}
	return out, nil
}
