package main

import (
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/bench"
)

// op is the operation of a workload.
type op int

const (
	increment op = iota // add one to a durable counter and return its value
	read                // return the value of a durable counter
	echo                // return the payload without storing it
	say                 // send a text to all readers of a room
	steps               // start a run of stepsOfRun steps, and wait until it is done
	scan                // add up a column of a large table
	find                // read the rows of one customer in that table, by an index
)

// stepsOfRun is the number of steps in the flow of suite.NewRuns and in restate/service.mjs.
const stepsOfRun = 5

// workload is one row of the comparison.
type workload struct {
	name string
	what string
	op   op
	load bench.Load
}

// isSQL reports whether the counters are rows of SQL databases, one in each object.
func (w *workload) isSQL() bool { return strings.HasPrefix(w.name, "sql") }

// isJS reports whether Ringfence runs the Worker that workerd runs.
func (w *workload) isJS() bool {
	return strings.HasPrefix(w.name, "js") || w.isSQL()
}

// isCold reports whether each object is called once, after a restart of the servers.
func (w *workload) isCold() bool { return w.name == "sql-many-cold" }

// isParallel reports whether several objects work at once, so that more processes can help.
func (w *workload) isParallel() bool {
	return w.load.Callers > 1 && w.load.Objects > 1 && w.op != say && w.op != find
}

func (w *workload) isWrite() bool { return w.op == increment || w.op == steps }

// minuteWorkload runs long enough for compactions to count. It has one round of its own.
const minuteWorkload = "spread-minute"

// loadOn returns the load that drives a system.
func (w *workload) loadOn(s *system) bench.Load {
	l := w.load
	l.Warmup *= time.Duration(1 + s.extraWarmups)
	if w.isCold() {
		l.Fresh = true
		l.Limit = l.Objects
		l.Warmup = 0
		l.Window = time.Minute // the limit ends it
	}
	return l
}

const payload = 64 // bytes of an echo

// workloads returns all workloads, in the order of the table. Duration and warm-up come from the
// command line.
func workloads() []*workload {
	many := func(l bench.Load) bench.Load { l.Callers, l.Objects = 256, 1000; return l }
	return []*workload{
		{"hot", "durable increments of one object", increment,
			bench.Load{Callers: 256, Objects: 1}},
		{"spread", "durable increments of 1,000 objects", increment, many(bench.Load{})},
		{
			"http",
			"durable increments of 1,000 objects over HTTP, 64 connections",
			increment,
			bench.Load{Callers: 64, Objects: 1000},
		},
		{"js", "durable increments of 1,000 objects, with the same JavaScript", increment,
			bench.Load{Callers: 64, Objects: 1000}},
		{"js-lone", "the same JavaScript, one object", increment,
			bench.Load{Callers: 1, Objects: 1}},
		{"lone", "durable increments of one object, one caller", increment,
			bench.Load{Callers: 1, Objects: 1}},
		{
			"lone-spread",
			"durable increments of 1,000 objects, one caller",
			increment,
			bench.Load{Callers: 1, Objects: 1000},
		},
		{"fresh", "durable increment of a new object with each call", increment,
			many(bench.Load{Fresh: true})},
		{"read", "reads of 1,000 stored counters", read, many(bench.Load{Reads: 1})},
		{"echo", "64 bytes there and back, 1,000 objects, nothing stored", echo,
			many(bench.Load{Payload: payload})},
		{"sql", "durable UPDATE of a row in 1,000 databases, with the same JavaScript", increment,
			many(bench.Load{})},
		{"sql-read", "SELECT of such a row", read, many(bench.Load{Reads: 1})},
		{"room", "20 messages a second to a room of 1,000 readers, until the last has it", say,
			bench.Load{Callers: 32, Objects: 1000, Rate: 20}},
		{"js-room", "the same through a Worker, with the same JavaScript", say,
			bench.Load{Callers: 32, Objects: 1000, Rate: 20}},
		{"steps", "runs of five durable steps, each from its start until it is done", steps,
			many(bench.Load{Fresh: true})},
		// These come last, so that their data slows no other workload.
		{"sql-scan", "sum of a column in a database of 100 MB, with the same JavaScript", scan,
			bench.Load{Callers: 1, Objects: 2500, Reads: 1}},
		{"sql-index", "100 of its 250,000 rows by an index", find,
			bench.Load{Callers: 16, Objects: 2500, Reads: 1}},
		{"sql-many", "SELECT of a row in 5,000 databases, with the same JavaScript", read,
			bench.Load{Callers: 64, Objects: 5000, Reads: 1}},
		{"sql-many-cold", "the first such SELECT in each database after a restart", read,
			bench.Load{Callers: 64, Objects: 5000, Reads: 1}},
		{minuteWorkload, "spread for a minute, so that compactions count", increment,
			many(bench.Load{})},
	}
}

// keys are the names of a drive's objects, made before the drive.
type keys struct {
	prefix string
	names  []string
}

func newKeys(prefix string, l bench.Load) *keys {
	k := &keys{prefix: prefix}
	if !l.Fresh {
		k.names = make([]string, l.Objects)
		for i := range k.names {
			k.names[i] = prefix + strconv.Itoa(i)
		}
	}
	return k
}

func (k *keys) name(i int) string {
	if k.names == nil {
		return k.prefix + strconv.Itoa(i)
	}
	return k.names[i]
}
