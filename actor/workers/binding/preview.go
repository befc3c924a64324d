package binding

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Preview is the name under which a copy of a project runs beside the original. Stored data has the
// names that it derives, so they never change.
type Preview string

// Key returns the key of the store that replaces one of the project.
func (p Preview) Key(original string) string { return string(p) + ".preview." + original }

// workflowPrefix has a hash, because a workflow's name is short, and has no separator that a
// Worker's name lacks.
func (p Preview) workflowPrefix() string {
	return fmt.Sprintf("%.24s-%.4x-", string(p), sha256.Sum256([]byte(p)))
}

func (p Preview) workflow(original string) string {
	if name := p.workflowPrefix() + original; IsWorkflowName(name) {
		return name
	}
	return fmt.Sprintf("%s%.20s-%.4x", p.workflowPrefix(), original, sha256.Sum256([]byte(original)))
}

// Rebind returns the preview's bindings for those of the project. workers has the new name of each
// of the project's Workers. Bindings to other Workers stay, and cron triggers are left out.
func (p Preview) Rebind(original []Binding, workers map[string]string) (all []Binding) {
	for _, b := range original {
		switch worker := workers[b.FindWorker()]; {
		case b.Kind == Cron:
			continue
		case b.Kind == Consumer:
			if dead := b.readConsumer().DeadLetters; dead != "" {
				b.setProp("dead_letter_queue", p.Key(dead))
			}
			b.Export = b.Target
			b.Target = p.Key(b.Target)
		case b.Kind.Class() != "":
			b.Export = "" // or the database_name of production would lead here too
			b.Target = p.Key(b.Target)
		case b.Kind == RateLimit:
			var limit struct{ Namespace string }
			_ = json.Unmarshal([]byte(b.Props), &limit) // package wrangler has written it
			b.setProp("namespace", p.Key(limit.Namespace))
		case b.DeclaresWorkflow():
			b.Target = p.workflow(b.Target)
		case worker != "" && b.Kind == Workflow:
			b.Target = p.workflow(b.Target)
			b.setProp("script_name", worker)
		case worker != "":
			b.Target = worker
		}
		all = append(all, b)
	}
	return all
}

func (b *Binding) setProp(key, value string) {
	props := map[string]any{}
	_ = json.Unmarshal([]byte(b.Props), &props) // package wrangler has written it
	props[key] = value

	text, _ := json.Marshal(props) // it came from JSON
	b.Props = string(text)
}

// Excludes reports whether b is a cron trigger, or has a store or workflow that is not the
// preview's. Rebind returns no such binding.
func (p Preview) Excludes(b Binding) bool {
	switch {
	case b.DeclaresWorkflow():
		return !strings.HasPrefix(b.Target, p.workflowPrefix())
	case b.Kind.Class() != "":
		return slices.ContainsFunc(append(b.ListQueues(), b.Target),
			func(key string) bool { return !strings.HasPrefix(key, p.Key("")) })
	}
	return b.Kind == Cron
}

// QueueName returns what the Wrangler file calls a queue that one of the bindings consumes.
// Handlers tell their queues apart by that name, also in a preview.
func QueueName(all []Binding, key string) string {
	for _, b := range all {
		if b.Kind == Consumer && b.Target == key && b.Export != "" {
			return b.Export
		}
	}
	return key
}
