package wrangler

import (
	"cmp"
	"encoding/json"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
)

// Cloudflare's API gets some entries of a Wrangler file apart from the code. They are read as the
// file's are, so that both ways give the same bindings.

func parseEntry(name string, entry map[string]any) (*value, error) {
	text, err := json.Marshal(map[string]any{name: entry})
	if err != nil {
		return nil, err
	}
	d := &document{name: "the request", text: text}
	d.parseJSON()
	return d.root.get(name), d.err
}

// ReadConsumer returns the binding for an entry of queues.consumers.
func ReadConsumer(entry map[string]any) (binding.Binding, error) {
	v, err := parseEntry("consumer", entry)
	if err != nil {
		return binding.Binding{}, err
	}
	b := binding.Binding{Kind: binding.Consumer, Target: findText(v, "queue")}
	b.Props, err = new(Project).readSettings(b.Kind, v)
	return b, cmp.Or(err, actor.ID{Class: b.Kind.Class(), Key: b.Target}.Validate())
}

// ReadWorkflow returns the binding, without a name, for an entry of a Worker's workflows.
func ReadWorkflow(worker string, entry map[string]any) (binding.Binding, error) {
	v, err := parseEntry("workflow", entry)
	if err != nil {
		return binding.Binding{}, err
	}
	return (&Project{Name: worker}).readWorkflow(v)
}
