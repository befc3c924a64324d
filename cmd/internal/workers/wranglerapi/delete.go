package wranglerapi

import (
	"maps"
	"slices"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
)

// listDeleteRoutes returns the endpoints of `wrangler delete`.
func (s *Server) listDeleteRoutes() []route {
	return []route{
		{pattern: "DELETE " + script, right: access.Deploy, answer: s.deleteWorker},
		{pattern: "DELETE " + account + "/workers/services/{worker}", right: access.Deploy,
			answer: s.deleteWorker},
		// For each reference, Wrangler would offer to delete the Worker anyway. Nothing can force
		// that here, and the refusal names the references.
		{pattern: "GET " + script + "/references", right: access.Watch,
			answer: func(*request) (any, error) { return struct{}{}, nil }},
		{pattern: "GET " + account + "/workers/tails/by-consumer/{worker}", right: access.Watch,
			answer: func(*request) (any, error) { return []any{}, nil }},
		{pattern: "GET " + account + "/workers/durable_objects/namespaces", right: access.Watch,
			answer: listClasses},
	}
}

// deleteWorker ignores the parameter force. On Cloudflare it also destroys the Worker's objects,
// and Wrangler sets it for --force, which scripts pass only to skip the question.
func (s *Server) deleteWorker(q *request) (any, error) {
	w, err := s.readWorker(q)
	if err != nil {
		return nil, err
	}
	if w.table.Workers[w.Name] == nil {
		return nil, w.checkDeployed()
	}

	_, err = s.conclude(deploy.Undeploy(q.Context(), q.client, w.Name, deploy.Options{}))
	return nil, err
}

func listClasses(q *request) (any, error) {
	all := []any{}
	t, _, err := deploy.List(q.Context(), q.client)
	if err != nil || t == nil {
		return all, err
	}

	for _, name := range slices.Sorted(maps.Keys(t.Names.Classes)) {
		if c := t.Names.Classes[name]; c.Worker != "" && !c.Deleted {
			all = append(all, map[string]string{"id": name, "name": name, "script": c.Worker,
				"class": c.Export})
		}
	}
	return selectPage(q, all), nil
}
