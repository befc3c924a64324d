package deploy

import (
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

const (
	removalBatch = 256 // objects that one request deletes
	deleters     = 32
	// emptyTime is how long an ordinary deployment waits to learn whether its stores are new.
	emptyTime = time.Second
)

// Objects lists and deletes the objects of the whole cluster.
type Objects interface {
	HasData(context.Context, actor.ID) (bool, error)
	ListObjects(context.Context, ops.ObjectsRequest) (*ops.Objects, error)
	DeleteObject(context.Context, ops.DeleteRequest) error
}

// SetObjects lets s deploy previews, and delete the data of Workers. It must be called before the
// first request.
func (s *Service) SetObjects(o Objects) { s.objects = o }

// asOperator returns a context with the deadline and the caller of ctx. A deployer counts as an
// admin, because the table has chosen the objects.
//
// It is not canceled with ctx. A deletion's ticket ends before the deadline, so a deletion cannot
// begin once its call has returned.
func asOperator(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	who := actor.Caller(ctx)
	if who.Role == tcp.RoleDeployer {
		who = actor.Principal{Role: tcp.RoleAdmin}
	}
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline))
	}
	return context.WithTimeout(actor.WithCaller(context.Background(), who), limit)
}

// noteEmptyStores sets c.EmptyStores. c may be nil. An ordinary deployment does not depend on the
// answer: without it, its stores count as older than the Worker.
func (s *Service) noteEmptyStores(ctx context.Context, c *plan.Change) error {
	switch {
	case c == nil || c.Code == nil || c.Code.Dev:
		return nil
	case c.Code.Preview != "":
		return s.findEmptyStores(ctx, c, askTime)
	}

	_ = s.findEmptyStores(ctx, c, emptyTime)
	return nil
}

func (s *Service) findEmptyStores(ctx context.Context, c *plan.Change, limit time.Duration) error {
	ctx, cancel := asOperator(ctx, limit)
	defer cancel()
	t, err := s.ReadTable(ctx, false)
	if err != nil {
		return err
	}

	for _, store := range t.NewStores(c) {
		class, key, _ := strings.Cut(store, "/")
		has, err := s.objects.HasData(ctx, actor.ID{Class: class, Key: key})
		if err != nil {
			return err
		}
		if !has {
			c.EmptyStores = append(c.EmptyStores, store)
		}
	}
	return nil
}

// remove answers requestRemove on the table's owner.
//
// The requests take turns. Otherwise one could finish a removal while another still deletes, and
// that one would hit the stores of the next Worker with the name.
func (s *Service) remove(ctx context.Context, at ring.ShardID, q *request, r *response) error {
	if err := q.Scope.CheckWorker(q.Worker); err != nil {
		return convertScopeError(err)
	}
	if q.Deletes && plan.CheckName(q.Worker) == nil {
		s.removals.noteRequest(q.Worker)
	}

	select {
	case s.removing <- struct{}{}:
		defer func() { <-s.removing }()
	case <-ctx.Done():
		return transport.Refuse(transport.CodeBusy, "other removals are in progress")
	}

	ctx, cancel := asOperator(ctx, askTime)
	defer cancel()
	t, err := s.table(ctx, at, &request{Revision: anyRevision, Fresh: true})
	if err != nil {
		return err
	}
	planRemoval := t.PlanRemoval
	if q.Preview {
		planRemoval = t.PlanPreviewRemoval
	}
	if !q.Deletes {
		r.Removal, err = planRemoval(q.Worker, q.Scope)
		return convertScopeError(err)
	}
	if !t.IsRemoving(q.Worker) {
		r.Complete = true
		return nil
	}

	unfinished, err := planRemoval(q.Worker, q.Scope)
	if err != nil {
		return convertScopeError(err)
	}
	r.Complete, err = s.continueRemoval(ctx, at, q.Worker, unfinished)
	if err != nil && ctx.Err() != nil {
		return transport.Refuse(transport.CodeBusy, "%v", err)
	}
	return err
}

