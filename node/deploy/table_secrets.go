package deploy

import (
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// HideSecrets returns a stored value of the table with each secret's name in place of its value.
// Unlike redaction, it also covers the shortest secrets, and those of Workers that do not run.
func HideSecrets(key string, stored []byte) ([]byte, error) {
	var row any
	w := new(plan.Worker)
	switch {
	case strings.HasPrefix(key, prefixWorker):
		row = w
	case strings.HasPrefix(key, prefixPending):
		row = new(plan.Pending)
	default:
		return stored, nil
	}
	if err := actor.Unmarshal(stored, row); err != nil {
		return nil, err
	}

	if p, ok := row.(*plan.Pending); ok && p.Worker != nil {
		w = p.Worker
	}
	for name := range w.Secrets {
		w.Secrets[name] = "[secret " + name + "]"
	}
	return actor.Marshal(row)
}
