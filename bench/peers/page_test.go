package main

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/bench"
)

// The command fills the real page, and leaves its other text alone.
func TestWritePage(t *testing.T) {
	old, err := os.ReadFile("../README.md")
	path := filepath.Join(t.TempDir(), "README.md")
	if err != nil || os.WriteFile(path, old, 0o644) != nil {
		t.Fatal(err)
	}
	runs := func(rates ...float64) (all []*bench.Result) {
		for _, r := range rates {
			all = append(all, &bench.Result{OpsPerSecond: r, CPUPerOp: 10,
				Figures: []bench.Figure{{Name: "outage", Value: r, Unit: "ms"}}})
		}
		return all
	}
	r := &report{
		Rows: []row{{Workload: "hot", System: "ringfence", OpsPerSecond: 1234567},
			{Workload: "hot", System: "nats", Way: "a<b", OpsPerSecond: 5, Ratio: 2}},
		Own: own{
			Costs: []measured{{Runs: runs(10, 100, 20)}, {Args: "x", Runs: runs(5, 60, 8)},
				{Args: "y", Runs: runs(1, 10, 2), Parts: 5}},
			Growth: []measured{{Args: "g", Runs: runs(7)}},
			Events: []measured{{Args: "e", Runs: runs(1, 2.5, 9)}}},
	}
	for range 2 {
		if err := writePage(path, r); err != nil {
			t.Fatal(err)
		}
	}
	page, _ := os.ReadFile(path)
	for _, want := range []string{"| `hot` | ringfence | 1,234,567 |", "| 0.50 (0.40 to 0.60) |",
		"| `g` |  | 7 |", "| `e` | outage | 2.5 ms |", "\n## Workloads\n",
		"| `y` |  | 0.50 (0.50 to 0.50) | 0.20 (0.20 to 0.20) |"} {
		if n := strings.Count(string(page), want); n != 1 {
			t.Errorf("the page has %q %d times", want, n)
		}
	}
	var svg struct {
		Bars []struct{} `xml:"rect"`
	}
	b, _ := os.ReadFile(filepath.Join(filepath.Dir(path), plotFile))
	if err := xml.Unmarshal(b, &svg); err != nil || len(svg.Bars) != 1+2 {
		t.Errorf("the plot: %v\n%s", err, b)
	}
	_, err = fillParts("README.md", benchPage, r.ownBlocks()...)
	if err == nil || !strings.Contains(err.Error(), "marks") {
		t.Errorf("another page: %v", err)
	}
}

func TestSavedReportRewritesOnlyItsBlocks(t *testing.T) {
	kill := func(ms float64) *bench.Result {
		return &bench.Result{Figures: []bench.Figure{{Name: "outage p50", Value: ms, Unit: "ms"}}}
	}
	saved, err := json.Marshal(report{Build: build{Version: "9", Go: "go1", Cgo: true},
		Own: own{Failover: failover{[]*bench.Result{kill(900), kill(500), kill(550)},
			[]*bench.Result{kill(500)}}}})
	const other = "<!-- peers -->\nolder\n<!-- end -->\n"
	t.Chdir(t.TempDir())
	if err := errors.Join(err, os.WriteFile("saved", saved, 0o644),
		os.WriteFile("page", []byte(other+"<!-- failover --><!-- end -->"), 0o644),
		compare(t.Context(), []string{"--from", "saved", "--write", "page"})); err != nil {
		t.Fatal(err)
	}

	page, _ := os.ReadFile("page")
	for _, want := range []string{other, "Version 9, go1, with cgo, unlike a release.",
		"| outage p50 | 550 ms (500 to 900) | 500 ms (500 to 500) | 1.10 |"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("%q is not in\n%s", want, page)
		}
	}
	if _, err := os.Stat(plotFile); err == nil {
		t.Error("the plot was written without its figures")
	}
}
