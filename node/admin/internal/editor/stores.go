package editor

import (
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Store is a binding or a trigger, with the object that has its data.
type Store struct {
	binding.Binding
	Class string `json:"class"`
	Key   string `json:"key"`
}

// listStores returns those of a Worker's running versions.
func listStores(w *plan.Worker) []Store {
	all := []Store{}
	for _, v := range w.Running() {
		for _, b := range v.External {
			b.Props = "" // or a consumer would be listed twice when its settings change
			s := Store{b, b.Kind.Class(), b.Target}
			if b.Kind == binding.Cron {
				s.Class, s.Key = binding.ClassCron, w.Name
			}
			if s.Class != "" && !slices.Contains(all, s) {
				all = append(all, s)
			}
		}
	}
	return all
}
