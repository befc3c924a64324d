package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// Target returns the object that a request between nodes is about.
func (s *Service) Target(body []byte) (actor.ID, error) {
	q, err := decode[struct {
		Name string `json:"name"`
		Hash string `json:"hash"`
	}](body)
	switch {
	case err != nil:
		return actor.ID{}, errors.New("cannot read the request")
	case q.Name == requestFile || q.Name == requestPut:
		return fileID(q.Hash)
	}
	return TableID, nil
}

// Here answers a request about an object in a shard that this node owns. If it does so no longer,
// the error is a *shard.MovedError or the host's *actor.Error.
func (s *Service) Here(ctx context.Context, at ring.ShardID, id actor.ID,
	body []byte) ([]byte, error) {
	q, err := decode[request](body)
	if err != nil {
		return nil, errors.New("cannot read the request")
	}
	r := &response{Node: s.node.ID().String()}
	switch q.Name {
	case requestTable:
		s.reports.note(q.Report, q.Traffic)
		s.reports.noteProgress(q.Report, q.Progress)
		s.reports.noteEmailDomains(q.Report, q.EmailDomains)
		var newer *snapshot
		if newer, err = s.snapshot(ctx, at, q); newer != nil {
			newer.answer(q, r)
		}
		if err == nil {
			s.removals.notePoll()
		}
		if err == nil && newer == nil && q.Report != nil && q.Report.Process == r.Node {
			s.watchEmail(ctx, at)
		}
	case requestList, requestProgress:
		err = s.progress(ctx, at, q, r)
	case requestReserve:
		err = s.reserve(ctx, at, q)
	case requestRemove:
		err = s.remove(ctx, at, q, r)
	case requestFile:
		r.Data, r.Size, err = s.readPart(at, id, q.Part)
	case requestPut:
		err = s.visit(ctx, at, id, func(ctx context.Context, o any) (err error) {
			r.Complete, err = o.(*fileObject).put(ctx, q)
			return err
		})
	default:
		if err = s.noteEmptyStores(ctx, q.Change); err != nil {
			break
		}
		if c := q.Change; c != nil {
			c.Scope, c.ConsoleHost = q.Scope, s.consoleHost
			c.Preview = q.Preview
			if c.WorkerBytes, err = s.workerBytes(ctx, at); err != nil {
				break
			}
		}
		err = s.update(ctx, at, func(t *plan.Table) error { return step(ctx, t, q, r) })
		if err == nil && r.Pending != nil && q.Change.DeletesData {
			s.removals.noteRequest(q.Change.Worker)
		}
	}
	if err != nil {
		return nil, err
	}
	r.previousResponse = responseForPrevious(q, r.Reports)
	return actor.Marshal(r)
}

func (s *Service) workerBytes(ctx context.Context, at ring.ShardID) (int, error) {
	now, err := s.snapshot(ctx, at, &request{Revision: anyRevision})
	if err != nil {
		return 0, err
	}
	return now.workerBytes(), nil
}

// step takes a step of a deployment.
func step(ctx context.Context, t *plan.Table, q *request, r *response) (err error) {
	if err := checkPending(t, q); err != nil {
		return err
	}
	switch c := q.Change; {
	case q.Name == requestSwitch:
		r.Switched = describeSwitch(t.Announced(q.ID))
		r.Number, err = t.Switch(q.ID)
	case q.Name == requestAbort:
		r.Number = t.Abort(q.ID)
	case q.Name == requestAnnounce && c != nil:
		c.At, c.Seed = time.Now().UnixMilli(), make([]byte, 32)
		rand.Read(c.Seed)
		if who := actor.Caller(ctx); who.Name != "" { // with certificates, it is not a mere claim
			c.By = who.Role + "/" + who.Name
		}
		if c.Kind == plan.KindUpload {
			r.Warnings, err = t.KeepUpload(c)
			return err
		}
		var p *plan.Pending
		if p, err = t.Announce(c); p != nil {
			shown := plan.Table{Workers: map[string]*plan.Worker{"": p.Worker}}
			r.Pending = &plan.Pending{ID: p.ID, Worker: shown.Redacted().Workers[""],
				Names: plan.Names{Tags: p.Names.RedactedTags()}, Deleted: p.Deleted,
				Warnings: p.Warnings, Orphaned: p.Orphaned}
			r.Pending.Names.Narrow(q.Scope)
		} else if errors.Is(err, plan.ErrQueued) {
			r.Queued, err = true, nil
		}
	default:
		err = fmt.Errorf("the request %.40q is not known here", q.Name)
	}
	return err
}

