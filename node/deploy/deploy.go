package deploy

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
)

// Options are those of Deploy.
type Options struct {
	Percent      *int // nil: 100
	Message      string
	Hosts        []string // nil: as before
	AllowMissing bool
	// Dev is for `dev`: missing bindings, missing secrets and classes that are gone give warnings.
	Dev bool
	// Secrets, if not nil, replace all secrets of the Worker.
	Secrets map[string]string
}

// Result describes a deployment that is complete.
type Result struct {
	Worker, Version string
	Table           uint64            // its number
	Classes         map[string]string // the names in the cluster, by the names in the code
	Deleted         []string          // names in the cluster that are no longer served
	Without         []string          // the processes that did not report in time
	Warnings        []string
}

// Classes returns the classes that store deployments.
func Classes() []actor.Class { return nil }

// Deploy uploads what the cluster lacks, and switches to the new version.
func Deploy(ctx context.Context, c *client.Client, u *Upload, o Options) (*Result, error) {
	return nil, errors.ErrUnsupported
}
