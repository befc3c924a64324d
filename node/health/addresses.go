package health

import (
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

// findPublicServices names the Workers that answer visitors despite workers_dev = false.
func findPublicServices(f *Facts) (all []ops.Finding) {
	var names []string
	for _, c := range f.Checkups {
		if c.Workers != nil && c.Workers.Exposed != "" {
			names = with(names, c.Workers.Exposed)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		all = append(all, ops.Finding{
			Problem: "the Worker " + name + " is public despite workers_dev = false",
			Advice: "deploy it with --host none to make it private, or with --host '*' to " +
				"confirm that it is public"})
	}
	return all
}
