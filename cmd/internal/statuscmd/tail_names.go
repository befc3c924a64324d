package statuscmd

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
)

// warnOfUnknownNames points out the arguments that may be mistyped. They are not errors: a script
// may start a tail before its deployment, or read the errors of a Worker that has been removed.
func (t *Follower) warnOfUnknownNames(ctx context.Context) {
	if len(t.Query.Filter.Objects) == 0 {
		return
	}
	known, err := t.listNames(ctx)
	if err != nil {
		return // a tail must work in an outage too
	}

	for _, object := range t.Query.Filter.Objects {
		name, _, _ := strings.Cut(object, "/")
		isBuiltIn := strings.HasPrefix(name, "Ringfence") // nodes do not list the stores' classes
		if !isBuiltIn && !slices.Contains(known, name) {
			t.Say("warning: the cluster lists no Worker or class named %s%s", name,
				cli.SuggestName(name, known))
		}
	}
}

// listNames returns the Workers and classes that the caller may see.
func (t *Follower) listNames(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, tailAsk)
	defer cancel()

	served, err := t.Asker.ListRunClasses(ctx)
	if err != nil {
		return nil, err
	}
	table, err := deploy.ListBrief(ctx, t.Asker.Conn, "")
	if err != nil {
		return nil, err
	}

	names := slices.AppendSeq(served.Flows, maps.Keys(table.Workers))
	for _, c := range served.Classes {
		names = append(names, c.Class)
	}
	return names, nil
}
