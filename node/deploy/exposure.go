package deploy

import (
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// wrappedPending is the stored form of an announcement that hides another Worker. An owner of 0.3.0
// finds no Worker in it and skips it, so the deployment fails and can be repeated. Otherwise that
// owner would switch without hiding the Worker, which could then share its hosts with the new one.
type wrappedPending struct {
	Hiding *plan.Pending `json:"hiding"`
}

func encodePending(p *plan.Pending) any {
	if p.Hides != "" {
		return wrappedPending{p}
	}
	return p
}

// decodePending returns nil for an announcement in a later version's form.
func decodePending(b []byte) (*plan.Pending, error) {
	p, err := decode[plan.Pending](b)
	if err != nil || p.Worker != nil {
		return p, err
	}
	stored, err := decode[wrappedPending](b)
	if err != nil || stored.Hiding == nil || stored.Hiding.Worker == nil {
		return nil, err
	}
	return stored.Hiding, nil
}

// findExposed returns the Worker that is public against its project's setting, or "".
func findExposed(t *plan.Table) string {
	for name, w := range t.Workers {
		if w.Exposed == plan.ExposedAlone || w.Exposed == plan.ExposedBefore {
			return name
		}
	}
	return ""
}
