package wranglerapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

const (
	codeNoWorker  = 10007
	codeNoVersion = 100146
	// maxConflicts bounds the attempts of a change. Each but the last has lost to another.
	maxConflicts = 100
)

// workerState is a Worker as one reading of the table has it. Its Split is empty if it has no code.
type workerState struct {
	*plan.Worker
	table *plan.Table

	ctx    context.Context
	node   deploy.Sender
	opened map[string]*openVersion // by their IDs
}

// openVersion is a version with its manifest.
//
// Our versions include triggers, and Wrangler's do not. So several of ours may have one UUID.
type openVersion struct {
	plan.Version
	uuid   string
	upload deploy.Upload
}

func (s *Server) readWorker(q *request) (*workerState, error) {
	t, _, err := deploy.List(q.Context(), q.client)
	if err != nil {
		return nil, err
	}
	t = cmp.Or(t, new(plan.Table))
	return &workerState{cmp.Or(t.Workers[q.worker], &plan.Worker{Name: q.worker}), t, q.Context(),
		s.Node, map[string]*openVersion{}}, nil
}

func (s *Server) readDeployed(q *request) (*workerState, error) {
	w, err := s.readWorker(q)
	if err == nil {
		err = w.checkDeployed()
	}
	return w, err
}

func (w *workerState) checkDeployed() error {
	if w.Split.Stable == "" {
		return refuse(http.StatusNotFound, codeNoWorker, "the Worker %s is not deployed; check "+
			"its name, or run `wrangler deploy`", w.Name)
	}
	return nil
}

// open reads the manifest of one of w's versions or uploads.
func (w *workerState) open(v *plan.Version) (*openVersion, error) {
	if known := w.opened[v.ID]; known != nil {
		return &openVersion{*v, known.uuid, known.upload}, nil
	}
	u, sum, err := deploy.Reopen(w.ctx, w.node, w.Name, v)
	if err != nil {
		return nil, err
	}
	w.opened[v.ID] = &openVersion{*v, formatUUID(sum), *u}
	return w.opened[v.ID], nil
}

func (w *workerState) openAll(versions []plan.Version) (all []*openVersion, _ error) {
	for i := range versions {
		v, err := w.open(&versions[i])
		if err != nil {
			return nil, err
		}
		all = append(all, v)
	}
	return all, nil
}

// openRunning returns the stable version, and the newest one that runs, which may be the same.
func (w *workerState) openRunning() (stable, newest *openVersion, err error) {
	if err := w.checkDeployed(); err != nil {
		return nil, nil, err
	}
	if stable, err = w.open(w.Version(w.Split.Stable)); err != nil {
		return nil, nil, err
	}
	newest, err = w.open(w.Version(cmp.Or(w.Split.Next, w.Split.Stable)))
	return stable, newest, err
}

// findUUID also takes our own ID of a version, because the errors of the plan name those.
func (w *workerState) findUUID(id string) (string, error) {
	v := w.Version(id)
	if v == nil {
		return id, nil
	}
	opened, err := w.open(v)
	if err != nil {
		return "", err
	}
	return opened.uuid, nil
}

// formatUUID takes at least 32 hexadecimal digits.
func formatUUID(s string) string {
	return fmt.Sprintf("%s-%s-%s-%s-%s", s[:8], s[8:12], s[12:16], s[16:20], s[20:32])
}

// copyUpload returns an Upload whose External the caller may change.
func (v *openVersion) copyUpload() *deploy.Upload {
	u := v.upload
	u.External = slices.Clone(u.External)
	return &u
}

func isConsumer(b binding.Binding) bool { return b.Kind == binding.Consumer }

func isTrigger(b binding.Binding) bool { return b.Kind == binding.Cron || isConsumer(b) }

// inherit gives u what Wrangler does not send with the code, as the stable version has it.
func (w *workerState) inherit(u *deploy.Upload, stable *openVersion) {
	u.External = slices.DeleteFunc(u.External, isTrigger)
	for _, old := range stable.upload.External {
		if isTrigger(old) {
			u.External = append(u.External, old)
		} else if old.DeclaresWorkflow() {
			setWorkflow(u, old)
		}
	}
	u.Migrations = w.listApplied(stable)
}

// listApplied returns the migrations of v, unless a deployment would apply them again. To keep them
// keeps the ID of an unchanged version, and so its objects run on.
func (w *workerState) listApplied(v *openVersion) []plan.Migration {
	all := v.upload.Migrations
	if len(all) == 0 || all[len(all)-1].Tag != w.table.Names.Tags[w.Name] {
		return nil
	}
	return all
}

// newOptions returns those of a deployment that fails if another has changed w since its reading.
func (w *workerState) newOptions(message string) deploy.Options {
	return deploy.Options{Message: message, After: w.FindNumber(), KeepsAddress: true,
		GuardsRuns: true}
}

// changeWorker calls change again as long as it fails because another deployment came first. The
// calls of one command are concurrent, and may reach different nodes.
func (s *Server) changeWorker(q *request, change func(*workerState) error) error {
	w, err := s.readWorker(q)
	if err != nil {
		return err
	}
	for range maxConflicts {
		if err = change(w); err == nil || convertError(err).status == http.StatusConflict {
			break // the deployment that has changed the table may be this one
		}
		now, unread := s.readWorker(q)
		if unread != nil || now.FindNumber() == w.FindNumber() {
			break
		}
		w = now
	}
	return err
}

// conclude logs the warnings of a deployment, since Wrangler does not show all. It gives a failure
// that may have changed something a status that Wrangler does not repeat.
func (s *Server) conclude(r *deploy.Result, err error) (*deploy.Result, error) {
	if errors.Is(err, deploy.ErrInDoubt) {
		return nil, refuse(http.StatusConflict, codeInvalid, "%v", err)
	} else if errors.Is(err, deploy.ErrHarmsRuns) {
		return nil, fmt.Errorf("%w; correct the code, or if you intend that, use `ringfence deploy "+
			"--yes` or `ringfence rollback --yes`", err)
	} else if err != nil {
		return nil, err
	}
	for _, process := range r.Without {
		r.Warnings = append(r.Warnings, process+" has not reported that it has switched")
	}
	s.logWarnings(r.Worker, r.Warnings)
	return r, nil
}

func (s *Server) logWarnings(worker string, warnings []string) {
	for _, text := range warnings {
		s.Logger.Warn("a deployment from Wrangler has a warning", "worker", worker, "warning", text)
	}
}

// redeploy deploys a running version again with other triggers or another address. The split and
// the Worker's settings stay.
func (s *Server) redeploy(q *request, w *workerState, u *deploy.Upload,
	o deploy.Options) (*deploy.Result, error) {
	u.MaxDelay, u.HasStrategy = w.table.FindSettings(w.Name).Delay, true
	o.GuardsRuns = false // the code stays
	if w.Split.Next != "" {
		o.Percent = &w.Split.Percent
	}
	return s.conclude(deploy.Deploy(q.Context(), q.client, u, o))
}
