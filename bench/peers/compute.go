package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/bench/internal/parallel"
)

// computed has the median CPU time of one computation, in milliseconds, or else the private memory
// of an isolate. An engine that was not measured has zero.
type computed struct {
	Work      string  `json:"work"`
	Ringfence float64 `json:"ringfence_ms,omitzero"` // on QuickJS
	V8        float64 `json:"v8_ms,omitzero"`
	Workerd   float64 `json:"workerd_ms,omitzero"`

	QuickJSMiB float64 `json:"ringfence_mib,omitzero"`
	V8MiB      float64 `json:"v8_mib,omitzero"`
}

func newComputed(work string, ms map[string]float64) computed {
	return computed{Work: work, Ringfence: ms[onQuickJS], V8: ms[onV8], Workerd: ms[onWorkerd]}
}

const computeMethod = "" +
	"method: CPU time of one node or of workerd, with child processes; all engines run\n" +
	"  the same bundle, and must return identical results\n" +
	"warm-up: rounds and warm-up count server CPU time; whole requests warm up several\n" +
	"  times as long, because V8 compiles their code later; QuickJS warms up for one\n" +
	"  round, and computes one bcrypt hash\n" +
	"new isolate: the average over ten Workers; it starts more slowly on a Node.js\n" +
	"  without a start-up snapshot, such as conda-forge's\n"

func computeBlock(rows []computed) block {
	divide := func(a, b float64) string {
		if a == 0 || b == 0 {
			return "-"
		}
		return number(a / b)
	}
	g := grid{{"CPU time in ms", "QuickJS", "V8", "workerd", "V8 / QuickJS", "V8 / workerd"}}
	for _, r := range rows {
		quickJS, v8 := cmp.Or(r.Ringfence, r.QuickJSMiB), cmp.Or(r.V8, r.V8MiB)
		g.add(r.Work, divide(quickJS, 1), divide(v8, 1), divide(r.Workerd, 1), divide(v8, quickJS),
			divide(v8, r.Workerd))
	}

	notes := fmt.Sprintf("workerd: %s\nlibraries: %s\n", workerdVersion,
		strings.Join(computePackages, ", "))
	return block{notes: notes + computeMethod, table: g, textColumns: 1}
}

// measureComputing runs the chosen rows on the chosen engines.
func measureComputing(ctx context.Context, o *options, e env) (rows []computed, _ error) {
	for _, p := range projects {
		more, err := p.only(o.rows).measure(ctx, o, e)
		if err != nil {
			return nil, err
		}
		rows = append(rows, more...)
	}
	if !slices.Contains(o.rows, isolateRow) {
		return rows, nil
	}
	more, err := measureNewIsolates(ctx, o, e)
	return append(rows, more...), err
}

