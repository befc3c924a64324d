package tree

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const resultsFile = "bench/results.txt"

// results is resultsFile. Its methods end the test if they cannot find a figure.
type results struct {
	t      *testing.T
	blocks map[string]resultBlock
}

type resultBlock struct {
	notes    string
	headings []string
	rows     []resultRow
}

// resultRow maps the headings of a table to the cells of one row.
type resultRow map[string]string

func readResults(t *testing.T) results {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(t), resultsFile))
	if err != nil {
		t.Fatal(err)
	}

	r := results{t, map[string]resultBlock{}}
	for _, part := range strings.Split(string(text), "\n\n[")[1:] {
		name, rest, _ := strings.Cut(part, "]\n")
		notes, table, _ := strings.Cut(rest, "\n\n")
		r.blocks[name] = parseResultBlock(t, notes, table)
	}
	return r
}

func parseResultBlock(t *testing.T, notes, table string) resultBlock {
	t.Helper()
	separator := regexp.MustCompile(` *\| *`)
	lines := strings.Split(strings.TrimSpace(table), "\n")
	b := resultBlock{notes: notes, headings: separator.Split(lines[0], -1)}
	for _, line := range lines[1:] {
		cells := separator.Split(line, -1)
		if len(cells) != len(b.headings) {
			t.Fatalf("%s: %q does not fit the heading %q", resultsFile, line, lines[0])
		}

		row := resultRow{}
		for i, heading := range b.headings {
			row[heading] = cells[i]
		}
		b.rows = append(b.rows, row)
	}
	return b
}

// quoter returns a function that checks that a page contains a phrase, ignoring line breaks.
func (r results) quoter(page string) func(format string, figures ...any) {
	pages, _ := readPages(r.t)
	text := strings.Join(strings.Fields(pages[page]), " ")
	return func(format string, figures ...any) {
		r.t.Helper()
		if want := fmt.Sprintf(format, figures...); !strings.Contains(text, want) {
			r.t.Errorf("%s must say %q, as %s does", page, want, resultsFile)
		}
	}
}

// note returns the first word of a block's note.
func (r results) note(block, name string) string {
	r.t.Helper()
	pattern := regexp.MustCompile(`(?m)^` + name + `: ([^\s,]+)`)
	m := pattern.FindStringSubmatch(r.blocks[block].notes)
	if m == nil {
		r.t.Fatalf("%s: [%s] names no %s", resultsFile, block, name)
	}
	return m[1]
}

// quoteOrigins checks that a page names the version and the CPUs of each block that it quotes.
func (r results) quoteOrigins(quote func(string, ...any), blocks ...string) {
	r.t.Helper()
	for _, block := range blocks {
		quote("version %s", r.note(block, "version"))
		quote(" %s CPUs", r.note(block, "machine"))
	}
}

// cell returns a cell from the only row whose first two cells include all the keys.
func (r results) cell(block, column string, keys ...string) string {
	r.t.Helper()
	b := r.blocks[block]
	var found []string
	for _, row := range b.rows {
		cells := []string{row[b.headings[0]], row[b.headings[1]]}
		isAbsent := func(key string) bool { return !slices.Contains(cells, key) }
		if cell, ok := row[column]; ok && !slices.ContainsFunc(keys, isAbsent) {
			found = append(found, cell)
		}
	}

	if len(found) != 1 {
		r.t.Fatalf("%s: [%s] has %d cells under %q for %q, want one", resultsFile, block,
			len(found), column, keys)
	}
	return found[0]
}

// figure returns the first number in a cell, without its unit or range.
func (r results) figure(block, column string, keys ...string) string {
	r.t.Helper()
	figure, _, _ := strings.Cut(r.cell(block, column, keys...), " ")
	return figure
}

func (r results) number(figure string) float64 {
	r.t.Helper()
	n, err := strconv.ParseFloat(strings.ReplaceAll(figure, ",", ""), 64)
	if err != nil {
		r.t.Fatalf("%s: %v", resultsFile, err)
	}
	return n
}

// median returns the median of a ratio, even if the cell calls the difference none.
func median(ratio string) string { return regexp.MustCompile(`[\d.]+`).FindString(ratio) }

// fastestPeer returns the row with the lowest ratio in a workload, among the other systems whose
// names begin with prefix.
func (r results) fastestPeer(block, workload, prefix string) (fastest resultRow) {
	r.t.Helper()
	for _, row := range r.blocks[block].rows {
		system := row["system"]
		isOurs := strings.HasPrefix(system, "ringfence") || system == "last-release"
		if row["workload"] != workload || isOurs || !strings.HasPrefix(system, prefix) ||
			row["ratio"] == "-" {
			continue
		}
		ratio := r.number(median(row["ratio"]))
		if fastest == nil || ratio < r.number(median(fastest["ratio"])) {
			fastest = row
		}
	}

	if fastest == nil {
		r.t.Fatalf("%s has no ratio to %q in %s", resultsFile, prefix, workload)
	}
	return fastest
}

