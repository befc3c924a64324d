package wranglerapi

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// listHistoryRoutes returns the endpoints that show versions and deployments.
func (s *Server) listHistoryRoutes() []route {
	return []route{
		{pattern: "GET " + script + "/versions", right: access.Watch, answer: s.getVersions},
		{pattern: "GET " + script + "/versions/{id}", right: access.Watch, answer: s.getVersion},
		{pattern: "GET " + script + "/deployments", right: access.Watch, answer: s.getDeployments},
		{pattern: "GET " + script + "/settings", right: access.Watch, answer: s.getSettings},
	}
}

// share is a version's part of the traffic.
type share struct {
	ID         string  `json:"version_id"`
	Percentage float64 `json:"percentage"`
}

// listShares returns nil if a version of the split is no longer kept.
func (w *workerState) listShares(split plan.Split) ([]share, error) {
	stable, next := w.Version(split.Stable), w.Version(cmp.Or(split.Next, split.Stable))
	if stable == nil || next == nil {
		return nil, nil
	}
	both, err := w.openAll([]plan.Version{*stable, *next})
	if err != nil {
		return nil, err
	} else if both[0].uuid == both[1].uuid {
		return []share{{both[0].uuid, 100}}, nil
	}
	percent := float64(split.Percent)
	return []share{{both[0].uuid, 100 - percent}, {both[1].uuid, percent}}, nil
}

// formatMillis has a fixed width, because Wrangler sorts times as texts.
func formatMillis(ms int64) string {
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z")
}

func formatDeploymentID(number uint64) string { return formatUUID(fmt.Sprintf("%032x", number)) }

// listHistory adds the deployment of the previous version, if so many changes of triggers or
// secrets have followed that the history has lost it.
func (w *workerState) listHistory() []plan.Deployment {
	v := w.Version(w.Previous)
	if v == nil || slices.ContainsFunc(w.History,
		func(d plan.Deployment) bool { return d.Split.Stable == v.ID }) {
		return w.History
	}
	lost := plan.Deployment{By: v.By, At: v.At, Message: v.Message, Split: plan.Split{Stable: v.ID}}
	return append([]plan.Deployment{lost}, w.History...)
}

// getDeployments leaves out those that have changed only triggers, hosts or secrets. Otherwise
// `wrangler rollback`, which takes the one before the last, would stay on the same code.
func (s *Server) getDeployments(q *request) (any, error) {
	w, err := s.readDeployed(q)
	if err != nil {
		return nil, err
	}
	all := []any{}
	var before []share
	var at int64
	for _, d := range w.listHistory() {
		shares, err := w.listShares(d.Split)
		if err != nil {
			return nil, err
		} else if shares == nil || slices.Equal(shares, before) {
			continue
		}
		before, at = shares, max(d.At, at+1) // the clocks of the table's owners may differ
		notes := map[string]string{"workers/message": d.Message}
		if d.Kind == plan.KindRollback {
			notes["workers/triggered_by"] = "rollback"
		}
		all = append(all, map[string]any{"id": formatDeploymentID(d.Number), "source": "wrangler",
			"strategy": "percentage", "author_email": d.By, "created_on": formatMillis(at),
			"annotations": notes, "versions": shares})
	}
	slices.Reverse(all)
	return map[string]any{"deployments": all}, nil
}

// listVersions returns one version for each UUID, the newest first. It is the last upload, or else
// the first deployment: the later ones have only changed triggers.
func (w *workerState) listVersions() ([]*openVersion, error) {
	uploads, kept := slices.Clone(w.Uploads), slices.Clone(w.Versions)
	slices.Reverse(uploads)
	slices.SortStableFunc(kept, func(a, b plan.Version) int { return cmp.Compare(a.At, b.At) })
	all, err := w.openAll(slices.Concat(uploads, kept))
	seen := map[string]bool{}
	all = slices.DeleteFunc(all, func(v *openVersion) (was bool) {
		was, seen[v.uuid] = seen[v.uuid], true
		return was
	})
	slices.SortStableFunc(all, func(a, b *openVersion) int { return cmp.Compare(b.At, a.At) })
	return all, err
}

func (s *Server) getVersions(q *request) (any, error) {
	w, err := s.readDeployed(q)
	if err != nil {
		return nil, err
	}
	all, err := w.listVersions()
	items := []any{}
	for _, v := range all {
		items = append(items, w.describeVersion(q, v))
	}
	return map[string]any{"items": items}, err
}

