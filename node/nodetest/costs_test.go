// Instrumented builds allocate more, and the race detector shuffles the goroutines.
//go:build !race && !lockorder && !mutant

package nodetest

import (
	"flag"
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var updateCosts = flag.Bool("costs.update", false, "rewrite "+costsFile)

const (
	costsFile    = "testdata/costs.txt"
	costsCommand = "go test -tags slow ./node/nodetest -run '^TestCosts$' -costs.update"

	// A cost may differ from the table in either direction: a gain that the table lacks would hide
	// the next loss.
	costTolerance = 0.03
	costPrecision = 0.01 // of the table

	costRounds = 6
	// costRound must be a multiple of the periods of an idle node's heartbeats, checks and reports.
	// Otherwise some rounds have more of them than others.
	costRound = 3 * time.Second
)

// The columns of the table.
const (
	costEntries = iota
	costFrames
	costSyncs
	costSent
	costInterpreted
	costAllocations
	costAllocated
)

var costColumns = [...]string{"entries", "frames", "syncs", "bytes sent", "JS calls and jumps",
	"allocations", "allocated bytes"}

// noCost is a cell without a figure. The table has a dash there.
const noCost = -1

type cost [len(costColumns)]float64

type costRow struct {
	name string
	cost cost
}

// TestCosts compares the work of each kind of operation with a table. It counts, because a loss of
// a few per cent disappears in the noise of any timing. It must not be parallel: allocations are
// counted for the whole process.
//
// The counts are those of three nodes with 16 shards, one caller and the simulated network, in
// virtual time. An idle round is subtracted, and gossip and rare work such as compactions are left
// out. QuickJS hides its small allocations, so its function calls and jumps are counted instead.
//
// The rows HTTP and JavaScript write through the web port. A message includes the sending call and
// the receiver's write, and in "message of many" one call sends 20. A step is a tenth of a run. SQL
// updates one row in an open database, and "new object" is an activation with its first write.
//
// The test also fails if a count exceeds the last release's table, which is never rewritten, unless
// testdata/cost-rises.txt lists the rise with its reason.
func TestCosts(t *testing.T) {
	// Allocations depend on the toolchain, so the quick tests leave them out.
	columns := costColumns[:]
	if !slowtest.Enabled {
		columns = columns[:costAllocations]
	}

	// With one processor, goroutines take turns in nearly the same order on every machine, so the
	// same work shares a frame or a sync. A collection would disturb that, and empty the pools.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var rows []costRow
	synctest.Test(t, func(t *testing.T) { rows = measureCosts(t) })
	table := formatCosts(rows)
	t.Logf("measured:\n%s", table)
	if *updateCosts {
		if err := os.WriteFile(costsFile, []byte(table), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	wanted := readCosts(t, costsFile)
	if !slices.EqualFunc(rows, wanted, func(a, b costRow) bool { return a.name == b.name }) {
		t.Fatalf("%s has other rows; run %s", costsFile, costsCommand)
	}
	for r, row := range rows {
		for i, column := range columns {
			got, want := row.cost[i], wanted[r].cost[i]
			if math.Abs(got-want) > max(want*costTolerance, costPrecision) {
				t.Errorf("%s: %.2f %s, want %v (%+.1f %%)", row.name, got, column, want,
					100*(got-want)/want)
			}
		}
	}
	if t.Failed() {
		t.Logf("if the change is intended, run %s", costsCommand)
	}
	compareWithRelease(t, rows, columns)
}

func measureCosts(t *testing.T) []costRow {
	c := startMetered(t, costClasses()...)
	operations := c.prepareOperations()
	time.Sleep(costRound) // for the work that the preparation has left
	idle := c.measureRound(0, nil)
	rows := []costRow{{"idle second", idle}}
	for i := range idle {
		rows[0].cost[i] /= costRound.Seconds()
	}
	for _, op := range operations {
		each := c.measureRound(op.calls, op.call)
		for i := range each {
			each[i] = max(each[i]-idle[i], 0) / float64(op.calls*op.perCall)
		}
		if op.name == costFanRow {
			each[costEntries], each[costFrames], each[costSyncs] = noCost, noCost, noCost
		}
		rows = append(rows, costRow{op.name, each})
	}
	return rows
}

// measureRound returns the cost of a round that begins with some calls, and so includes the work
// that they leave for later. It takes the least of several rounds, because what is rare only adds:
// an activation, a buffer that grows, a new memtable.
func (c *meteredCluster) measureRound(calls int, call func()) (least cost) {
	runtime.GC()
	// Heartbeats are due at each tenth of a second, and a node at rest may send them 50 ms later.
	// If a round ended in between, they would count for either of two rounds.
	time.Sleep(time.Until(time.Now().Truncate(100 * time.Millisecond).Add(165 * time.Millisecond)))
	var samples [len(costColumns)][]float64
	for range costRounds {
		spent := c.measure(func() {
			end := time.Now().Add(costRound)
			for range calls {
				call()
				time.Sleep(costPause)
			}
			if time.Now().After(end) {
				c.t.Fatalf("%d calls take more than %v of virtual time", calls, costRound)
			}
			time.Sleep(time.Until(end))
		})
		for i, n := range spent {
			samples[i] = append(samples[i], n)
		}
	}
	for i, s := range samples {
		least[i] = slices.Min(s)
	}
	return least
}

func formatCosts(rows []costRow) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# What one operation costs three nodes and their caller. TestCosts "+
		"explains it.\n# Written with %s on %s/%s by\n#   %s\n#\n%-16s",
		runtime.Version(), runtime.GOOS, runtime.GOARCH, costsCommand, "# operation")
	for _, column := range costColumns {
		fmt.Fprintf(&b, " | %s", column)
	}
	for _, row := range rows {
		fmt.Fprintf(&b, "\n%-16s", row.name)
		for i, n := range row.cost {
			cell := fmt.Sprintf("%.2f", n)
			switch {
			case n == noCost:
				cell = "-"
			case n >= 100:
				cell = fmt.Sprintf("%.0f", n)
			}
			fmt.Fprintf(&b, " | %*s", len(costColumns[i]), cell)
		}
	}
	return b.String() + "\n"
}

// readCosts finds the columns by their headings. One that an older table lacks has noCost.
func readCosts(t *testing.T, file string) (rows []costRow) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	var headings []string // of the last comment
	for line := range strings.Lines(string(text)) {
		cells := strings.Split(line, "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		if strings.HasPrefix(line, "#") {
			headings = cells
			continue
		}
		if len(cells) != len(headings) {
			t.Fatalf("%s has other columns; run %s", file, costsCommand)
		}

		row := costRow{name: cells[0]}
		for i, column := range costColumns {
			if at := slices.Index(headings, column); at < 0 || cells[at] == "-" {
				row.cost[i] = noCost
			} else if row.cost[i], err = strconv.ParseFloat(cells[at], 64); err != nil {
				t.Fatalf("cannot read %s: %v", file, err)
			}
		}
		rows = append(rows, row)
	}
	return rows
}
