package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// Guard knows the sender of a context's request.
type Guard interface {
	// FindScope returns nil unless the sender is a deployer.
	FindScope(context.Context) *plan.Scope
	// ListFree returns those stores that a deployer may bind although no Worker has them.
	ListFree(ctx context.Context, stores []string) ([]string, error)
	// NoteChange logs a change with its sender.
	NoteChange(ctx context.Context, action, subject string)
}

// Protect makes s limit deployers, and keep Workers from the console's host, which may be empty. It
// must be called before the first request.
func (s *Service) Protect(g Guard, consoleHost string) { s.guard, s.consoleHost = g, consoleHost }

// ListGoClasses returns the names of this node's classes in Go. The caller must not change them.
func (s *Service) ListGoClasses() []string { return s.self.Classes }

// ReadTable returns the table that this node runs, which the caller must not change. With fresh, it
// has all deployments that were complete when the call began.
func (s *Service) ReadTable(ctx context.Context, fresh bool) (*plan.Table, error) {
	if s.follower == nil {
		return new(plan.Table), nil
	}
	if fresh || s.follower.view.Load() == nil {
		if err := s.follower.Refresh(ctx); err != nil {
			return nil, transport.Refuse(transport.CodeBusy, "%v", err)
		}
	}
	return s.follower.view.Load().table, nil
}

// applyScope sets the scope of a request on the node that has received it. It also checks what the
// table's owner takes on trust, because a deployer may run any program in place of `deploy`.
func (s *Service) applyScope(ctx context.Context, q *request) (err error) {
	q.Scope = nil
	if s.guard != nil {
		q.Scope = s.guard.FindScope(ctx)
	}
	if q.Scope == nil || q.Name != requestAnnounce || q.Change == nil || q.Change.Code == nil {
		return nil
	}
	code := q.Change.Code
	if err := q.Scope.CheckWorker(q.Change.Worker); err != nil {
		return convertScopeError(err)
	}
	own, cancel := detached(ctx)
	defer cancel()
	if err := s.checkManifest(own, q.Scope, q.Change); err != nil {
		return convertScopeError(err)
	}
	// A class of the Worker must not get a name under which its binding would reach another.
	for _, m := range s.askMembers(own, &request{}) {
		code.GoClasses = append(code.GoClasses, m.Classes...)
		code.Reserved = append(code.Reserved, m.Reserved...)
	}
	q.Scope.Free, err = s.guard.ListFree(ctx, plan.ListStores(code.External))
	return err
}

// checkManifest holds the bindings and the engine of a change against those of its manifest. The
// table's owner checks the first, and the code gets the second.
func (s *Service) checkManifest(ctx context.Context, scope *plan.Scope, c *plan.Change) error {
	m, err := s.local.manifest(ctx, c.Code.Manifest)
	if err != nil {
		return err
	}
	if !slices.Equal(m.External, c.Code.External) {
		return fmt.Errorf("its bindings are not those that were uploaded; %w", plan.ErrScope)
	}
	if cmp.Or(m.Engine, program.QuickJS) != cmp.Or(c.Code.Engine, program.QuickJS) {
		return fmt.Errorf("its engine is not the one that was uploaded; %w", plan.ErrScope)
	}
	// A Worker trusts ctx.props to name its caller, and the table does not have them.
	for _, b := range m.External {
		if b.Kind != binding.Service || scope.Has(b.Target) {
			continue
		}
		if changed, err := s.changesProps(ctx, c.Worker, b); err != nil {
			return err
		} else if changed {
			return fmt.Errorf("%s has other props than before; %w", b.Describe(), plan.ErrScope)
		}
	}
	return nil
}

// changesProps reports whether a Worker runs with such a binding, but only with other props.
func (s *Service) changesProps(ctx context.Context, worker string,
	b binding.Binding) (changed bool, _ error) {
	t, err := s.ReadTable(ctx, true)
	if err != nil || t.Workers[worker] == nil {
		return false, err
	}
	for _, v := range t.Workers[worker].Running() {
		m, err := s.local.manifest(ctx, v.Manifest)
		if err != nil {
			return false, err
		}
		for _, old := range m.External {
			if old.Kind == b.Kind && old.Target == b.Target && old.Export == b.Export {
				changed = true
				if old.Props == b.Props {
					return false, nil
				}
			}
		}
	}
	return changed, nil
}

func convertScopeError(err error) error {
	if errors.Is(err, plan.ErrScope) {
		return transport.Refuse(transport.CodeForbidden, "%v", err)
	}
	return err
}

// checkPending refuses to switch or abort the announcement of a Worker beyond the scope.
func checkPending(t *plan.Table, q *request) error {
	id := q.ID
	if q.Change != nil && q.Name == requestAnnounce { // a repeated one would return it
		id = q.Change.ID
	}
	if p := t.Announced(id); p != nil && !q.Scope.Has(p.Worker.Name) {
		return fmt.Errorf("it is another Worker's deployment; %w", plan.ErrScope)
	}
	return nil
}

// narrow removes from a list or a progress what is beyond the scope of its request.
func (r *response) narrow(t *plan.Table, q *request) {
	if q.Scope == nil {
		return
	}
	p := t.Announced(q.ID)
	r.Announced = p != nil && q.Scope.Has(p.Worker.Name)
	for i, report := range r.Reports { // an error quotes code
		r.Reports[i].Loaded = nil
		if why, tried := report.Loaded[q.ID]; tried && r.Announced {
			r.Reports[i].Loaded = map[string]string{q.ID: why}
		}
	}
	if r.Table != nil {
		r.Table.Narrow(q.Scope)
	}
	if r.Traffic != nil {
		r.Traffic.Rows = slices.DeleteFunc(slices.Clone(r.Traffic.Rows),
			func(row traffic.Row) bool { return !q.Scope.Has(row.Worker) })
	}
	if r.Progress != nil {
		r.Progress = &progress{maps.Clone(r.Progress.Workers)}
		maps.DeleteFunc(r.Progress.Workers,
			func(name string, _ ops.WorkerProgress) bool { return !q.Scope.Has(name) })
	}
}

// describeSwitch says for the log what an announcement does, or returns nil. It names no secret's
// value.
func describeSwitch(p *plan.Pending) *switched {
	if p == nil || len(p.Worker.History) == 0 {
		return nil
	}
	d := p.Worker.History[len(p.Worker.History)-1]
	return &switched{string(d.Kind), p.Worker.Name}
}

// secretsKeeper is a Guard that holds secrets outside the table.
type secretsKeeper interface {
	DeleteSecrets(ctx context.Context, worker string) error
}

// noteSwitch logs a deployment on the node that has received it, which knows its sender. After an
// undeploy, it deletes the secrets that waited for the Worker's uploads.
func (s *Service) noteSwitch(ctx context.Context, answer []byte) {
	r, err := decode[response](answer)
	if err != nil || r.Switched == nil || s.guard == nil {
		return
	}

	subject := fmt.Sprintf("%s, deployment %d", r.Switched.Worker, r.Number)
	if k, ok := s.guard.(secretsKeeper); ok && r.Switched.Kind == string(plan.KindUndeploy) {
		own, cancel := context.WithTimeout(context.Background(), askTime) // the sender may leave
		defer cancel()
		if err := k.DeleteSecrets(own, r.Switched.Worker); err != nil {
			subject += "; cannot delete the secrets of its uploads: " + err.Error()
		}
	}
	s.guard.NoteChange(ctx, r.Switched.Kind, subject)
}