func (s *Server) getVersion(q *request) (any, error) {
	w, err := s.readDeployed(q)
	if err != nil {
		return nil, err
	}
	uuid, err := w.findUUID(q.PathValue("id"))
	if err != nil {
		return nil, err
	}
	all, err := w.listVersions()
	for _, v := range all {
		if v.uuid == uuid {
			return w.describeVersion(q, v), nil
		}
	}
	return nil, cmp.Or(err, refuseVersion(w.Name, q.PathValue("id")))
}

func refuseVersion(worker, uuid string) error {
	return refuse(http.StatusNotFound, codeNoVersion, "%s has no version %.40q; `wrangler "+
		"versions list` shows the newest", worker, uuid)
}

func (w *workerState) describeVersion(q *request, v *openVersion) map[string]any {
	runtime := map[string]any{"compatibility_date": v.upload.Compat.Date}
	if flags := v.upload.Compat.Flags; len(flags) > 0 {
		runtime["compatibility_flags"] = flags
	}
	return map[string]any{"id": v.uuid, "startup_time_ms": 0,
		"annotations": map[string]string{"workers/message": v.Message, "workers/tag": v.Tag},
		"metadata": map[string]any{"created_on": formatMillis(v.At), "source": "wrangler",
			"author_email": v.By},
		"resources": map[string]any{"script_runtime": runtime,
			// Wrangler 3 needs a list of handlers, which no manifest has.
			"script":   map[string]any{"etag": v.ID, "handlers": []string{}},
			"bindings": append(v.listBindings(q), w.listSecrets()...)}}
}

// bindingForms has Cloudflare's type of each kind, and the key of its target.
var bindingForms = map[binding.Kind][2]string{
	binding.D1: {"d1", "id"}, binding.KV: {"kv_namespace", "namespace_id"},
	binding.R2: {"r2_bucket", "bucket_name"}, binding.Queue: {"queue", "queue_name"},
	binding.Service: {"service", "service"}, binding.Workflow: {"workflow", "workflow_name"},
	binding.Object: {"durable_object_namespace", "script_name"},
}

// listBindings shows variables only to those who may read the code.
func (v *openVersion) listBindings(q *request) []map[string]any {
	all := []map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(v.upload.Bindings)) {
		all = append(all, map[string]any{"type": "durable_object_namespace", "name": name,
			"class_name": v.upload.Bindings[name]})
	}
	for _, b := range v.upload.External {
		if form, ok := bindingForms[b.Kind]; ok && b.Name != "" {
			entry := map[string]any{"type": form[0], "name": b.Name, form[1]: b.Target}
			switch {
			case b.Kind == binding.D1 || b.Kind == binding.KV:
				entry[form[1]] = binding.StoreID(b.Kind, b.Target)
			case b.Export != "" && b.Kind == binding.Service:
				entry["entrypoint"] = b.Export
			case b.Export != "":
				entry["class_name"] = b.Export
			}
			all = append(all, entry)
		}
	}
	if access.Code.Allows(q.token.Role) {
		for _, name := range slices.Sorted(maps.Keys(v.upload.Vars)) {
			all = append(all, map[string]any{"type": "json", "name": name,
				"json": v.upload.Vars[name]})
		}
	}
	return all
}

// getSettings finds every Worker, or `secret bulk` would deploy a stand-in for a new one.
//
// It leaves out the producers of queues. Wrangler would ask to inherit them, and so keep a
// delivery_delay that the file no longer has. One whose queue has no name is listed, or Wrangler
// would provision another queue.
func (s *Server) getSettings(q *request) (any, error) {
	w, err := s.readWorker(q)
	if err != nil {
		return nil, err
	}
	all := w.listSecrets()
	if w.Split.Stable != "" {
		_, newest, err := w.openRunning()
		if err != nil {
			return nil, err
		}
		listed := *newest
		listed.upload.External = slices.DeleteFunc(slices.Clone(newest.upload.External),
			func(b binding.Binding) bool {
				return b.Kind == binding.Queue && (b.Props != "" || b.Target != w.Name+"."+b.Name)
			})
		all = append(all, listed.listBindings(q)...)
	}
	return map[string]any{"bindings": all}, nil
}
