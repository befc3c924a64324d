package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/cmd/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
)

//go:embed workerd/compute.js
var computeJS []byte

//go:embed workerd/compute.capnp
var computeConfig string

var computePackages = []string{"bcryptjs@3.0.2", "hono@5.0.5", "react@19.2.1", "react-dom@19.2.1",
	"yjs@13.6.27", "zod@4.1.13"}

// computation is a function of compute.js.
type computation struct {
	name, what string
	batch      int // repetitions in one request, so that HTTP does not count
	body       string
}

var computations = []computation{
	{"hono", "a request through Hono and Zod, ten items, including HTTP", 1,
		"[" + strings.Repeat(`{"name":"tea","count":2},`, 9) + `{"name":"cup","count":1}]`},
	{"json", "parse and write 100 KB of JSON", 30, ""},
	{"update", "Yjs: make one update, and apply it", 1000, ""},
	{"load", "Yjs: load a document with 10,000 entries", 2, ""},
	{"react", "React: `renderToString` of 200 rows", 30, ""},
	{"bcrypt", "bcryptjs: one hash at cost 10", 1, ""},
	{"pbkdf2", "`crypto.subtle`: PBKDF2 with SHA-256, 100,000 rounds", 2, ""},
}

// computed has the median CPU time of one computation, in milliseconds.
type computed struct {
	Work      string  `json:"work"`
	Ringfence float64 `json:"ringfence_ms"`
	Workerd   float64 `json:"workerd_ms"`
}

func computeTable(rows []computed, m bench.Machine) string {
	t := markdown("CPU time in ms|Ringfence|workerd|ratio", 1)
	for _, r := range rows {
		t += line(r.Work, number(r.Ringfence), number(r.Workerd), number(r.Ringfence/r.Workerd))
	}
	return t + fmt.Sprintf("\nRingfence %s and workerd %s on %d CPUs (%s), with\n%s.\n", m.Version,
		workerdVersion, m.CPUs, m.CPU, strings.Join(computePackages, ", "))
}

// measureComputing runs the same bundle in workerd and in one node.
func measureComputing(ctx context.Context, o *options, e env) (rows []computed, _ error) {
	e.shards = 2 // an idle node uses CPU time for each shard
	starting, cancel := context.WithTimeout(ctx, startTime+2*installTime)
	defer cancel()
	u, err := bundleComputations(starting, e)
	if err != nil {
		return nil, err
	}
	theirs, err := serveInWorkerd(starting, e, computeConfig, u.Code)
	if err != nil {
		return nil, err
	}
	defer theirs.close()
	r, err := startRingfenceNodes(starting, e, 1)
	if err != nil {
		return nil, err
	}
	defer r.close()
	if _, err := deploy.Deploy(starting, r.cl, u, deploy.Options{By: "peers"}); err != nil {
		return nil, err
	}
	r.worker = newWorkerd(r.web[0])
	r.worker.processes = r.processes
	for _, c := range computations {
		row, err := c.compare(ctx, o, r.worker, theirs)
		if err != nil {
			return nil, fmt.Errorf("cannot measure %s: %w", c.name, err)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func bundleComputations(ctx context.Context, e env) (*deploy.Upload, error) {
	id := fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Append(nil, computePackages)))
	dir, _, err := fromNPM(ctx, e, "libraries", id, ".package-lock.json", computePackages...)
	if err != nil {
		return nil, err
	}
	const config = `{"name": "compute", "main": "compute.js", "compatibility_date": "2026-01-01",
		"limits": {"cpu_ms": 300000}, "define": {"process.env.NODE_ENV": "\"production\""}}`
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "compute.js"), computeJS, 0o644),
		os.WriteFile(filepath.Join(dir, "wrangler.json"), []byte(config), 0o644)); err != nil {
		return nil, err
	}
	p, err := wrangler.Read(wrangler.Options{Dir: dir})
	if err != nil {
		return nil, err
	}
	return p.Bundle()
}

// compare measures both systems, and checks that their results are equal.
func (c computation) compare(ctx context.Context, o *options, ours, theirs *workerd) (computed,
	error) {
	var results [2]string
	times, err := measureInTurn(o, func(system int, least time.Duration) (ms float64, err error) {
		ms, results[system], err = c.measure(ctx, []*workerd{ours, theirs}[system], least)
		if err == nil && system == 1 && results[0] != results[1] {
			err = fmt.Errorf("the result is %q, but %q in workerd", results[0], results[1])
		}
		return ms, err
	})
	if err != nil {
		return computed{}, err
	}
	o.say("%s: both return %.60s", c.name, results[0])
	return computed{c.what, times[0], times[1]}, nil
}

// measure repeats c until the server has used more than the least CPU time. It returns the
// milliseconds of one repetition.
func (c computation) measure(ctx context.Context, w *workerd, least time.Duration) (ms float64,
	result string, _ error) {
	before, err := w.cpu()
	if err != nil {
		return 0, "", err
	}
	for n := c.batch; ; n += c.batch {
		b, err := w.call(ctx, c.name, strconv.Itoa(c.batch), []byte(c.body))
		if err != nil {
			return 0, "", err
		}
		now, err := w.cpu()
		if used := now - before; err != nil || used > least {
			return 1000 * used.Seconds() / float64(n), string(b), err
		}
	}
}
