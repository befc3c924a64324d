package objects

import (
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
)

// Work is the schedules and messages of the shards that this node owns.
type Work interface {
	Failing(time.Duration) []host.Failing
	Unserved() []actor.ID
	DropMessages(ring.ShardID, []post.Ref) (dropped int, _ *actor.Error)
}

// Bounds of the work in a checkup, which every scrape of every node asks for.
const (
	WorkSorts = 20
	WorkNamed = 10 // of each sort
)

// AddToCheckup adds the objects that need an operator's attention. owned lists the shards that this
// node serves. If the failed alarms cannot be read, it says so in out.DueWork, so set that first.
func (s *Service) AddToCheckup(out *ops.Checkup, owned []ring.ShardID) {
	out.AwaitsImport = s.awaitsImport(owned)
	out.Closed = s.closedObjects()
	s.checkWork(out, owned)
	s.checkFailedAlarms(out)
}

// awaitsImport returns an object of this node that waits for the end of an import, or "".
func (s *Service) awaitsImport(owned []ring.ShardID) string {
	for _, shardID := range owned {
		if r, _, ok := s.cfg.Host.Stored(shardID); ok {
			if id, err := stored.AwaitingImport(r); err == nil && !id.IsZero() {
				return id.String()
			}
		}
	}
	return ""
}

// checkWork adds the work that fails or cannot run to a checkup.
func (s *Service) checkWork(out *ops.Checkup, owned []ring.ShardID) {
	if s.cfg.Work == nil {
		return
	}
	all := s.addStuckRuns(s.cfg.Work.Failing(ops.FailingTime), owned)
	for i, f := range all { // before the text is cut, or a part of a secret would stay
		all[i].Error = s.cfg.Host.Tail().Secrets.Text(f.Object.Class, f.Error)
	}
	out.FailingCount, out.FailingWork = len(all), sortFailing(all, s.methodOf)
	unserved := s.cfg.Work.Unserved()
	for _, id := range unserved[:min(len(unserved), WorkSorts)] {
		out.Unserved = append(out.Unserved, id.String())
	}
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
			if n = len(out); n == WorkSorts {
				continue
			}
			place[key] = n
			out = append(out, ops.FailingWork{Kind: key[0], Class: key[1], Sort: key[2],
				Reason: key[3]})
		}
		w := &out[n]
		if w.Count++; w.Count > WorkNamed {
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
func (s *Service) methodOf(f *host.Failing) string {
	number, err := post.ParseNumber(f.Name)
	r := s.cfg.Ring()
	if f.Method != "" || f.Kind != host.KindMessage || err != nil || r == nil {
		return f.Method
	}
	stored, _, owned := s.cfg.Host.Stored(r.ShardOf(f.Object.Class, f.Object.Key))
	if !owned {
		return ""
	}
	m, _, _ := readMessage(stored, post.Ref{From: f.Object, Number: number})
	return m.Method
}
