package devcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/workers/bound"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
)

// resolveLive returns the class or the store that a value of --live means, or "". A name in the
// cluster takes precedence over that of a binding.
func (o *devOptions) resolveLive(ctx context.Context, cluster ops.Sender,
	name string) (string, error) {
	class, key, _ := strings.Cut(name, "/")
	if class == binding.ClassBlob || class == binding.ClassCron {
		return "", fmt.Errorf("--live %s: no binding has this class; name a binding instead", name)
	}
	if hosting.ValidateClass(name) == nil || binding.IsStoreClass(class) && key != "" {
		page, err := ops.New(cluster, o.from.Servers, shell.DialTimeout).Objects(ctx,
			ops.ObjectsRequest{Class: class, Limit: 1})
		if err != nil || len(page.Serving) > 0 {
			return name, err
		}
	}
	table, _, unlisted := deploy.List(ctx, cluster)
	bindings, err := o.findBindings(name, table)
	if err != nil || len(bindings) == 0 {
		return "", err
	}
	if unlisted != nil {
		return "", unlisted
	}
	var classes []string
	for _, b := range bindings {
		if b.Kind == binding.Service {
			return "", fmt.Errorf("--live %s: a service always runs in the session; name classes "+
				"of the Worker %s instead", name, b.Target)
		}
		class := b.Object()
		switch b.Kind {
		case binding.Object:
			class = bound.FindClass(table, b.Target, b.Export)
		case binding.Workflow:
			if class = binding.NameWorkflowClass(b.Target); !table.HasWorkflow(class) {
				return "", fmt.Errorf("--live %s: the cluster has no workflow %s; deploy it first",
					name, b.Target)
			}
		}
		if class == "" {
			return "", fmt.Errorf("--live %s: the cluster has no Worker %s with class %s; deploy "+
				"it first, or give the class's name in the cluster", name, b.Target, b.Export)
		}
		if !slices.Contains(classes, class) {
			classes = append(classes, class)
		}
	}
	if len(classes) > 1 {
		return "", fmt.Errorf("--live %s: several Workers have this binding; name its class "+
			"or store instead: %s", name, strings.Join(classes, " or "))
	}
	return classes[0], nil
}

// findBindings returns the bindings with a name in all Wrangler files of the session.
func (o *devOptions) findBindings(name string,
	deployed *plan.Table) (found []binding.Binding, _ error) {
	projects := o.listProjects()
	for i := 0; i < len(projects); i++ {
		projects[i].Deployed = deployed
		outline, err := hook.Workers.ReadOutline(projects[i])
		if err != nil {
			return nil, err
		}
		projects = append(projects, listAuxiliary(projects[i], outline)...)
		if class := outline.Bindings[name]; class != "" {
			found = append(found, binding.Binding{Kind: binding.Object, Name: name,
				Target: outline.Worker, Export: class})
		}
		for _, b := range outline.External {
			if b.Name == name && name != "" {
				found = append(found, b)
			}
		}
	}
	return found, nil
}
