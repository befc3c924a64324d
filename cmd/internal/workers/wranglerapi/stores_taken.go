package wranglerapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// takenCodes are Cloudflare's codes for a name that is in use.
var takenCodes = map[binding.Kind]int{binding.D1: 7502, binding.KV: 10014, binding.R2: 10004,
	binding.Queue: 11009}

// checkUnbound refuses to create a store that a running Worker binds, whatever the sender's role. A
// second project would take it for empty, and its schema could drop the first one's tables.
//
// A deployer of a single Worker has no second project.
func checkUnbound(q *request, t *plan.Table, kind binding.Kind, st store) error {
	workers := bindingWorkers(t, kind, st.Key)
	scope := q.findScope()
	isOwn := scope != nil && len(scope.Workers) == 1 && slices.Contains(workers, scope.Workers[0])
	if len(workers) == 0 || isOwn {
		return nil
	}

	user := "another Worker"
	if i := slices.IndexFunc(workers, scope.Has); i >= 0 {
		user = "the Worker " + workers[i]
	}
	return refuse(http.StatusBadRequest, takenCodes[kind], "cannot create %s: it already exists, "+
		"and %s uses it; choose another name, or bind it without creating it to share its data",
		st.Name, user)
}

// bindingWorkers returns the Workers whose running versions reach a store, sorted. Other versions
// do not count, because Wrangler provisions a binding again when it returns to the file.
func bindingWorkers(t *plan.Table, kind binding.Kind, key string) (names []string) {
	isStore := func(object string) bool {
		bound, ok := strings.CutPrefix(object, kind.Class()+"/")
		return ok && (bound == key || kind == binding.KV && binding.StoreID(kind, bound) == key)
	}
	for name, w := range t.Workers {
		for _, v := range w.Running() {
			if slices.ContainsFunc(plan.ListStores(v.External), isStore) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
