package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"github.com/ringfence/ringfence/bench"
)

// report has the results of one run of the program. The JSON has all of it.
type report struct {
	Machine bench.Machine   `json:"machine"`
	Systems []about         `json:"systems"`
	Rows    []row           `json:"rows"`
	Results []*bench.Result `json:"results"`
	Own     own             `json:"own,omitzero"` // only with --write

	workloads []*workload
}

// about describes a system for the reader.
type about struct {
	Name     string `json:"name"`
	Version  string `json:"version"`
	Settings string `json:"settings"`
	Skipped  string `json:"skipped,omitempty"` // why it was not measured, or not completely
}

// startTime is how long a cluster may take to serve, without the installation.
const startTime = time.Minute

// run measures in rounds, each with all systems, so that changes on the machine affect all of them
// alike. It skips a system that is not available here. It drops one that fails, and returns the
// error with the report.
func run(ctx context.Context, o *options) (*report, error) {
	machine, err := bench.ThisMachine(o.dir)
	if err != nil {
		return nil, err
	}
	log, err := o.openLog()
	if err != nil {
		return nil, err
	}
	defer log.Close()
	r := &report{Machine: machine, workloads: o.workloads}
	for _, s := range o.systems {
		r.Systems = append(r.Systems, about{Name: s.name, Version: s.version, Settings: s.settings})
	}
	e := env{cache: o.cache, install: o.install, log: log, family: newFamily(), shards: o.shards}
	var failures []error
	for round := range o.runs {
		for i, s := range o.systems {
			if r.Systems[i].Skipped != "" {
				continue
			}
			o.say("round %d of %d: %s", round+1, o.runs, s.name)
			results, err := s.round(ctx, e, o, machine, round+1)
			r.Results = append(r.Results, results...)
			if ctx.Err() != nil {
				return r.finish(), errors.Join(append(failures, err, context.Cause(ctx))...)
			}
			if err == nil {
				continue
			}
			r.Systems[i].Skipped = err.Error()
			if m := (*missing)(nil); !errors.As(err, &m) {
				failures = append(failures, fmt.Errorf("%s: %w", s.name, err))
			}
		}
	}
	return r.finish(), errors.Join(append(failures, bench.Wrong(r.Results))...)
}

func (o *options) openLog() (*os.File, error) { return os.Create(cmp.Or(o.logFile, os.DevNull)) }

func (o *options) say(format string, args ...any) {
	if !o.quiet {
		fmt.Fprintf(os.Stderr, format+"\n", args...)
	}
}

// round starts a system in a new directory and runs every workload once. If something fails, it
// returns the results so far.
func (s *system) round(
	ctx context.Context, e env, o *options, m bench.Machine, number int,
) (results []*bench.Result, err error) {
	var todo []*workload
	for _, w := range o.workloads {
		if len(s.does[w.name]) > 0 {
			todo = append(todo, w)
		}
	}
	if len(todo) == 0 {
		return nil, nil
	}
	if e.dir, err = os.MkdirTemp(o.dir, "ringfence-peers-"); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(e.dir)) }()
	starting, cancel := context.WithTimeoutCause(
		ctx, startTime+installTime, fmt.Errorf("not ready within %v", startTime+installTime),
	)
	c, err := s.start(starting, e)
	cancel()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	for _, w := range todo {
		for _, way := range s.does[w.name] {
			o.say("  %s %s", w.name, way)
			spec := bench.Spec{
				System:   s.name,
				Workload: w.name,
				Mode:     way,
				Nodes:    s.nodes,
				Conns:    s.conns,
				Load:     w.load,
				Hooks:    bench.Hooks{CPU: c.cpu},
				Open: func(ctx context.Context) (bench.Target, error) {
					return c.open(ctx, w, way)
				},
			}
			rs, err := bench.Measure(ctx, m, spec, 1)
			for _, r := range rs {
				r.Run = number
			}
			results = append(results, rs...)
			if err != nil {
				return results, err
			}
		}
	}
	return results, nil
}

// moduleVersion returns the version of a module that this program was built with.
func moduleVersion(path string) string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	for _, d := range info.Deps {
		if d.Path == path {
			return d.Version
		}
	}
	return "unknown"
}
