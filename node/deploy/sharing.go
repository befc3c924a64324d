package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport"
)

// ListBindings returns the table for plan.Table.ChooseKey. It returns nil if the cluster has no
// Workers, or if the sender may use stores but not see deployments, as a gateway.
func ListBindings(ctx context.Context, s Sender) (*plan.Table, error) {
	t, err := ListBrief(ctx, s, "")
	if transport.UnknownRequest(err) || transport.CodeOf(err) == transport.CodeForbidden {
		return nil, nil
	}
	return t, err
}

// listSharers returns the running bindings of other Workers to b's store. isFirst says that no
// version of the Worker itself has that store.
func listSharers(t *plan.Table, worker string,
	b binding.Binding) (others []plan.BoundStore, isFirst bool) {
	isFirst = true
	for _, o := range t.ListBound(b.Kind) {
		switch {
		case o.Target != b.Target:
		case o.Worker == worker:
			isFirst = false
		case o.Runs:
			others = append(others, o)
		}
	}
	return others, isFirst
}

// DescribeSharing returns a sentence for each of a Worker's bindings whose store other Workers bind
// too. t may be nil.
func DescribeSharing(t *plan.Table, worker string, bindings []binding.Binding) (all []string) {
	for _, b := range bindings {
		if b.Name == "" || b.Object() == "" {
			continue
		}
		others, _ := listSharers(t, worker, b)
		var names []string
		for _, o := range others {
			names = append(names, o.Worker)
		}
		if len(names) > 0 {
			all = append(all, fmt.Sprintf("the binding %s shares %s with the Worker %s", b.Name,
				b.Object(), strings.Join(slices.Compact(names), " and the Worker ")))
		}
	}
	return all
}

// DescribeOtherName returns a sentence if b is a Worker's first binding to a database that others
// bind, but only under other names. Two projects have then most likely copied one database_id.
// Otherwise it returns "", also if a name is unknown. t may be nil.
func DescribeOtherName(t *plan.Table, worker string, b binding.Binding) string {
	others, isFirst := listSharers(t, worker, b)
	name := b.DatabaseName()
	if b.Kind != binding.D1 || !isFirst || name == "" {
		return ""
	}

	text := ""
	for _, o := range others {
		switch o.DatabaseName() {
		case name:
			return ""
		case "":
		default:
			text = fmt.Sprintf("the binding %s calls its database %s, but its database_id is that "+
				"of the database %s of the Worker %s", b.Name, name, o.DatabaseName(), o.Worker)
		}
	}
	return text
}

// CheckDatabaseID refuses a first binding whose ID was derived from a name that is not known here.
// As a key, the ID would begin a second database beside the one that Wrangler has created.
func CheckDatabaseID(t *plan.Table, worker string, b binding.Binding) error {
	others, isFirst := listSharers(t, worker, b)
	if b.Kind != binding.D1 || !binding.IsDerivedID(b.Target) || !isFirst || len(others) > 0 {
		return nil
	}
	return fmt.Errorf("the database_id of the binding %s belongs to another database_name; set "+
		"the name that `wrangler d1 list` shows for it, or remove the ID", b.Name)
}
