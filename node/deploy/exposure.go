package deploy

import "github.com/ringfence/ringfence/node/deploy/plan"

// wrappedPending is how releases up to 0.7.0 have stored an announcement that hides another Worker.
type wrappedPending struct {
	Hiding *plan.Pending `json:"hiding"`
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
