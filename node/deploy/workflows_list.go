package deploy

import (
	"maps"
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

// ListWorkflows returns the workflows that the node runs, sorted by class.
func (s *Service) ListWorkflows() (all []ops.Workflow) {
	if s.follower == nil {
		return nil
	}
	if v := s.follower.view.Load(); v != nil {
		for _, class := range slices.Sorted(maps.Keys(v.declared)) {
			w := v.declared[class]
			all = append(all, ops.Workflow{Class: class, Name: w.Target, Export: w.Export,
				Worker: w.Program.Worker})
		}
	}
	return all
}