func TestEachResultNamesItsOrigin(t *testing.T) {
	r := readResults(t)
	for block := range r.blocks {
		for _, name := range []string{"command", "version", "machine"} {
			r.note(block, name)
		}
	}
}

// comparison returns the cells that compare a system of ours with its fastest peer. A ratio within
// the spread of the rounds is no lead. An older block has no ranges of ratios, so its rates decide.
func (r results) comparison(block, workload, system string) string {
	r.t.Helper()
	ours := func(column string) string { return r.cell(block, column, workload, system) }
	peer := r.fastestPeer(block, workload, "")

	ratio := median(peer["ratio"])
	overlap := r.number(ours("lowest")) <= r.number(peer["highest"]) &&
		r.number(peer["lowest"]) <= r.number(ours("highest"))
	if strings.HasPrefix(peer["ratio"], "none") || ratio == peer["ratio"] && overlap {
		ratio = "about equal (" + ratio + ")"
	}
	return fmt.Sprintf("| %s | %s | %s |", ours("ops/s"), peer["system"], ratio)
}

func TestBenchmarkPageQuotesThePeers(t *testing.T) {
	r := readResults(t)
	quote := r.quoter("bench/README.md")
	for _, workload := range []string{"hot", "spread", "lone", "fresh", "read", "echo", "steps",
		"js-lone", "sql-scan", "sql-index"} {
		quote("%s", r.comparison("peers", workload, "ringfence"))
	}
	for _, workload := range []string{"js", "sql", "sql-read", "sql-many"} {
		quote("%s", r.comparison("workers", workload, "ringfence"))
		quote("%s", r.comparison("one-node", workload, "ringfence-1-node"))
	}
	quote("%s", r.comparison("one-node", "js-lone", "ringfence-1-node"))
	quote("sustains %s writes", r.cell("minute", "ops/s", "ringfence"))
}

func TestBenchmarkPageQuotesTheWorkloads(t *testing.T) {
	r := readResults(t)
	quote := r.quoter("bench/README.md")
	r.quoteOrigins(quote, "peers", "workers", "one-node", "minute", "failover", "costs", "growth",
		"events")

	kills := func(what string) string { return r.figure("failover", "figure", what) }
	quote("a median of %s ms, and 99 %% of them within %s ms", kills("outage p50"),
		kills("outage p99"))
	quote("over %s kills", kills("kills"))

	for change, args := range map[string]string{
		"one node without replication":          "single",
		"256 shards instead of 24":              "spread --shards 256",
		"1,024 shards":                          "spread --shards 1024",
		"tracing every call":                    "spread --traces 1",
		"a message, including the sending call": "messages",
		"a flow step":                           "steps",
		"TLS":                                   "spread --tls DIR",
		"tracing 1 % of calls":                  "spread --traces 0.01",
		"ten stalled tails":                     "spread --stalled-tails 10",
	} {
		cost := r.figure("costs", "ops/s", args)
		if cost == "none" {
			cost = "no measurable cost"
		}
		quote("| %s | %s |", change, cost)
	}

	twin := func(flags string) string { return r.cell("growth", "ops/s", "twin --duration "+flags) }
	quote("%s calls per second on a thousand objects", twin("5s"))
	quote("%s on a hundred thousand, and %s on a million", twin("5s --objects 100000"),
		twin("10s --objects 1000000"))

	event := func(keys ...string) string { return r.cell("events", "figure", keys...) }
	if failed := event("rolling --short", "failed calls"); failed != "0" {
		t.Errorf("%s calls failed in a rolling restart; the page says that none did", failed)
	}
	quote("the slowest waited %s", event("longest wait of a call"))
	quote("occupies %s of resident memory", event("resident memory of an activation"))
	quote("an idle WebSocket %s", event("resident memory of a socket"))
	quote("object still completes %s", event("one object at 10x: goodput"))
	quote("the bottleneck completes %s", event("CPUs at 10x: goodput"))
	quote("a p99 latency of %s", event("calm: p99"))
	quote("alarms raise it to %s", event("waiting alarms: p99"))
	quote("CPUs, to %s", event("large writes: p99"))
}

