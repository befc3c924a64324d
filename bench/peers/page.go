package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/bench"
)

// plotFile is the name of the plot, beside the page.
const plotFile = "peers.svg"

// writePage replaces the measured parts of a page, and its plot.
func writePage(path string, r *report) error {
	text, err := fillPage(path, r)
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(path, []byte(text), 0o644),
		os.WriteFile(filepath.Join(filepath.Dir(path), plotFile), []byte(plot(r.Rows)), 0o644))
}

// fillPage returns a page with a report's figures between its marks. All other text stays.
func fillPage(path string, r *report) (string, error) {
	parts := [][2]string{{"machine", r.machineText()}, {"peers", r.peersTable()},
		{"costs", costsTable(r.Own.Costs)}, {"growth", growthTable(r.Own.Growth)},
		{"events", eventsTable(r.Own.Events)}}
	return fillParts(path, "bench/README.md", parts...)
}

// fillParts takes pairs of a mark and its text. expected names the page that has those marks.
func fillParts(path, expected string, parts ...[2]string) (string, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("cannot read the page of --write: %w", err)
	}
	page := string(b)
	for _, part := range parts {
		begin, end := "<!-- "+part[0]+" -->", "<!-- end -->"
		before, rest, _ := strings.Cut(page, begin)
		_, after, ok := strings.Cut(rest, end)
		if !ok {
			return "", fmt.Errorf("cannot write %s: it lacks the marks %s and %s; "+
				"name %s", path, begin, end, expected)
		}
		page = before + begin + "\n\n" + part[1] + "\n" + end + after
	}
	return page, nil
}

func (r *report) machineText() string {
	m := r.Machine
	changes := ""
	if m.Modified {
		changes = " with changes"
	}
	text := fmt.Sprintf("Version %s%s, %s. Callers and all servers share %d CPUs "+
		"(%s). Writing and\nsyncing 4 KiB takes %v.\n", m.Version, changes, m.Go, m.CPUs,
		m.CPU, m.Fsync.Median)
	for _, s := range r.Systems {
		if s.Skipped != "" {
			text += fmt.Sprintf("%s was not measured.\n", s.Name)
		}
	}
	return text
}

func (r *report) peersTable() string {
	t := markdown("workload|system|ops/s|lowest to highest|p50|p99|CPU time|failed|ratio", 2)
	last := ""
	for _, w := range r.Rows {
		name, times := "", ratio(w.Ratio)
		if w.Workload != last {
			name, last = "`"+w.Workload+"`", w.Workload
		}
		if w.System == ringfenceSystem().name {
			times = ""
		}
		t += line(name, w.name(), number(w.OpsPerSecond), number(w.Lowest)+" to "+number(w.Highest),
			w.P50.String(), w.P99.String(), micros(w.CPUPerOp), fmt.Sprint(w.Errors), times)
	}
	return t
}

func (w *row) name() string { return strings.TrimSpace(w.System + " " + w.Way) }

func rate(r *bench.Result) float64 { return r.OpsPerSecond }
func cpu(r *bench.Result) float64  { return r.CPUPerOp }

// costsTable has each command's figures as ratios of the first one's in the same round.
func costsTable(all []measured) string {
	t := markdown("`ringfence bench`|what differs|ops/s|CPU time", 2)
	for _, m := range all[min(1, len(all)):] {
		of := func(figure func(*bench.Result) float64, scale float64) string {
			round := -1
			s := bench.Summary{Runs: m.Runs}.Of(func(r *bench.Result) float64 {
				round++
				return scale * figure(r) / figure(all[0].Runs[round])
			})
			return fmt.Sprintf("%.2f (%.2f to %.2f)", s.Median, s.Min, s.Max)
		}
		parts := float64(max(m.Parts, 1))
		t += line("`"+strings.Replace(m.Args, certificate, "DIR", 1)+"`", m.What, of(rate, parts),
			of(cpu, 1/parts))
	}
	return t
}

func growthTable(all []measured) string {
	t := markdown("`ringfence bench`|what|ops/s|p50|p99|CPU time", 2)
	for _, m := range all {
		r := m.Runs[0]
		t += line("`"+m.Args+"`", m.What, number(r.OpsPerSecond), r.P50.String(), r.P99.String(),
			micros(r.CPUPerOp))
	}
	return t
}

func eventsTable(all []measured) string {
	t := markdown("`ringfence bench`|what|figure", 2)
	for _, m := range all {
		command := "`" + m.Args + "`"
		names, units, spreads := bench.Summary{Runs: m.Runs}.Figures()
		for i, name := range names {
			t += line(command, name, strings.TrimSpace(number(spreads[i].Median)+" "+units[i]))
			command = ""
		}
	}
	return t
}

// markdown returns the head of a table, of which so many columns are text and the rest figures.
func markdown(heads string, text int) string {
	cells := strings.Split(heads, "|")
	return line(cells...) + strings.Repeat("|---", text) +
		strings.Repeat("|--:", len(cells)-text) + "|\n"
}

func line(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// number has three digits for a small value, and commas in a large one.
func number(v float64) string {
	if math.Abs(v) < 100 {
		return strconv.FormatFloat(v, 'g', 3, 64)
	}
	s := strconv.FormatFloat(v, 'f', 0, 64)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
