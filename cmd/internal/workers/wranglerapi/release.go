package wranglerapi

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
)

const (
	codeMigrationTag     = 10079
	codeVersionMigration = 10211
	storeLookTime        = 30 * time.Second
)

// listReleaseRoutes returns the endpoints that `wrangler deploy` needs for the code.
func (s *Server) listReleaseRoutes() []route {
	return slices.Concat([]route{
		{pattern: "GET " + account + "/workers/scripts", right: access.Watch, answer: listScripts},
		{pattern: "GET " + account + "/workers/services/{worker}", right: access.Watch,
			answer: s.getService},
		{pattern: "PUT " + script, right: access.Deploy, answer: s.putScript},
		{pattern: "POST " + script + "/versions", right: access.Deploy, answer: s.postVersion},
		{pattern: "PATCH " + script + "/script-settings", right: access.Deploy,
			answer: s.patchScriptSettings},
	}, s.listHistoryRoutes(), s.listRolloutRoutes(), s.listTriggerRoutes(), s.listAddressRoutes(),
		s.listSecretRoutes())
}

func describeScript(t *plan.Table, worker string) map[string]any {
	return map[string]any{"id": worker, "tag": worker, "tags": []string{},
		"last_deployed_from": "wrangler", "migration_tag": t.Names.Tags[worker]}
}

func listScripts(q *request) (any, error) {
	all := []any{}
	t, _, err := deploy.List(q.Context(), q.client)
	if err != nil || t == nil {
		return all, err
	}
	for _, name := range slices.Sorted(maps.Keys(t.Workers)) {
		all = append(all, describeScript(t, name))
	}
	return all, nil
}

func (s *Server) getService(q *request) (any, error) {
	w, err := s.readDeployed(q)
	if err != nil {
		return nil, err
	}
	return map[string]any{"id": w.Name, "default_environment": map[string]any{
		"environment": "production", "script": describeScript(w.table, w.Name)}}, nil
}

// patchScriptSettings ignores observability and logpush, as `ringfence deploy` does.
func (s *Server) patchScriptSettings(q *request) (any, error) {
	var body struct {
		Tails     []any    `json:"tail_consumers"`
		Streaming []any    `json:"streaming_tail_consumers"`
		Tags      []string `json:"tags"`
	}
	err := q.readJSON(&body)
	if err == nil && body.Tags != nil {
		err = s.noteEnvironment(q, body.Tags)
	}
	if err == nil && len(body.Tails)+len(body.Streaming) > 0 {
		err = errors.New("tail_consumers are not supported by Ringfence; remove them")
	}
	return struct{}{}, err
}

// putScript deploys an upload at 100 %.
func (s *Server) putScript(q *request) (any, error) {
	up, err := s.readUpload(q)
	if err != nil {
		return nil, err
	}
	var r *deploy.Result
	err = s.changeCode(q, func(w *workerState) error {
		u, err := w.completeUpload(up)
		if err == nil {
			err = checkLeaving(q, w, u)
		}
		if err == nil {
			err = s.checkEdits(q, w)
		}
		if err != nil {
			return err
		}
		o := w.newOptions(up.Message)
		o.Tag, o.MoreSecrets = up.Tag, up.Secrets
		r, err = s.conclude(deploy.Deploy(q.Context(), q.client, u, o))
		return err
	})
	if err != nil {
		return nil, err
	}
	s.logWarnings(q.worker, up.Warnings)
	w, v, err := s.readVersion(q, r.Version)
	if err == nil && len(w.Uploads) > 0 { // or a rollback would set those of the same upload
		err = s.holdSecrets(q, v.uuid, nil)
	}
	if err != nil {
		return nil, refuse(http.StatusConflict, codeInvalid, "version %s is deployed, but not its "+
			"triggers: %v; deploy again", r.Version, err)
	}
	out := describeScript(w.table, w.Name)
	out["deployment_id"], out["etag"] = v.uuid, v.ID
	q.addWarnings(out, up, r.Warnings)
	return out, nil
}

// changeCode is changeWorker, but of two changes of the code the later one fails: the slower one
// may well be the older one.
func (s *Server) changeCode(q *request, change func(*workerState) error) error {
	var first *string
	return s.changeWorker(q, func(w *workerState) error {
		shares, err := w.listShares(w.Split)
		if err != nil {
			return err
		}
		now := fmt.Sprint(shares)
		if first == nil {
			first = &now
		} else if *first != now {
			return fmt.Errorf("cannot deploy %s: %w", w.Name, plan.ErrChanged)
		}
		return change(w)
	})
}

