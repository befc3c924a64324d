package binding

import (
	"fmt"
	"slices"
)

// Kind is the key of a Wrangler file that declares a binding.
type Kind string

// The kinds. One that is added after a release needs a new plan.Format.
const (
	Service Kind = "services"    // an entrypoint of a Worker
	Object  Kind = "script_name" // a class of another Worker

	// The Target of these is the key of a store.
	D1    Kind = "d1_databases"
	KV    Kind = "kv_namespaces"
	R2    Kind = "r2_buckets"
	Queue Kind = "queues" // a producer

	// The Target of a workflow is its name. Export is its class, unless another Worker has that.
	// One from the key exports has no Name.
	Workflow Kind = "workflows"

	// These are triggers, which have no Name.
	Consumer Kind = "consumers" // Target is the queue
	Cron     Kind = "crons"     // Target is the expression, as it was written
)

// IsKnown reports whether this version can run bindings of the kind.
func (k Kind) IsKnown() bool {
	return k.NamesWorker() || k.Class() != "" || k == Cron || k == Workflow
}

// NamesWorker reports whether the Target of such a binding is a Worker.
func (k Kind) NamesWorker() bool { return k == Service || k == Object }

// Binding is a name in env with its target. Its JSON is part of the hash that names a version, so
// the tags never change, and a new field needs omitempty.
type Binding struct {
	Kind   Kind   `json:"kind"`
	Name   string `json:"name"`
	Target string `json:"target"`
	// Export is a class or an entrypoint in the target's code. Empty means the default export.
	// For a database it is the database_name, unless that is the Target.
	// For a preview's consumer it is the queue's name in the Wrangler file.
	Export string `json:"export,omitempty"`
	// Props is JSON: ctx.props of an entrypoint, or the settings of a queue or a workflow.
	Props string `json:"props,omitempty"`
}

// Describe names the binding for a message.
func (b Binding) Describe() string {
	switch b.Kind {
	case Consumer:
		return "the consumer of the queue " + b.Target
	case Cron:
		return fmt.Sprintf("the cron trigger %q", b.Target)
	case Workflow:
		if b.Name == "" {
			return "the workflow " + b.Target
		}
	}
	return fmt.Sprintf("the binding %s (%s)", b.Name, b.Kind)
}

// FindWorker returns the Worker that the binding names, or "".
func (b Binding) FindWorker() string {
	switch {
	case b.Kind.NamesWorker():
		return b.Target
	case b.Kind == Workflow:
		return b.ReadWorkflowSettings().Worker
	}
	return ""
}

// ListWorkers returns the Workers that the bindings name, sorted and without duplicates.
func ListWorkers(all []Binding) (names []string) {
	for _, b := range all {
		if name := b.FindWorker(); name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
