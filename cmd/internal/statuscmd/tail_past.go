package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/ops"
)

// pastPages is more than the past of a node can fill. A flood of new errors would never end.
const pastPages = 128

// past is what one node has kept. Live records may follow.
type past struct {
	records []*tail.Record
	omitted uint64
	next    tail.Question
	err     error
}

// printPast prints the past of all nodes in order of time. A node that does not answer is left to
// follow. With --no-follow it is an error, because a script must not take it for one without errors.
func (t *Follower) printPast(ctx context.Context, nodes []ops.NodeStatus) error {
	all := make([]past, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { all[i] = t.readPast(ctx, n) })
	}
	wg.Wait()

	var records []*tail.Record
	var missing error
	t.begun = map[string]tail.Question{}
	for i, p := range all {
		id := nodes[i].ID
		switch {
		case isForbidden(p.err):
			return p.err
		case p.err == nil:
			t.begun[id] = p.next
			records = append(records, p.records...)
			if !t.noFollow {
				t.Say("following node %s", id)
			}
			t.sayOmitted(id, p.omitted)
		case t.noFollow:
			missing = errors.Join(missing, fmt.Errorf("cannot read the errors of node %s: %w; "+
				"try again when it answers", id, p.err))
		}
	}

	if t.noFollow {
		records = slices.DeleteFunc(records, isOnlyLive)
	}
	slices.SortStableFunc(records, func(a, b *tail.Record) int { return a.At.Compare(b.At) })
	t.Print(records)
	return errors.Join(missing, t.broken())
}

// readPast reads until a node has no more records, or has got to the live ones.
func (t *Follower) readPast(ctx context.Context, n ops.NodeStatus) (p past) {
	q := t.firstQuestion(n.ID)
	q.Wait = 0
	for range pastPages {
		answer, err := t.Ask(ctx, n.Addr, &q)
		if err != nil {
			return past{err: err}
		}

		p.records = append(p.records, answer.Records...)
		p.omitted += answer.Omitted
		isEmpty := answer.Last == q.After
		q.After = answer.Last
		q.Since = 0
		if isEmpty || slices.ContainsFunc(answer.Records, isOnlyLive) {
			break
		}
	}

	q.Wait = t.Query.Wait
	p.next = q
	return p
}

// isOnlyLive reports whether no node would keep r.
func isOnlyLive(r *tail.Record) bool {
	const fast = 900 * time.Millisecond // below a second by any of the node's clock readings
	isError := func(l tail.Log) bool { return l.Level == "error" }
	return r.Outcome == tail.Running ||
		r.Outcome == tail.OK && r.Run < fast.Microseconds() && !slices.ContainsFunc(r.Logs, isError)
}

func (t *Follower) sayOmitted(id string, count uint64) {
	if count > 0 {
		t.Say("node %s has counted %d more errors like the following, and not kept them", id, count)
	}
}
