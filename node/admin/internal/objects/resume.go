package objects

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/overdue"
	"github.com/ringfence/ringfence/store/shard"
)

// Holds is the held work of one shard. *host.Holds describes the methods. With that type, this
// package would compile the host's generic types too.
type Holds interface {
	Summarize() host.HoldSummary
	Covers(scope actor.ID) bool
	ListCopies(scope actor.ID) []actor.ID
	Resume(ctx context.Context, scope actor.ID, shift bool) (host.Resumed, *actor.Error)
}

func parseResume(body []byte) (q ops.ResumeRequest, scope actor.ID, err error) {
	if err := decodeJSON(body, &q); err != nil {
		return q, scope, err
	}
	if scope, err = ops.ParseScope(q.Scope); err == nil && scope.Key == "" && q.Shard == nil {
		err = errors.New(`cannot resume: "shard" is missing; begin with 0, and follow "next"`)
	}
	return q, scope, err
}

// ofResume is the target function of "resume".
func ofResume(body []byte) (target, error) {
	q, scope, err := parseResume(body)
	t := target{access: []actor.Access{{Object: scope, Action: actor.ActionResume}},
		takes: ops.ResumeTime}
	if scope.Key != "" {
		t.object = scope
	} else if err == nil {
		t.shard = *q.Shard
	}
	return t, err
}

func (s *Service) resume(ctx context.Context, at place, body []byte) ([]byte, error) {
	q, scope, err := parseResume(body)
	if err != nil {
		return nil, err
	}
	holds, failed := s.cfg.Holds(at.shard)
	if failed != nil {
		return nil, refusal(failed)
	}
	out := ops.ResumeResponse{KeepsCopies: true}
	if next := int(at.shard) + 1; scope.Key == "" && next < s.cfg.Ring().Shards() {
		out.Next = &next
	}
	if q.DryRun {
		view, err := s.place(at.shard, false, true)
		if err != nil {
			return nil, err
		}
		defer view.release()
		if out.Resumed, err = countHeld(view, scope, q.Shift); err != nil {
			return nil, err
		}
		out.Held = out.Held || holds.Covers(scope)
		out.Add(reportCopies(holds, scope))
		return encodeJSON(&out)
	}
	done, failed := holds.Resume(ctx, scope, q.Shift)
	if failed != nil {
		return nil, refusal(failed)
	}
	out.Resumed = ops.Resumed{Held: done.Ended, Expiries: done.Expiries, Waits: done.Waits}
	if done.More {
		out.Next = q.Shard
	} else {
		out.Add(reportCopies(holds, scope))
	}
	return encodeJSON(&out)
}

// reportCopies names the copies in one shard that resuming a scope leaves out.
func reportCopies(holds Holds, scope actor.ID) (r ops.Resumed) {
	for _, id := range holds.ListCopies(scope) {
		r.CopyCount, r.Copies = r.CopyCount+1, append(r.Copies, id.String())
	}
	return r
}

// countHeld counts what resuming a scope would release in one shard.
func countHeld(r shard.Reader, scope actor.ID, shift bool) (sum ops.Resumed, _ error) {
	all, err := stored.CountDue(r, scope, time.Now().UnixMilli(), true)
	for class, d := range all {
		one := ops.Resumed{Held: true, Since: shownTime(d.Since), OverdueWaits: d.Waits,
			Overdue: []overdue.Count{{Class: class, Alarms: d.Alarms, Schedules: d.Schedules,
				Messages: d.Messages, Expiries: d.Expiries}}}
		if shift && d.Since != 0 { // the pause of a failed import has no lost time
			one.Expiries, one.Waits = d.AllExpiries, d.AllWaits
		}
		sum.Add(one)
	}
	return sum, err
}

// SumHolds returns the holds in the shards that this node serves, or nil.
func (s *Service) SumHolds(owned []ring.ShardID) (sum *ops.Holds) {
	for _, id := range owned {
		holds, failed := s.cfg.Holds(id)
		if failed != nil {
			continue // its next owner reports it
		}
		summary := holds.Summarize()
		one := &ops.Holds{Since: shownTime(summary.Since), Resumed: summary.Resumed,
			Objects: summary.Objects}
		if summary.Since != 0 {
			one.Shards = 1
		}
		for _, object := range summary.Examples {
			one.Examples = append(one.Examples, object.String())
		}
		sum = ops.MergeHolds(sum, one)
	}
	return sum
}
