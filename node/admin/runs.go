package admin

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
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// listRuns names an operation that only HTTP serves. Commands read the index themselves, so that
// each owner sees their certificate.
const listRuns = "runs"

func isFlow(c actor.Class) bool {
	t := c.Options().Traits
	return t != nil && t.IsFlow
}

func (a *Admin) hasFlow(class string) bool {
	return slices.ContainsFunc(a.cfg.Classes,
		func(c actor.Class) bool { return c.Name() == class && isFlow(c) })
}

// deriveRunEntry gives a run's entry the value that Find shows. The stored one is behind while the
// run goes from step to step. The node must have the flow.
func (a *Admin) deriveRunEntry(r shard.Reader, id actor.ID, entries []ops.InspectedIndex) error {
	class := a.cfg.Classes[slices.IndexFunc(a.cfg.Classes,
		func(c actor.Class) bool { return c.Name() == id.Class && isFlow(c) })]
	derived := class.Options().Traits.Index
	head, _, err := r.Get(append(shard.ObjectPrefix(id.Class, id.Key), derived.Key...))
	i := slices.IndexFunc(entries,
		func(e ops.InspectedIndex) bool { return e.Index == derived.Name })
	if by, value := derived.Derive(head); i >= 0 && by != "" {
		entries[i].Value = value
	}
	return err
}

func (a *Admin) answerRuns(ctx context.Context, body []byte) ([]byte, error) {
	var q ops.RunsRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	if !a.hasFlow(q.Class) {
		return nil, fmt.Errorf("cannot list the runs of %.100q: this node has no such flow", q.Class)
	}
	if a.members() == nil {
		return nil, errForming
	}
	page, err := ops.FindRuns(ctx, a.cfg.Client(), q)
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
func (a *Admin) addStuckRuns(all []host.Failing) []host.Failing {
	known := map[actor.ID]bool{}
	for _, f := range all {
		if f.Kind == host.KindFlow {
			known[f.Object] = true
		}
	}
	for _, c := range a.cfg.Classes {
		if !isFlow(c) {
			continue
		}
		for _, s := range a.Owned() {
			r, _, owned := a.cfg.Host.Stored(s)
			if !owned {
				continue
			}
			more, err := readStuckRuns(r, c.Name(), known)
			if _, moved := errors.AsType[*shard.MovedError](err); err != nil && !moved {
				a.log.Warn("cannot count stuck runs", "class", c.Name(), "shard", s, "error", err)
			}
			all = append(all, more...)
		}
	}
	slices.SortStableFunc(all, func(a, b host.Failing) int { return cmp.Compare(a.Since, b.Since) })
	return all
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
