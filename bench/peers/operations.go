package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
)

// operation has the figures of one row of --operations.
type operation struct {
	Name string `json:"name"`
	Peer string `json:"peer"` // its figures are those of the engine workerd
	part
	// Memory has each server's peak in MiB, if the servers ran nothing else.
	Memory []peak `json:"memory,omitempty"`
	// Paced has each server's figures for single requests, if the row asks for them.
	Paced []paced `json:"paced,omitempty"`
}

type peak struct {
	Server string  `json:"server"`
	MiB    float64 `json:"mib"`
}

const operationsMethod = "" +
	"method: CPU time of one node with --tls or of the peer, with child processes; one caller\n" +
	"  awaits each operation before the next; those on an object's storage include the call;\n" +
	"  every second round reverses the order of the servers; all must return identical\n" +
	"  results; the rows are ranked by the ratio to the peer\n" +
	"peers: workerd has no stores, so those rows run under Wrangler, whose queues keep messages\n" +
	"  only in memory, and drop them without a consumer, as in queueSend and queueBatch; over\n" +
	"  HTTP, workerd has a Worker in front of its object\n" +
	"databases: each is read once before a round, so its object is active; workerd closes one\n" +
	"  after ten idle seconds, so it may have to open some again\n" +
	"start: a node stores a deployment and serves a request; workerd starts a process, less\n" +
	"  what it takes with an empty Worker\n" +
	"load: the CPU time includes starting the child that replaces the ready one\n"

func operationsBlock(rows []operation) block {
	type line struct {
		operation
		engine string
		toPeer ratios
	}
	var lines []line
	var memory strings.Builder
	for _, r := range rows {
		for _, engine := range []string{onQuickJS, onV8} {
			if ours := r.Current[engine]; len(ours) > 0 {
				lines = append(lines, line{r, engine, divideRounds(ours, r.Current[onWorkerd])})
			}
		}
		memory.WriteString(r.memoryNote() + r.pacedNote())
	}
	slices.SortStableFunc(lines,
		func(a, b line) int { return cmp.Compare(b.toPeer.Median, a.toPeer.Median) })

	g := grid{{"operation", "what the size counts", "peer", "CPU time in µs", "last release",
		"the peer's", "ratio to the peer", "ratio to the last release"}}
	for _, l := range lines {
		name, ours, release := l.Name, l.Current[l.engine], l.Release[l.engine]
		if l.engine == onV8 {
			name += " on V8"
		}
		g.add(name, l.What, l.Peer, medianMicros(ours), medianMicros(release),
			medianMicros(l.Current[onWorkerd]), l.toPeer.String(),
			divideRounds(ours, release).String())
	}

	notes := fmt.Sprintf("workerd: %s\nWrangler: %s\n", workerdVersion, wranglerVersion)
	return block{notes: notes + operationsMethod + memory.String() + ratiosLegend, table: g,
		textColumns: 3}
}

func (r operation) memoryNote() string {
	if len(r.Memory) == 0 {
		return ""
	}
	var peaks []string
	for _, p := range r.Memory {
		peaks = append(peaks, p.Server+" "+number(p.MiB))
	}
	return fmt.Sprintf("peak MiB in %s: %s\n", r.Name, strings.Join(peaks, ", "))
}

// measureOperations runs the chosen rows on both builds and on their peers. It leaves V8 out unless
// --systems names it.
func measureOperations(ctx context.Context, o *options, e env) (rows []operation, _ error) {
	if !o.hasEngines {
		o.engines = []string{onQuickJS, onWorkerd}
	}
	for _, p := range operationProjects {
		more, err := measureBuilds(ctx, o, e, p,
			func(c computation, servers []*engineServer) (operation, error) {
				return p.measureOperation(ctx, o, c, servers)
			})
		if err != nil {
			return nil, err
		}
		rows = append(rows, more...)
	}
	return rows, nil
}

func (p project) measureOperation(ctx context.Context, o *options, c computation,
	servers []*engineServer) (operation, error) {
	// The first check also prepares the operation, which would otherwise use up the warm-up.
	if err := c.checkWhole(ctx, servers); err != nil {
		return operation{}, err
	}
	figures, err := c.measureRounds(ctx, o, servers)
	if err != nil {
		return operation{}, err
	}
	if err := c.checkWhole(ctx, servers); err != nil {
		return operation{}, err
	}

	row := operation{Name: c.name, Peer: "workerd", part: newPart(c.what, servers, figures)}
	if p.stores != "" {
		row.Peer = "Wrangler"
	}
	if c.paced {
		if row.Paced, err = c.measurePaced(ctx, servers); err != nil {
			return operation{}, err
		}
	}
	if len(p.rows) > 1 {
		return row, nil
	}
	for _, s := range servers {
		bytes, err := readPeakMemory(s.processes[0].cmd.Process.Pid)
		if err != nil {
			return operation{}, err
		}
		row.Memory = append(row.Memory, peak{s.String(), float64(bytes >> 20)})
	}
	return row, nil
}

// checkWhole compares the servers' digests of a whole result, because a measured request returns
// only its length.
func (c computation) checkWhole(ctx context.Context, servers []*engineServer) error {
	if c.object != "" || c.bundle > 0 { // their answers are whole
		return nil
	}

	var first string
	for _, s := range servers {
		digest, err := s.call(ctx, c.name, "check", nil)
		if err != nil {
			return fmt.Errorf("on %v: %w", s, err)
		}
		if first = cmp.Or(first, string(digest)); string(digest) != first {
			return fmt.Errorf("the result on %v differs from that on %v", s, servers[0])
		}
	}
	return nil
}