func TestBenchmarkPageQuotesTheOperations(t *testing.T) {
	r := readResults(t)
	quote := r.quoter("bench/README.md")
	quote("disk has %s in throughput", r.cell("backups", "noise", "spread"))
	quote("takes %s s, and rewinding one object %s", r.figure("restores", "1 GB", "restore"),
		r.cell("restores", "1 GB", "rewind of one object (same peak)"))
	quote("first call %s after", r.cell("takeovers", "time", "takeover with 2 GB"))
	quote("exporting takes %s s and importing %s s", r.figure("exports", "100,000", "export"),
		r.figure("exports", "100,000", "import"))
	quote("grew from %s", strings.Replace(
		r.cell("exports", "100,000", "largest node: load only; during export"), ";", " to", 1))
	quote("databases takes %s", r.cell("mirror-first-run", "time", "1 GB in 1,000 databases"))
	quote("lags by at most %s", r.cell("mirror-following", "highest lag", "of 100,000"))
	quote("a million takes %s", r.cell("mirror-one-row", "CPU time", "in the table of a million"))
	quote("uses %s of one CPU", r.cell("scrubs", "share of one CPU"))

	quote("peaking at %s", r.cell("small-nodes", "peak of each node, without cached files"))
	quote("occupies %s of a node's disk, which shrinks to %s MiB",
		r.cell("space", "disk", "writing 200 MB (191 MiB)"),
		r.figure("space", "disk", "two minutes idle"))
	quote("adds %s of resident",
		r.cell("javascript-objects", "per object", "resident, with garbage"))

	const event, memory = "500,000 keys, in Go", "resident memory after the load"
	quote("takes %s, and the node grows by %s", r.cell("large-events", "time", event),
		r.cell("large-events", "memory grows by", event))
	quote("migration takes %s", r.cell("large-sql", "figure", "time"))
	quote("waits at most %s",
		r.cell("large-sql", "figure", "longest wait of another writer in the shard"))
	quote("grows from %s to %s", r.cell("idle-workers", "alone", memory),
		r.cell("idle-workers", "beside 256", memory))

	quote("%s times the rate of nginx", r.figure("assets", "ratio", "gzip"))
	quote("at most %s times the CPU time of a direct one, or %s times",
		r.cell("streams", "highest ratio", "ReadableStream"),
		r.cell("streams", "highest ratio", "ReadableStream, single chunks paced by a timer"))
	quote("about %s per step", r.cell("replays", "time"))
	quote("visitors wait about %s", r.cell("moves", "the commands take", "10,000"))
}

func TestSpeedPageQuotesTheResults(t *testing.T) {
	r := readResults(t)
	quote := r.quoter("cmd/workers/speed.md")
	r.quoteOrigins(quote, "compute", "parts", "operations", "stores", "workflows")

	for _, part := range []string{"an empty method", "stub.fetch"} {
		on := func(engine string) string { return r.cell("parts", engine, part) }
		quote("| %s | %s | %s |", on("QuickJS"), on("V8"), on("workerd"))
	}

	for _, name := range []string{"insert/1000", "select/10000", "rpcBytes/1000000"} {
		of := func(column string) string { return r.cell("operations", column, name) }
		quote("| %s | | %s |", of("CPU time in µs"), of("the peer's"))
	}

	for _, work := range []struct{ quoted, measured string }{
		{"100 KB of JSON", "parse and write 100 KB of JSON"},
		{"with React", "React: renderToString of 200 rows"},
		{"at cost 10", "bcryptjs: one hash at cost 10"},
		{"SQL statements", "request: Hono, two reads and a write with SQL, 32 at a time"},
		{"starting an isolate", "a new isolate, with its deployment and first request"},
	} {
		on := func(engine string) string { return r.cell("compute", engine, work.measured) }
		quote("%s | %s | %s | %s |", work.quoted, on("QuickJS"), on("V8"), on("workerd"))
	}

	loaders := func(row string) string { return r.cell("loaders", "CPU time in µs", row) }
	quote("call take %s ms", r.note("loaders", "latency"))
	quote("occupies %s MiB", r.note("loaders", "child"))
	quote("costs %s µs of CPU time", loaders("load/1"))
	quote("calls cost %s µs, against %s", loaders("loadedCall/100"), loaders("serviceCall/100"))

	store := func(keys ...string) string { return r.cell("stores", "Ringfence", keys...) }
	quote("serves %s reads or %s writes", store("KV get"), store("KV put", "16"))
	quote("serves %s primary-key reads or %s updates", store("D1 SELECT by primary key"),
		store("D1 UPDATE of one row", "16"))
	quote("only %s updates", store("D1 UPDATE of one row", "1"))

	runs := func(system string) string { return r.cell("workflows", "per second", system, "16") }
	quote("completes %s five-step", runs("Ringfence on QuickJS"))
	quote("and %s on V8", runs("Ringfence on V8"))
	quote("in Go reaches %s.", runs("Ringfence, a flow in Go"))
}
