package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/cmd/workers/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
)

//go:embed workerd/workflows.js
var workflowsJS []byte

// workflowsConfig takes the name of the Worker and of its workflow.
const workflowsConfig = `{"name": %[1]q, "main": "workflows.js", "compatibility_date": "2026-01-01",
	"workflows": [{"name": %[1]q, "binding": "FIVE", "class_name": "Five"}]}`

const mostCallers = 16

// runMaker is a system that makes runs of five steps.
type runMaker struct {
	name string
	// run returns when the run is complete. No two runs have the same number.
	run  func(ctx context.Context, caller, number int) error
	runs atomic.Int64
}

// runRate has the median rate of a system, and its ratio to that of Wrangler.
type runRate struct {
	System  string  `json:"system"`
	Callers int     `json:"callers"`
	Rate    float64 `json:"runs_per_s"`
	Ratio   float64 `json:"ratio"`
}

const workflowsMethod = "" +
	"method: each caller creates a run of five trivial steps, and polls until it is\n" +
	"  complete; the flow in Go does the same work without a Worker in front; ratios\n" +
	"  refer to Wrangler\n"

func workflowsBlock(rows []runRate) block {
	g := grid{{"runs of five steps", "callers", "per second", "ratio"}}
	for _, r := range rows {
		g.add(r.System, strconv.Itoa(r.Callers), number(r.Rate), number(r.Ratio))
	}
	return block{notes: wranglerNotes + workflowsMethod, table: g, textColumns: 1}
}

// measureWorkflows runs the same workflow under Wrangler and on three nodes, and a flow like it.
func measureWorkflows(ctx context.Context, o *options, e env) (rows []runRate, _ error) {
	starting, cancel := context.WithTimeout(ctx, startTime+installTime)
	defer cancel()
	if err := writeWorkflowProject(e.dir, "five"); err != nil {
		return nil, err
	}
	theirs, err := startWrangler(starting, e)
	if err != nil {
		return nil, err
	}
	defer theirs.close()
	r, err := startRingfenceNodes(starting, e, 3)
	if err != nil {
		return nil, err
	}
	defer r.close()
	systems := []*runMaker{newWorkflowCaller("wrangler dev", theirs)}
	for _, engine := range [][2]string{{"quickjs", "QuickJS"}, {"v8", "V8"}} {
		servers, err := r.deployWorkflow(starting, filepath.Join(e.dir, engine[0]), engine[0])
		if err != nil {
			return nil, fmt.Errorf("cannot deploy on %s: %w", engine[1], err)
		}
		systems = append(systems, newWorkflowCaller("Ringfence on "+engine[1], servers...))
	}
	flows, err := suite.NewRuns(r.cl,
		bench.Load{Callers: mostCallers, Objects: 1, Fresh: true})
	if err != nil {
		return nil, err
	}
	systems = append(systems, &runMaker{name: "Ringfence, a flow in Go",
		run: func(ctx context.Context, caller, number int) error {
			return flows.Do(ctx, bench.Op{Worker: caller, Object: number})
		}})
	// A caller polls by its last run, so few go first.
	for _, callers := range []int{1, mostCallers} {
		rates, err := measureInTurn(o, len(systems), func(i int, d time.Duration) (float64, error) {
			rate, err := systems[i].measureRate(ctx, callers, d)
			o.say("%s, callers: %d: %s runs per second", systems[i].name, callers, number(rate))
			return rate, err
		})
		if err != nil {
			return nil, err
		}
		for i, s := range systems {
			rows = append(rows, runRate{s.name, callers, rates[i], rates[i] / rates[0]})
		}
	}
	return rows, nil
}

func writeWorkflowProject(dir, name string) error {
	return errors.Join(os.MkdirAll(dir, 0o755),
		os.WriteFile(filepath.Join(dir, "workflows.js"), workflowsJS, 0o644),
		os.WriteFile(filepath.Join(dir, "wrangler.json"), fmt.Appendf(nil, workflowsConfig, name),
			0o644))
}

// deployWorkflow returns a client of the new Worker for each node.
func (r *ringfence) deployWorkflow(ctx context.Context, dir, engine string) ([]*workerd, error) {
	if err := writeWorkflowProject(dir, engine); err != nil {
		return nil, err
	}
	p, err := wrangler.Read(wrangler.Options{Dir: dir})
	if err != nil {
		return nil, err
	}
	u, err := p.Bundle()
	if err != nil {
		return nil, err
	}
	u.Engine = program.Engine(engine)
	var servers []*workerd
	for _, addr := range r.web {
		w := newWorkerd(addr)
		w.host, servers = engine+".test", append(servers, w)
	}
	_, err = deploy.Deploy(ctx, r.cl, u,
		deploy.Options{By: "peers", Hosts: []string{servers[0].host}})
	return servers, err
}

// newWorkflowCaller sends its requests to all servers in turn.
func newWorkflowCaller(name string, servers ...*workerd) *runMaker {
	took := make([]time.Duration, mostCallers) // by each caller's last run
	return &runMaker{name: name, run: func(ctx context.Context, caller, number int) error {
		began := time.Now()
		_, err := servers[number%len(servers)].call(ctx, "run",
			fmt.Sprint(took[caller].Milliseconds()), nil)
		took[caller] = time.Since(began)
		return err
	}}
}

// measureRate begins runs for a time, and returns the runs per second until the last has ended.
func (s *runMaker) measureRate(ctx context.Context, callers int,
	least time.Duration) (float64, error) {
	before, began := s.runs.Load(), time.Now()
	err := parallel.Do(ctx, callers, callers, func(ctx context.Context, caller int) (err error) {
		for err == nil && time.Since(began) < least {
			err = s.run(ctx, caller, int(s.runs.Add(1)))
		}
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("cannot measure %s: %w", s.name, err)
	}
	return float64(s.runs.Load()-before) / time.Since(began).Seconds(), nil
}
