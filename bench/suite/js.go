package suite

import (
	"context"
	_ "embed"
	"fmt"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

//go:embed counter.js
var counterJS []byte

func jsWorkload() Workload {
	w := steady("js", "durable increments of 1,000 JavaScript objects over HTTP",
		"As http, but a Worker in JavaScript takes each request, and calls a Durable Object in "+
			"JavaScript. The program must import cmd/workers. "+addUp,
		bench.Load{Callers: 64, Objects: 1000}, nil)
	w.Web, w.NodeFlags = true, []string{"--workers"}
	w.run = func(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
		// Without web ports the cluster is somebody else's, and must not get the Worker.
		t, err := newHTTPCounters(ctx, e.Web, "/", o.Load)
		if err != nil {
			return nil, err
		}
		names := []string{"Count"}
		_, err = deploy.Deploy(ctx, e.Cluster, &deploy.Upload{
			Worker: "bench", Code: counterJS, Bindings: map[string]string{"COUNTS": "Count"},
			Migrations: []plan.Migration{{Tag: "v1", New: names}},
			Exports:    program.Exports{Classes: names, Handlers: []string{"fetch"}},
		}, deploy.Options{By: "bench"})
		if err != nil {
			return nil, fmt.Errorf("cannot deploy the Worker: %w", err)
		}
		return e.drive(ctx, t, o.Load, e.hooks())
	}
	return w
}
