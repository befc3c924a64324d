package fit

import (
	"errors"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Cluster is one reading of a cluster.
type Cluster struct {
	Table   *plan.Table // without secrets; not nil
	Members []Member
	// Offline says that there is no cluster: Table has only what the same dry run has deployed.
	Offline bool
}

// Member is what a node provides.
type Member struct {
	Name     string // for messages
	Addr     string
	Silent   bool
	HasAI    bool
	HasRelay bool     // for email
	NoV8     string   // why it cannot run V8, if it was asked
	Classes  []string // in Go

	KnowsLoaders bool
	NoLoaders    string // why it refuses a Worker loader, if it was asked
}

// CheckV8 refuses unless every member that answers can run V8. Gateways have their say when they
// load the announcement. A silent member that returns without Node.js gives up its shards.
func (c *Cluster) CheckV8() error {
	var errs []error
	for _, m := range c.Members {
		if m.NoV8 != "" {
			errs = append(errs, errors.New(m.Name+" "+m.NoV8))
		}
	}
	return errors.Join(errs...)
}
