package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/ringfence/ringfence/bench"
)

// own has the measurements that have no peer.
type own struct {
	Costs  []measured `json:"costs"` // the first is spread itself; one run for each round
	Growth []measured `json:"growth"`
	Events []measured `json:"events"`

	Failover failover `json:"failover,omitzero"`
}

// measured is the runs of one bench command.
type measured struct {
	Args string          `json:"args"`
	What string          `json:"what"`
	Runs []*bench.Result `json:"runs"`
	// Parts is the number of things in an operation, if the table of costs is to show one of them.
	Parts int `json:"parts,omitempty"`
	// AddsWork marks a command that does all of spread's work and more, so that any gain is noise.
	AddsWork bool `json:"adds_work,omitempty"`
}

// The directories that issueCertificates writes.
const (
	certificate      = "certs/node/n"
	adminCertificate = "certs/admin/a"
)

func (b build) issueCertificates(ctx context.Context, dir string) error {
	for _, args := range []string{"cert init bench", "cert issue node n", "cert issue admin a"} {
		if _, err := b.run(ctx, dir, args); err != nil {
			return err
		}
	}
	return nil
}

func ownPlan() own {
	return own{
		Costs: []measured{
			{Args: "spread"},
			{Args: "spread --objects 10000", What: "ten times the objects"},
			{Args: "spread --shards 16", What: "two thirds of the shards"},
			{Args: "spread --shards 256", What: "11 times the shards"},
			{Args: "spread --shards 1024", What: "43 times the shards"},
			{Args: "spread --start 5", What: "five nodes, on the same CPUs"},
			{Args: "single", What: "one node with one replica"},
			{Args: "spread --tls " + certificate, What: "TLS", AddsWork: true},
			{Args: "spread --tails 1", What: "a tail that reads everything", AddsWork: true},
			{Args: "spread --stalled-tails 10", What: "ten tails that read nothing", AddsWork: true},
			{Args: "spread --traces 0.01", What: "1 % of calls are traced", AddsWork: true},
			{Args: "spread --traces 1", What: "every call is traced", AddsWork: true},
			{Args: "messages", What: "a message, with the call that sends it"},
			{Args: "steps", What: "a step, as a fifth of a run", Parts: stepsOfRun},
		},
		Growth: []measured{
			{Args: "twin --duration 5s", What: "1,000 states of 550 B, 75 % reads"},
			{Args: "twin --duration 5s --objects 10000", What: "ten times the objects"},
			{Args: "twin --duration 5s --objects 100000", What: "a hundred times"},
			{Args: "twin --duration 10s --objects 1000000",
				What: "550 MB: more than the cache holds, and objects are evicted"},
			{Args: "storm --duration 60s",
				What: "a new object for each call, until objects are evicted"},
		},
		Events: []measured{
			{Args: "pause --short --runs 3"},
			{Args: "rolling --short"}, {Args: "join --short"}, {Args: "alarms --short"},
			{Args: "idle --short"}, {Args: "sockets --short"}, {Args: "list --short"},
			{Args: "schedules --objects 100000"}, {Args: "schedules --objects 1000000"},
			{Args: "overload --duration 4s --warmup 1s"},
			{Args: "neighbours --duration 4s --warmup 1s"},
		},
	}
}

// measureOwn runs the chosen blocks of the plan.
func (r *report) measureOwn(ctx context.Context, o *options, dir string) error {
	if o.wants("failover") {
		if err := r.measureFailover(ctx, o, dir); err != nil {
			return err
		}
	}

	p := ownPlan()
	if o.wants("costs") {
		if err := r.Build.measureCosts(ctx, o, dir, p.Costs); err != nil {
			return err
		}
		r.Own.Costs = p.Costs
	}
	if o.wants("growth") {
		if err := r.Build.measureEach(ctx, o, dir, p.Growth, ""); err != nil {
			return err
		}
		r.Own.Growth = p.Growth
	}
	if o.wants("events") {
		if err := r.Build.measureEach(ctx, o, dir, p.Events, ""); err != nil {
			return err
		}
		r.Own.Events = p.Events
	}
	return nil
}

// measureCosts measures in rounds, because the costs are ratios.
func (b build) measureCosts(ctx context.Context, o *options, dir string, list []measured) error {
	if err := b.issueCertificates(ctx, dir); err != nil {
		return err
	}

	flags := fmt.Sprintf(" --duration %v --warmup %v", o.duration, o.warmup)
	for range o.runs {
		if err := b.measureEach(ctx, o, dir, list, flags); err != nil {
			return err
		}
	}
	return nil
}

// measureEach adds runs to each command of a list.
func (b build) measureEach(ctx context.Context, o *options, dir string, list []measured,
	flags string) error {
	for i := range list {
		m := &list[i]
		o.say("bench %s", m.Args)
		runs, err := b.bench(ctx, dir, m.Args+flags)
		if err != nil {
			return err
		}
		if strings.Contains(m.Args, "tails") { // the run without tails comes with it
			runs = runs[len(runs)-1:]
		}
		m.Runs = append(m.Runs, runs...)
	}
	return nil
}

func (b build) bench(ctx context.Context, dir, args string) (runs []*bench.Result, _ error) {
	out, err := b.run(ctx, dir, "bench "+args+" --json")
	if err == nil {
		err = json.Unmarshal(out, &runs)
	}
	return runs, err
}

// run runs a command of Ringfence in a directory, which also gets the nodes' data.
func (b build) run(ctx context.Context, dir, args string) ([]byte, error) {
	c := exec.CommandContext(ctx, b.path, strings.Fields(args)...)
	c.Dir = dir
	c.Env = append(os.Environ(), "TMPDIR="+dir)
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // it stops its nodes
	out, err := c.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("ringfence %s: %w: %s", args, err, exit.Stderr)
	}
	return out, err
}
