package main

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/bench"
)

// wantOnce ignores the spaces that align a table.
func wantOnce(t *testing.T, text string, parts ...string) {
	t.Helper()
	text = regexp.MustCompile(` +`).ReplaceAllString(text, " ")
	for _, part := range parts {
		if n := strings.Count(text, part); n != 1 {
			t.Errorf("%q occurs %d times in\n%s", part, n, text)
		}
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// copyResults returns the path of a copy of resultsFile.
func copyResults(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "results.txt")
	if err := os.WriteFile(path, []byte(readFile(t, "../results.txt")), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func runsAt(rates ...float64) (runs []*bench.Result) {
	for _, r := range rates {
		runs = append(runs, &bench.Result{OpsPerSecond: r, CPUPerOp: 10,
			Figures: []bench.Figure{{Name: "outage", Value: r, Unit: "ms"}}})
	}
	return runs
}

func TestReportReplacesItsBlocksAndThePlot(t *testing.T) {
	path := copyResults(t)
	_, otherBlocks, _ := strings.Cut(readFile(t, path), "\n[compute]\n")
	r := &report{
		Blocks: []string{"peers"},
		Rows: []row{{Workload: "hot", System: "ringfence", OpsPerSecond: 1234567},
			{Workload: "hot", System: "nats", Way: "a<b", OpsPerSecond: 5, Ratio: ratios{2, 2, 2}}},
		Own: own{
			Costs: []measured{{Runs: runsAt(10, 100, 20)}, {Args: "x", Runs: runsAt(5, 60, 8)},
				{Args: "y", Runs: runsAt(1, 10, 2), Parts: 5}},
			Growth: []measured{{Args: "g", Runs: runsAt(7)}},
			Events: []measured{{Args: "e", Runs: runsAt(1, 2.5, 9)}}},
	}
	for range 2 {
		if err := writeReport(path, r); err != nil {
			t.Fatal(err)
		}
	}

	text := readFile(t, path)
	peers, _, _ := strings.Cut(text, "\n[release]\n") // that block has the same workloads
	wantOnce(t, peers, "\nhot | ringfence | 1,234,567 |", "\nhot | ringfence |",
		"\nworkload hot: durable")
	wantOnce(t, text, "| 0.50 (0.40 to 0.60) |", "\ng | | 7 |",
		"\ne | outage | 2.5 ms\n\n[compute]\n", "\ny | | 0.50 | 0.20\n")
	if !strings.HasSuffix(text, otherBlocks) {
		t.Error("blocks that were not measured have changed")
	}

	var svg struct {
		Bars []struct{} `xml:"rect"`
	}
	picture := readFile(t, filepath.Join(filepath.Dir(path), plotFile))
	if err := xml.Unmarshal([]byte(picture), &svg); err != nil || len(svg.Bars) != 1+2 {
		t.Errorf("the plot: %v\n%s", err, picture)
	}
}

func TestWrongFileIsRefusedBeforeMeasuring(t *testing.T) {
	for _, flag := range []string{"--short", "--stores"} {
		err := compare(t.Context(), []string{flag, "--binary", "absent", "--write", "../README.md"})
		if err == nil || !strings.Contains(err.Error(), "name "+resultsFile) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}

func TestNoiseIsNoMeasurableCost(t *testing.T) {
	g := costsTable([]measured{{Runs: runsAt(10, 10)},
		{Args: "unclear", Runs: runsAt(9, 11)},
		{Args: "impossible gain", Runs: runsAt(11, 12), AddsWork: true},
		{Args: "gain", Runs: runsAt(11, 12)},
		{Args: "cost", Runs: runsAt(8, 9), AddsWork: true}})

	for _, cells := range g[1:] {
		isNoise := cells[0] == "unclear" || cells[0] == "impossible gain"
		if got := cells[2]; strings.HasPrefix(got, "none") != isNoise {
			t.Errorf("%s: %q", cells[0], got)
		}
	}
}

func TestEachPairWritesItsBlockWithItsOwnDurations(t *testing.T) {
	path := copyResults(t)
	o := mustParse(t, "--compute --stores --workflows --warmup 9s --write "+path)
	blocks := map[string]block{
		"compute":   computeBlock([]computed{{Work: "sum", Ringfence: 8, V8: 2}}),
		"stores":    storesBlock([]storeRate{{"get", 16, 3000, 1000}}),
		"workflows": workflowsBlock([]runRate{{"ours", 1, 50, 2}}),
	}

	for _, p := range o.pairs() {
		p.measure = func(_ context.Context, o *options, _ env) (any, block, error) {
			if o.duration != p.duration || o.warmup != 9*time.Second {
				t.Errorf("%s runs for %v after %v", p.name, o.duration, o.warmup)
			}
			return nil, blocks[p.name], nil
		}
		if err := p.run(t.Context(), *o, env{}, &report{Build: build{Version: "9"}}); err != nil {
			t.Fatal(err)
		}
	}

	wantOnce(t, readFile(t, path), "\nsum | 8 | 2 | - | 0.25 | -\n\n[stores]\n",
		"\nget | 16 | 3,000 | 1,000 | 3\n", "\nours | 1 | 50 | 2\n",
		" --workflows --write ../results.txt\nversion: 9,", "of 700ms after a warm-up of 9s")
}

func TestPartsAreDividedWithinARound(t *testing.T) {
	b := partsBlock([]part{{What: "call",
		Current: map[string][]float64{onQuickJS: {0.2, 0.6}, onV8: {0.9, 1.1}},
		Release: map[string][]float64{onQuickJS: {0.5, 1}, onV8: {1, 1}}}})

	wantOnce(t, b.String(),
		"\ncall | 400 | 1,000 | - | 0.50 (0.40 to 0.60) | none (1.00, 0.90 to 1.10) | -\n")
}

func TestSavedReportRewritesOnlyItsBlocks(t *testing.T) {
	kill := func(ms float64) *bench.Result {
		return &bench.Result{Figures: []bench.Figure{{Name: "outage p50", Value: ms, Unit: "ms"}}}
	}
	saved, err := json.Marshal(report{Build: build{Version: "9", Go: "go1", Cgo: true},
		Own: own{Failover: failover{[]*bench.Result{kill(900), kill(500), kill(550)},
			[]*bench.Result{kill(500)}}}})
	const other = "\n[peers]\nolder\n"
	t.Chdir(t.TempDir())
	if err := errors.Join(err, os.WriteFile("saved", saved, 0o644),
		os.WriteFile("results", []byte(other+"\n[failover]\n"), 0o644),
		compare(t.Context(), []string{"--from", "saved", "--write", "results"})); err != nil {
		t.Fatal(err)
	}

	wantOnce(t, readFile(t, "results"), other, "version: 9, go1, with cgo, unlike a release\n",
		"| outage p50 | 550 ms (500 to 900) | 500 ms (500 to 500) | none (1.10)\n")
	if _, err := os.Stat(plotFile); err == nil {
		t.Error("the plot was written without its figures")
	}
}

// Scripts read each ratio as a number.
func TestSavedRatiosAreNumbersAndRegainTheirRange(t *testing.T) {
	path := copyResults(t)
	r := &report{Build: build{Version: "9"}, Blocks: []string{"peers"}, workloads: workloads(),
		Results: []*bench.Result{
			result(1, "ringfence", "hot", "", 20, 1, true), result(1, "nats", "hot", "", 10, 1, true),
			result(2, "ringfence", "hot", "", 40, 1, true), result(2, "nats", "hot", "", 10, 1, true)}}
	saved, err := json.Marshal(r.finish())
	if err != nil || !strings.Contains(string(saved), `"ringfence_ratio":3,`) {
		t.Fatalf("got %s, %v", saved, err)
	}

	file := filepath.Join(t.TempDir(), "saved")
	if err := errors.Join(os.WriteFile(file, saved, 0o644), writeSaved(path, file)); err != nil {
		t.Fatal(err)
	}
	wantOnce(t, readFile(t, path), "| 3.00 (2.00 to 4.00) |")
}
