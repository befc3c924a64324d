package bound

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Download returns the stable version of a Worker, ready to deploy on another node.
func Download(ctx context.Context, cluster deploy.Sender, t *plan.Table,
	worker string) (*deploy.Upload, error) {
	v := FindStable(t, worker)
	if v == nil {
		return nil, errors.New("it is not deployed in the cluster")
	}
	u, err := deploy.Download(ctx, cluster, worker, v)
	if err != nil {
		return nil, err
	}
	u.Exports.Classes = slices.Sorted(maps.Values(v.Classes))
	u.External = FollowRenames(t, worker, u.External)
	return u, nil
}

// MakeStandIn returns a Worker with the classes and entrypoints of u, which all throw a message.
func MakeStandIn(u *deploy.Upload, message string) *deploy.Upload {
	code := []byte(`import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"` + "\n")
	names := slices.Concat(u.Exports.Classes, u.ExportNames, []string{"default"})
	slices.Sort(names)
	for i, name := range slices.Compact(names) {
		base := "WorkerEntrypoint"
		if slices.Contains(u.Exports.Classes, name) {
			base = "DurableObject"
		}
		code = fmt.Appendf(code, "class C%d extends %s { constructor() { throw new Error(%s) } "+
			"fetch() {} }\nexport { C%[1]d as %[4]s }\n", i, base, quote(message), quote(name))
	}
	return &deploy.Upload{Worker: u.Worker, Code: code, Exports: u.Exports, Engine: program.QuickJS,
		ExportNames: u.ExportNames, Migrations: u.Migrations, Declared: u.Declared}
}

func quote(text string) []byte {
	b, _ := json.Marshal(text) // a string cannot fail
	return b
}