// continueRemoval deletes some objects. Only a call that finds none finishes the removal, because
// one object may write to another until it is deleted.
func (s *Service) continueRemoval(ctx context.Context, at ring.ShardID, worker string,
	r *plan.Removal) (complete bool, _ error) {
	r.Stores = append(r.Stores, binding.ClassCron+"/"+worker)
	if err := s.checkStopped(at, r); err != nil {
		return false, err
	}

	found, err := s.remainingObjects(ctx, r)
	if err != nil {
		return false, err
	}
	if len(found) > 0 {
		return false, s.deleteObjects(ctx, found)
	}

	// A store that no list shows may still be in memory, or have receipts.
	if err := s.deleteObjects(ctx, r.Stores); err != nil {
		return false, err
	}
	return true, s.update(ctx, at, func(t *plan.Table) error {
		t.FinishRemoval(worker, r.Number)
		return nil
	})
}

// checkStopped refuses while a process or a message of the table could bring deleted objects back.
func (s *Service) checkStopped(at ring.ShardID, r *plan.Removal) error {
	for process, report := range s.reports.recent() {
		if report.Number != 0 && report.Number < r.Number {
			return transport.Refuse(transport.CodeBusy, "%s still runs the Worker", process)
		}
	}

	return s.read(at, func(stored shard.Reader) error {
		waiting, err := post.Heads(stored, TableID)
		for _, m := range waiting {
			if slices.Contains(r.Stores, m.To.String()) {
				return transport.Refuse(transport.CodeBusy, "a message to %v waits; if the cluster "+
					"is on hold, it waits until resume, which also starts production's work", m.To)
			}
		}
		return err
	})
}

// remainingObjects returns up to removalBatch objects of a removal.
func (s *Service) remainingObjects(ctx context.Context, r *plan.Removal) (all []string, _ error) {
	var queries []ops.ObjectsRequest
	for _, class := range r.Classes {
		if !slices.Contains(s.self.Classes, class) { // or the objects are those of a Go class
			queries = append(queries, ops.ObjectsRequest{Class: class})
		}
	}
	for _, store := range r.Stores {
		class, key, _ := strings.Cut(store, "/")
		has, err := s.objects.HasData(ctx, actor.ID{Class: class, Key: key})
		if err != nil {
			return nil, err
		}
		if has {
			all = append(all, store)
		}
		if class == binding.ClassR2 {
			queries = append(queries, ops.ObjectsRequest{Class: binding.ClassBlob, Prefix: key + "/"})
		}
	}

	for _, q := range queries {
		for more := true; more && len(all) < removalBatch; more = q.Cursor != "" {
			q.Limit = removalBatch - len(all)
			page, err := s.objects.ListObjects(ctx, q)
			if err != nil {
				return nil, err
			}
			if q.Prefix == "" && len(page.Serving) > 0 {
				return nil, transport.Refuse(transport.CodeBusy, "node %s still serves class %s",
					page.Serving[0], q.Class)
			}

			for _, o := range page.Objects {
				// A blob with a further slash belongs to a bucket with a longer name.
				if q.Prefix == "" || !strings.Contains(o.Key[len(q.Prefix):], "/") {
					all = append(all, o.Object)
				}
			}
			q.Cursor = page.Cursor
		}
	}
	return all, nil
}

func (s *Service) deleteObjects(ctx context.Context, objects []string) error {
	var g errgroup.Group
	g.SetLimit(deleters)
	for _, object := range objects {
		g.Go(func() error { return s.objects.DeleteObject(ctx, ops.DeleteRequest{Object: object}) })
	}

	err := g.Wait()
	if err != nil && transport.CodeOf(err) != transport.CodeForbidden { // it may be in use
		return transport.Refuse(transport.CodeBusy, "%v", err)
	}
	return err
}
