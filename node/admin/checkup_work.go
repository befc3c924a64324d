package admin

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
)

// Work is the schedules and messages of the shards that this node owns.
type Work interface {
	Failing(time.Duration) []host.Failing
	Unserved() []actor.ID
	Messages() (waiting int, delivered uint64)
	MessagesWithin() map[string]uint64
	DropMessages(ring.ShardID, []post.Ref) (dropped int, _ *actor.Error)
}

// Bounds of the work in a checkup, which every scrape of every node asks for.
const (
	workSorts = 20
	workNamed = 10 // of each sort
)

// checkWork adds the work that fails or cannot run to a checkup.
func (a *Admin) checkWork(out *ops.Checkup) {
	if a.cfg.Work == nil {
		return
	}
	all := a.addStuckRuns(a.cfg.Work.Failing(ops.FailingTime))
	for i, f := range all { // before the text is cut, or a part of a secret would stay
		all[i].Error = a.cfg.Host.Tail().Secrets.Text(f.Object.Class, f.Error)
	}
	out.FailingCount, out.FailingWork = len(all), sortFailing(all, a.methodOf)
	unserved := a.cfg.Work.Unserved()
	for _, id := range unserved[:min(len(unserved), workSorts)] {
		out.Unserved = append(out.Unserved, id.String())
	}
}

// These have the methods that Work and Workers have gained since their release.
type (
	unstartedFinder interface {
		Unstarted(context.Context) ([]host.Unstarted, error)
	}
	outcomeReporter interface{ Outcomes() []ops.ProcessOutcomes }
)

var (
	_ unstartedFinder = (*host.Host)(nil)
	_ outcomeReporter = (*deploy.Service)(nil)
)

func (a *Admin) dueWork(ctx context.Context) *ops.DueWork {
	finder, ok := a.cfg.Work.(unstartedFinder)
	if !ok {
		return nil
	}

	out := new(ops.DueWork)
	all, err := finder.Unstarted(ctx)
	if err != nil {
		out.Failure = err.Error()
	}
	for _, u := range all[:min(len(all), workSorts)] {
		out.Overdue = append(out.Overdue,
			ops.OverdueObject{Object: u.Object.String(), Late: time.Since(u.Due)})
	}
	return out
}

func (a *Admin) outcomes() []ops.ProcessOutcomes {
	if r, ok := a.cfg.Workers.(outcomeReporter); ok {
		return r.Outcomes()
	}
	return nil
}

func (a *Admin) listSyncedMethods() (out []ops.SyncedMethod) {
	if a.cfg.SyncedMethods == nil {
		return nil
	}
	named := map[[2]string]int{}
	for _, m := range a.cfg.SyncedMethods() {
		key := [2]string{m.Object.Class, m.Method}
		if n := named[key]; n < workNamed && (n > 0 || len(named) < workSorts) {
			named[key]++
			out = append(out,
				ops.SyncedMethod{Object: m.Object.String(), Method: m.Method, At: m.At.UTC()})
		}
	}
	return out
}

// sortFailing sums up a list that has the oldest first.
func sortFailing(all []host.Failing, methodOf func(*host.Failing) string) (out []ops.FailingWork) {
	place := map[[4]string]int{}
	for i := range all {
		f := &all[i]
		key := [4]string{f.Kind, f.Object.Class, f.Method, findReason(f)}
		if f.Kind == host.KindMessage { // the methods of most are not known without a read
			key[2] = f.To.Class
		}
		n, known := place[key]
		if !known {
			if n = len(out); n == workSorts {
				continue
			}
			place[key] = n
			out = append(out, ops.FailingWork{Kind: key[0], Class: key[1], Sort: key[2],
				Reason: key[3]})
		}
		w := &out[n]
		if w.Count++; w.Count > workNamed {
			continue
		}
		item := ops.FailingItem{Object: f.Object.String(), Name: f.Name, Method: methodOf(f),
			Attempts: attemptsOf(f.Failure)}
		item.LastError = cutText(f.Error, failureBytes)
		if !f.To.IsZero() {
			item.To = f.To.String()
		}
		w.Oldest = append(w.Oldest, item)
	}
	return out
}

// findReason returns the Reason of an ops.FailingWork.
func findReason(f *host.Failing) string {
	switch {
	case f.Code == actor.CodeNewerState:
		return "newer-state"
	case f.Code == actor.CodeConstructor:
		return "constructor"
	case f.Kind == host.KindFlow && f.Stuck:
		return "stuck"
	}
	return ""
}

// methodOf returns the method of failing work, or "" if it cannot be read.
func (a *Admin) methodOf(f *host.Failing) string {
	number, err := post.ParseNumber(f.Name)
	r := a.cfg.Ring()
	if f.Method != "" || f.Kind != host.KindMessage || err != nil || r == nil {
		return f.Method
	}
	stored, _, owned := a.cfg.Host.Stored(r.ShardOf(f.Object.Class, f.Object.Key))
	if !owned {
		return ""
	}
	m, _, _ := readMessage(stored, post.Ref{From: f.Object, Number: number})
	return m.Method
}