// hasMigrations reports whether an upload brings migrations that are not applied yet.
func (w *workerState) hasMigrations(up *upload) bool {
	return up.NewTag != "" && up.NewTag != w.table.Names.Tags[w.Name]
}

// completeUpload returns an upload as it is deployed over w.
func (w *workerState) completeUpload(up *upload) (*deploy.Upload, error) {
	if tag := w.table.Names.Tags[w.Name]; w.hasMigrations(up) && up.OldTag != tag {
		return nil, refuse(http.StatusPreconditionFailed, codeMigrationTag, "cannot deploy %s: "+
			"its last migration is %q, not %.255q; deploy again, or once with `ringfence deploy`",
			w.Name, tag, up.OldTag)
	}
	u := *up.Upload
	u.External, u.Migrations = slices.Clone(u.External), nil
	if w.Split.Stable != "" {
		stable, _, err := w.openRunning()
		if err != nil {
			return nil, err
		}
		w.inherit(&u, stable)
	}
	if w.hasMigrations(up) {
		u.Migrations = up.Migrations
	}
	return &u, checkQueueHandler(&u, u.Exports.Handlers)
}

// checkQueueHandler refuses code that inherits a consumer, and would fail on each of its messages.
// No handlers mean that they are unknown.
func checkQueueHandler(u *deploy.Upload, handlers []string) error {
	i := slices.IndexFunc(u.External, isConsumer)
	if i < 0 || len(handlers) == 0 || slices.Contains(handlers, "queue") {
		return nil
	}
	return fmt.Errorf("cannot deploy %s: it consumes the queue %s, but the code has no queue "+
		"handler; first run `wrangler queues consumer remove %[2]s %[1]s`", u.Worker,
		u.External[i].Target)
}

// checkLeaving refuses what `ringfence deploy` asks about, because Wrangler cannot ask.
func checkLeaving(q *request, w *workerState, u *deploy.Upload) error {
	left := deploy.DescribeLeaving(q.Context(), ops.New(q.client, []string{""}, storeLookTime),
		w.Worker, u)
	if len(left) == 0 {
		return nil
	}
	return fmt.Errorf("cannot deploy %s: %s; undo that change in the Wrangler file, or deploy it "+
		"once with `ringfence deploy --yes`", w.Name, strings.Join(left, "; "))
}

// checkEdits refuses to overwrite what was deployed from the console. An upload is a bundle, which
// does not show whether the project has those edits.
func (s *Server) checkEdits(q *request, w *workerState) error {
	lost, err := deploy.ListLostEdits(q.Context(), s.Node, w.Worker, new(deploy.Upload))
	if err != nil || len(lost) == 0 {
		return err
	}
	return fmt.Errorf("cannot deploy %s: that would overwrite the console's edits of %s; apply the "+
		"console's patch and deploy once with `ringfence deploy`, or discard them with `ringfence "+
		"deploy --yes`", w.Name, strings.Join(lost, ", "))
}

// readVersion returns the version or upload that the request has just made.
func (s *Server) readVersion(q *request, id string) (*workerState, *openVersion, error) {
	w, err := s.readDeployed(q)
	if err != nil {
		return nil, nil, err
	}
	v := cmp.Or((&plan.Worker{Versions: w.Uploads}).Version(id), w.Version(id))
	if v == nil {
		return nil, nil, fmt.Errorf("others have replaced version %s; try again", id)
	}
	opened, err := w.open(v)
	return w, opened, err
}

// postVersion keeps an upload for a later deployment.
func (s *Server) postVersion(q *request) (any, error) {
	w, err := s.readDeployed(q)
	if err != nil {
		return nil, err
	}
	up, err := s.readUpload(q)
	if err != nil {
		return nil, err
	}
	if w.hasMigrations(up) {
		return nil, refuse(http.StatusBadRequest, codeVersionMigration, "cannot upload a version "+
			"of %s: it has a new migration; apply that with `wrangler deploy`", w.Name)
	}
	u, err := w.completeUpload(up)
	if err != nil {
		return nil, err
	}
	id, warnings, err := deploy.StoreWithWarnings(q.Context(), q.client, u, deploy.Options{
		Message: up.Message, Tag: up.Tag, MoreSecrets: up.Secrets, KeepsAddress: true})
	if err != nil {
		return nil, err
	}
	s.logWarnings(w.Name, up.Warnings)
	w, v, err := s.readVersion(q, id)
	if err == nil {
		err = s.holdSecrets(q, v.uuid, up.Secrets)
	}
	if err != nil {
		return nil, err
	}
	out := w.describeVersion(q, v)
	q.addWarnings(out, up, warnings)
	return out, nil
}