func (s *Service) update(ctx context.Context, at ring.ShardID, fn func(*plan.Table) error) error {
	return s.visit(ctx, at, TableID, func(ctx context.Context, o any) error {
		return o.(*tableObject).update(ctx, fn)
	})
}

// visit runs fn as an event of an object, and waits for the output gate.
//
// The two classes have no methods, and only this process can hand its host a function. So no call
// reaches them, whatever its sender claims. A reserved name of a method would not do: a binding or
// a web port may ask for any name, and calls with the rights of its node.
func (s *Service) visit(ctx context.Context, at ring.ShardID, id actor.ID,
	fn func(context.Context, any) error) error {
	if s.follower == nil {
		return transport.Refuse(transport.CodeOther, "node %v %s", s.node.ID(), lacksWorkers)
	}
	done := make(chan *actor.Error, 1)
	deadline, _ := ctx.Deadline()
	s.node.Deliver(at, &host.Call{Object: id, Method: "deploy", Deadline: deadline, Visit: fn,
		Respond: func(r *host.Result) { done <- r.Err }})
	select {
	case err := <-done:
		if err != nil {
			return err
		}
		return nil
	case <-ctx.Done():
		return transport.Refuse(transport.CodeBusy, "%v is busy", id)
	}
}

// read calls fn with one state of a shard. No object wakes, so asking once a second costs little,
// and shows in no metric or tail.
func (s *Service) read(at ring.ShardID, fn func(shard.Reader) error) error {
	r, _, _ := s.node.Stored(at)
	viewer, ok := r.(shard.Viewer)
	if !ok {
		return &shard.MovedError{Shard: at}
	}
	v, err := viewer.View()
	if err != nil {
		return err
	}
	defer v.Close()
	return fn(v)
}

func value(r shard.Reader, id actor.ID, key string) ([]byte, error) {
	b, _, err := r.Get(append(shard.ObjectPrefix(id.Class, id.Key), key...))
	return b, err
}

// table returns the table of snapshot, which the caller must not change.
func (s *Service) table(ctx context.Context, at ring.ShardID, q *request) (*plan.Table, error) {
	now, err := s.snapshot(ctx, at, q)
	if now == nil {
		return nil, err
	}
	return now.table, err
}

// snapshot returns the table, or nil if it still has q.Revision.
func (s *Service) snapshot(ctx context.Context, at ring.ShardID,
	q *request) (t *snapshot, _ error) {
	// Unless the lease proves it, this node may have lost the shard without knowing. An event's
	// reply leaves only once that is ruled out.
	r, _, _ := s.node.Stored(at)
	if lease, ok := r.(shard.Lease); q.Fresh && !(ok && lease.Proves()) {
		if err := s.update(ctx, at, func(*plan.Table) error { return nil }); err != nil {
			return nil, err
		}
	}
	err := s.read(at, func(r shard.Reader) error {
		b, err := value(r, TableID, keyHead)
		if err != nil {
			return err
		}
		if head, err := decodeHead(b); err != nil || head.Revision == q.Revision {
			return err
		}
		// The table of an import is not whole before its last line.
		if unfinished, err := stored.Unfinished(r, TableID); err != nil || unfinished {
			return cmp.Or(err, transport.Refuse(transport.CodeBusy, "the table is being imported"))
		}

		// After a change, all processes ask at once, and one reading serves them all.
		select {
		case s.reading <- struct{}{}:
			defer func() { <-s.reading }()
		case <-ctx.Done():
			return transport.Refuse(transport.CodeBusy, "%v is busy", TableID)
		}
		known := cmp.Or(s.latest.Load(), new(snapshot))
		if known.hasHead(b) {
			t = known
			return nil
		}

		values := map[string][]byte{}
		err = stored.Items(r, TableID, "", "", func(key string, v []byte) bool {
			values[key] = known.retain(key, v)
			return true
		})
		if err == nil {
			t, err = known.successor(values)
		}
		if err == nil {
			s.latest.Store(t)
		}
		return err
	})
	return t, err
}

