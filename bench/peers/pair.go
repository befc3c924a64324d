package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"
)

// A pair compares Workers with one other system. cmd/workers/speed.md quotes the results.
type pair struct {
	name             string // of its flag and its block
	duration, warmup time.Duration
	// measure returns the rows for --json, and a block with its table and its own notes.
	measure func(context.Context, *options, env) (rows any, _ block, _ error)
}

func newPair[Row any](name string, duration, warmup time.Duration,
	measure func(context.Context, *options, env) ([]Row, error), format func([]Row) block) pair {
	return pair{name, duration, warmup,
		func(ctx context.Context, o *options, e env) (any, block, error) {
			rows, err := measure(ctx, o, e)
			return rows, format(rows), err
		}}
}

// hasRelease reports whether the last release is measured too.
func (p pair) hasRelease() bool { return p.name == "parts" || p.name == "operations" }

// pairs returns the chosen comparisons.
func (o *options) pairs() (pairs []pair) {
	if o.compute {
		pairs = append(pairs,
			newPair("compute", 700*time.Millisecond, 3*time.Second, measureComputing, computeBlock))
	}
	if o.parts {
		pairs = append(pairs,
			newPair("parts", 400*time.Millisecond, time.Second, measureParts, partsBlock))
	}
	if o.operations {
		pairs = append(pairs, newPair("operations", 140*time.Millisecond, 300*time.Millisecond,
			measureOperations, operationsBlock))
	}
	if o.stores {
		pairs = append(pairs,
			newPair("stores", 3*time.Second, time.Second, measureStores, storesBlock))
	}
	if o.workflows {
		pairs = append(pairs,
			newPair("workflows", 4*time.Second, 5*time.Second, measureWorkflows, workflowsBlock))
	}
	return pairs
}

// comparePairs runs the comparisons in turn, all on one build.
func comparePairs(ctx context.Context, o *options, pairs []pair) (err error) {
	for _, p := range pairs {
		if err := o.checkResults(p.name); err != nil {
			return err
		}
	}

	log, err := o.openLog()
	if err != nil {
		return err
	}
	defer log.Close()
	dir, err := o.makeDir()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	var r report
	if r.Build, r.Machine, err = o.prepareCurrent(ctx, dir); err != nil {
		return err
	}
	if slices.ContainsFunc(pairs, pair.hasRelease) {
		if r.Release, err = o.prepareRelease(ctx, dir); err != nil {
			return err
		}
	}

	e := env{cache: o.cache, install: o.install, log: log, family: newFamily(), shards: o.shards,
		nodeJS: o.nodeJS, binary: r.Build.path, release: r.Release.path}
	for _, p := range pairs {
		if e.dir, err = os.MkdirTemp(dir, p.name); err != nil {
			return err
		}
		if err := p.run(ctx, *o, e, &r); err != nil {
			return err
		}
	}
	return nil
}

// run measures and prints the block. With --write it saves the block at once, so that it survives
// the failure of a later comparison. The report supplies the build and the machine.
func (p pair) run(ctx context.Context, o options, e env, r *report) error {
	if !o.hasDuration {
		o.duration = p.duration
	}
	if !o.hasWarmup {
		o.warmup = p.warmup
	}
	rows, b, err := p.measure(ctx, &o, e)
	if err != nil {
		return err
	}

	b.name = p.name
	b.flags = "--" + p.name
	b.notes = r.originNotes(p.hasRelease()) + roundsNote(o.runs, o.duration, o.warmup) +
		o.nodeJSNote(ctx) + b.notes
	if o.asJSON {
		err = json.NewEncoder(os.Stdout).Encode(map[string]any{"machine": r.Machine, "rows": rows})
	} else {
		_, err = fmt.Println(b)
	}
	if err != nil || o.results == "" {
		return err
	}
	return writeBlocks(o.results, b)
}

// nodeJSNote names the version of Node.js that runs V8, if there is one.
func (o *options) nodeJSNote(ctx context.Context) string {
	version, err := exec.CommandContext(ctx, cmp.Or(o.nodeJS, "node"), "--version").Output()
	if err != nil {
		return ""
	}
	return fmt.Sprintf("Node.js: %s\n", bytes.TrimSpace(version))
}

// measureInTurn returns the medians of some systems after a warm-up. They take turns, so that
// changes on the machine affect all.
func measureInTurn(o *options, systems int,
	measure func(system int, least time.Duration) (float64, error)) (medians []float64, _ error) {
	figures := make([][]float64, systems)
	for round := range o.runs + 1 {
		least := o.duration
		if round == 0 {
			least = o.warmup
		}
		for system := range figures {
			figure, err := measure(system, least)
			if err != nil {
				return medians, err
			}
			figures[system] = append(figures[system], figure)
		}
	}
	for _, all := range figures {
		medians = append(medians, findMedian(all[1:]))
	}
	return medians, nil
}

func findMedian(figures []float64) float64 {
	sorted := slices.Sorted(slices.Values(figures))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
