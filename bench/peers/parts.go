package main

import (
	"context"
	_ "embed"
	"fmt"
)

//go:embed workerd/parts.js
var partsJS []byte

// partsProject has the rows of --parts. A request may make only 1,000 calls.
var partsProject = project{name: "parts", code: partsJS, classes: map[string]string{"rows": "Row"},
	rows: []computation{
		{name: "url", what: "new URL", batch: 2000},
		{name: "request", what: "new Request", batch: 2000},
		{name: "response", what: "new Response", batch: 2000},
		{name: "json", what: "Response.json", batch: 2000},
		{name: "stub", what: "a stub", batch: 2000},
		{name: "select", what: "SELECT", batch: 1000},
		{name: "method", what: "an empty method", batch: 200, warmups: 3},
		{name: "fetch", what: "stub.fetch", batch: 200, warmups: 3},
	}}

// part has the CPU time of one part of a request in each round, in milliseconds, by engine.
type part struct {
	What    string               `json:"what"`
	Current map[string][]float64 `json:"ms"`
	Release map[string][]float64 `json:"last_release_ms"`
}

const partsMethod = "" +
	"method: CPU time of one node with --tls or of workerd, with child processes; a request\n" +
	"  repeats one part, and awaits each call before the next; every second round reverses\n" +
	"  the order of the servers; calls warm up three times as long\n"

func partsBlock(rows []part) block {
	g := grid{{"CPU time in µs", "QuickJS", "V8", "workerd", "QuickJS / last release",
		"V8 / last release", "QuickJS / workerd"}}
	for _, r := range rows {
		quickJS, v8 := r.Current[onQuickJS], r.Current[onV8]
		g.add(r.What, medianMicros(quickJS), medianMicros(v8), medianMicros(r.Current[onWorkerd]),
			divideRounds(quickJS, r.Release[onQuickJS]).String(),
			divideRounds(v8, r.Release[onV8]).String(),
			divideRounds(quickJS, r.Current[onWorkerd]).String())
	}

	notes := fmt.Sprintf("workerd: %s\n", workerdVersion)
	return block{notes: notes + partsMethod + ratiosLegend, table: g, textColumns: 1}
}

// medianMicros takes milliseconds.
func medianMicros(ms []float64) string {
	if len(ms) == 0 {
		return "-"
	}
	return number(1000 * findMedian(ms))
}

// measureParts runs the chosen rows on the chosen engines of both builds.
func measureParts(ctx context.Context, o *options, e env) ([]part, error) {
	return measureBuilds(ctx, o, e, partsProject,
		func(c computation, servers []*engineServer) (part, error) {
			figures, err := c.measureRounds(ctx, o, servers)
			return newPart(c.what, servers, figures), err
		})
}

// newPart sorts each server's figures by build and engine.
func newPart(what string, servers []*engineServer, figures [][]float64) part {
	row := part{what, map[string][]float64{}, map[string][]float64{}}
	for i, rounds := range figures {
		if s := servers[i]; s.isRelease {
			row.Release[s.engine] = rounds
		} else {
			row.Current[s.engine] = rounds
		}
	}
	return row
}

// measureBuilds starts p on the chosen engines of both builds, and measures each chosen row.
func measureBuilds[Row any](ctx context.Context, o *options, e env, p project,
	measure func(computation, []*engineServer) (Row, error)) (rows []Row, _ error) {
	if p = p.only(o.rows); len(p.rows) == 0 {
		return nil, nil
	}
	starting, cancel := context.WithTimeout(ctx, startTime+2*installTime)
	defer cancel()
	u, err := p.bundle(starting, e)
	if err != nil {
		return nil, err
	}

	// The two builds of an engine are neighbors, so they are measured closest in time.
	var servers []*engineServer
	for _, engine := range o.engines {
		binaries := []string{e.binary}
		switch {
		case engine == onWorkerd && p.lacksPeer:
			continue
		case engine != onWorkerd && !p.loads:
			binaries = append(binaries, e.release)
		}
		for i, binary := range binaries {
			e := e
			e.binary = binary
			s, err := p.serve(starting, e, engine, *u)
			if err != nil {
				return nil, fmt.Errorf("cannot run the %s on %s: %w", p.name, engine, err)
			}
			defer s.close()
			s.isRelease = i > 0
			servers = append(servers, s)
		}
	}

	for _, c := range p.rows {
		row, err := measure(c, servers)
		if err != nil {
			return nil, fmt.Errorf("cannot measure %s: %w", c.name, err)
		}
		rows = append(rows, row)
	}
	return rows, nil
}