func (p project) measure(ctx context.Context, o *options, e env) (rows []computed, _ error) {
	if len(p.rows) == 0 {
		return nil, nil
	}
	starting, cancel := context.WithTimeout(ctx, startTime+2*installTime)
	defer cancel()
	u, err := p.bundle(starting, e)
	if err != nil {
		return nil, err
	}
	var servers []*engineServer
	for _, engine := range o.engines {
		if p.wasm && engine == onQuickJS {
			continue
		}
		s, err := p.serve(starting, e, engine, *u)
		if err != nil {
			return nil, fmt.Errorf("cannot run %s on %s: %w", p.name, engine, err)
		}
		defer s.close()
		servers = append(servers, s)
	}
	for _, c := range p.rows {
		row, err := c.compare(ctx, o, servers)
		if err != nil {
			return nil, fmt.Errorf("cannot measure %s: %w", c.name, err)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// compare returns the medians of the servers.
func (c computation) compare(ctx context.Context, o *options,
	servers []*engineServer) (computed, error) {
	figures, err := c.measureRounds(ctx, o, servers)
	if err != nil {
		return computed{}, err
	}

	medians := map[string]float64{}
	for i, s := range servers {
		medians[s.engine] = findMedian(figures[i])
	}
	return newComputed(c.what, medians), nil
}

// measureRounds returns each server's figure for each round. The servers take turns, so that
// changes on the machine affect all. Round 0 is the warm-up. Every answer must equal the first.
func (c computation) measureRounds(ctx context.Context, o *options,
	servers []*engineServer) ([][]float64, error) {
	var first atomic.Pointer[string]
	figures := make([][]float64, len(servers))
	fitted := slices.Repeat([]computation{c}, len(servers))
	for round := range o.runs + 1 {
		for _, i := range turnOrder(len(servers), round) {
			s := servers[i]
			least := o.duration
			switch {
			case s.engine == onQuickJS && c.slow && round != 1:
				continue
			case s.engine == onQuickJS && round == 0: // it compiles nothing later
				least = min(o.warmup, o.duration)
			case round == 0:
				least = o.warmup * time.Duration(max(1, c.warmups))
			}
			if c.wakes {
				if _, err := s.call(ctx, c.name, "wake", nil); err != nil {
					return nil, fmt.Errorf("cannot wake the objects on %v: %w", s, err)
				}
			}

			measure := fitted[i].measure
			if fitted[i].batch == 0 {
				measure = fitted[i].fitBatch
			}
			ms, err := measure(ctx, s, least, func(answer string) error {
				if !first.CompareAndSwap(nil, &answer) && answer != *first.Load() {
					return fmt.Errorf("the result is %.100q, but was %.100q on %s", answer,
						*first.Load(), servers[0].engine)
				}
				return nil
			})
			if err != nil {
				return nil, fmt.Errorf("on %v: %w", s, err)
			}
			if round > 0 {
				figures[i] = append(figures[i], ms)
			}
		}
	}

	for i, s := range servers {
		o.say("%s on %v: %.3g ms", c.name, s, figures[i])
	}
	return figures, nil
}

// batchTime is the CPU time of a fitted request in milliseconds, beside which HTTP counts little.
const batchTime = 75

// fitBatch is a warm-up that sets c.batch. It takes several steps, as HTTP dominates the first.
func (c *computation) fitBatch(ctx context.Context, s *engineServer, least time.Duration,
	check func(answer string) error) (ms float64, err error) {
	const steps = 3
	c.batch = 1
	for range steps {
		if ms, err = c.measure(ctx, s, least/steps, check); err != nil {
			return 0, err
		}
		c.batch = int(math.Ceil(batchTime / ms))
	}
	return ms, nil
}

// cpuPeriod is the time between readings of a server's CPU time. A reading after each request would
// let the server fall asleep in between, which costs it more.
const cpuPeriod = 50 * time.Millisecond

// measure repeats c until the server has used more than the least CPU time. It returns the
// milliseconds of one repetition.
func (c computation) measure(ctx context.Context, s *engineServer, least time.Duration,
	check func(answer string) error) (float64, error) {
	if c.bundle > 0 {
		return s.measureStart(ctx, c.bundle, check)
	}

	before, err := s.cpu()
	if err != nil {
		return 0, err
	}
	callers := max(1, c.callers)
	if s.counts[c.name] == nil {
		s.counts[c.name] = make([]int64, callers)
	}
	var requests atomic.Int64
	var enough atomic.Bool
	err = parallel.Do(ctx, callers, callers, func(ctx context.Context, caller int) error {
		for read := time.Now(); !enough.Load(); requests.Add(1) {
			if err := c.request(ctx, s, caller, check); err != nil {
				return err
			}
			if caller == 0 && time.Since(read) > cpuPeriod {
				now, err := s.cpu()
				if err != nil {
					return err
				}
				read = time.Now()
				enough.Store(now-before > least)
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	after, err := s.cpu()
	return 1000 * (after - before).Seconds() / float64(requests.Load()) / float64(c.batch), err
}

func (c computation) request(ctx context.Context, s *engineServer, caller int,
	check func(answer string) error) error {
	// The path has the repetitions, or with several callers their numbers.
	w, key, method := s.workerd, c.name, strconv.Itoa(c.batch+caller)
	switch {
	case c.object != "":
		w, key, method = s.objects, "v1/objects/"+c.object, c.method
	case c.counts:
		key, method = strconv.Itoa(caller), "increment"
	}
	b, err := w.call(ctx, key, method, []byte(c.body))
	if err != nil {
		return err
	}

	answer := strings.TrimSuffix(string(b), "\n")
	if !c.counts {
		return check(answer)
	}
	count := &s.counts[c.name][caller]
	if *count++; answer != strconv.FormatInt(*count, 10) {
		return fmt.Errorf("a counter is %.100s after %d increments", answer, *count)
	}
	return nil
}