func (s *Service) readPart(at ring.ShardID, id actor.ID, n int) (data []byte, size int, _ error) {
	err := s.read(at, func(r shard.Reader) error {
		for key, into := range map[string]any{keySize: &size, partKey(n): &data} {
			b, err := value(r, id, key)
			if err == nil && b == nil {
				err = errors.New("the cluster does not have it; deploy again")
			}
			if err == nil {
				err = actor.Unmarshal(b, into)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return data, size, err
}

// progress answers with the reports of all processes that may be alive.
func (s *Service) progress(ctx context.Context, at ring.ShardID, q *request, r *response) error {
	t, err := s.table(ctx, at, &request{Revision: anyRevision})
	if err != nil {
		return err
	}
	heard := s.reports.recent()
	alive := append(s.node.Alive(), s.node.ID())
	for _, m := range s.node.Ring().Members() {
		name := m.ID.String()
		if _, ok := heard[name]; !ok && slices.Contains(alive, m.ID) && q.Name == requestProgress {
			heard[name] = plan.Report{Process: name}
			r.Unheard = append(r.Unheard, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(heard)) {
		report := heard[name]
		if q.Name == requestList {
			report.Loaded = nil // an error quotes code, which a reader may not see
		}
		r.Reports = append(r.Reports, report)
	}
	r.Announced = t.Announced(q.ID) != nil
	if q.Name == requestList {
		shown := t
		if q.Brief {
			shown = t.Brief(q.Worker)
		}
		r.Table = shown.Redacted()
		r.EmailDomains = s.reports.emailDomains()
		r.Progress = s.reports.sumProgress()
	}
	if q.WithTraffic {
		r.Traffic = s.reports.sumTraffic()
	}
	r.narrow(t, q)
	return nil
}

// anyRevision is that of no table.
const anyRevision = 1<<64 - 1

const (
	reportTime = 3 * time.Second // after its last report, a process no longer counts
	maxReports = 4096
)

// reports are what the processes have said when they last asked for the table. They are not stored:
// a new owner has them all within a second. The zero value is ready.
type reports struct {
	mu  sync.Mutex
	all map[string]timedReport
}

type timedReport struct {
	plan.Report
	at       time.Time
	traffic  *Traffic  // nil: not counted
	progress *progress // nil: not counted

	emailDomains []string
}

func (r *reports) note(report *plan.Report, t *Traffic) {
	if report == nil {
		return
	}
	if t != nil && len(t.Rows) > maxTrafficRows {
		t = nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = map[string]timedReport{}
	}
	if _, known := r.all[report.Process]; !known {
		r.forget()
		if len(r.all) >= maxReports {
			return
		}
	}
	r.all[report.Process] = timedReport{Report: *report, at: time.Now(), traffic: t,
		progress: r.all[report.Process].progress, emailDomains: r.all[report.Process].emailDomains}
}

func (r *reports) forget() {
	maps.DeleteFunc(r.all, func(_ string, t timedReport) bool {
		return time.Since(t.at) > reportTime
	})
}

func (r *reports) recent() map[string]plan.Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forget()
	out := map[string]plan.Report{}
	for name, t := range r.all {
		out[name] = t.Report
	}
	return out
}
