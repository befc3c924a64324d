package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/bench"
)

// plotFile is the name of the plot, beside the page.
const plotFile = "peers.svg"

// blockNames are the marks of the page's generated parts.
var blockNames = []string{"peers", "minute", "failover", "costs", "growth", "events"}

// benchPage has those marks.
const benchPage = "bench/README.md"

// machineMark begins the lines that say what a block was measured on. The tests of the manual's
// wording skip them.
const machineMark = "\n<!-- machine -->\n\n"

// writePage replaces the blocks of a page for which a report has figures. All other text stays.
func writePage(path string, r *report) error {
	text, err := fillParts(path, benchPage, slices.Concat(r.peerBlocks(), r.ownBlocks())...)
	if err != nil {
		return err
	}
	if rows := r.rowsOf("peers"); len(rows) > 0 {
		err = os.WriteFile(filepath.Join(filepath.Dir(path), plotFile), []byte(plot(rows)), 0o644)
	}
	return errors.Join(err, os.WriteFile(path, []byte(text), 0o644))
}

// blockOf returns the block that has the rows of a workload.
func blockOf(workload string) string {
	if workload == minuteWorkload {
		return "minute"
	}
	return "peers"
}

func (r *report) rowsOf(block string) []row {
	return slices.DeleteFunc(slices.Clone(r.Rows),
		func(w row) bool { return blockOf(w.Workload) != block })
}

// peerBlocks returns the marks and texts of the comparisons that were measured. Each block says
// what it was measured on, because the others may be older.
func (r *report) peerBlocks() (blocks [][2]string) {
	for _, name := range []string{"peers", "minute"} {
		if rows := r.rowsOf(name); len(rows) > 0 {
			blocks = append(blocks, [2]string{name, lossesText(rows) + peersTable(rows) +
				machineMark + r.buildsText(true) + r.machineText() + r.methodText(rows[0])})
		}
	}
	return blocks
}

// ownBlocks returns the marks and texts of the measurements that have no peer.
func (r *report) ownBlocks() (blocks [][2]string) {
	add := func(name string, runs int, table string) {
		if runs > 0 {
			blocks = append(blocks, [2]string{name,
				table + machineMark + r.buildsText(name == "failover") + r.machineText()})
		}
	}
	add("failover", len(r.Own.Failover.Current), r.Own.Failover.table())
	add("costs", len(r.Own.Costs), costsTable(r.Own.Costs))
	add("growth", len(r.Own.Growth), growthTable(r.Own.Growth))
	add("events", len(r.Own.Events), eventsTable(r.Own.Events))
	return blocks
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

func (r *report) buildsText(withRelease bool) string {
	text := fmt.Sprintf("Version %v.\n", r.Build)
	if withRelease && r.Release.Version != "" {
		text += fmt.Sprintf("The last release reports %v.\n", r.Release)
	}
	return text
}

func (r *report) machineText() string {
	m := r.Machine
	return fmt.Sprintf("Callers and all servers share %d CPUs (%s).\n"+
		"Writing and syncing 4 KiB takes %v.\n", m.CPUs, m.CPU, m.Fsync.Median)
}

// methodText describes the rounds of the block that begins with a row.
func (r *report) methodText(first row) (text string) {
	var sizes []int
	for _, x := range slices.Concat(r.Results, r.Trials) {
		if text == "" && x.Workload == first.Workload && x.System == first.System {
			text = fmt.Sprintf("Rounds: %d, of %v after a warm-up of %v.\n", first.Runs,
				time.Duration(x.Duration).Round(time.Millisecond), time.Duration(x.Warmup))
		}
		if x.System == workerdSystem().name && x.Workload == "js" {
			sizes = append(sizes, x.Nodes)
		}
	}

	if len(sizes) > 0 && first.Workload != minuteWorkload {
		slices.Sort(sizes)
		list := strings.Fields(strings.Trim(fmt.Sprint(slices.Compact(sizes)), "[]"))
		text += "Processes tried for workerd: " + strings.Join(list, ", ") + ".\n"
	}
	for _, s := range r.Systems {
		if s.Skipped != "" {
			text += fmt.Sprintf("%s was not measured, or not in all rounds.\n", s.Name)
		}
	}
	return text
}

// lossesText lists the workloads in which another system is faster.
func lossesText(rows []row) string {
	var list string
	for _, s := range systems() {
		var lost []string
		for _, w := range rows {
			figure := "rate"
			if w.FixedRate {
				figure = "p50"
			}
			if w.System == s.name && slices.Contains(w.losses(), figure) {
				lost = append(lost, "`"+w.Workload+"`")
			}
		}
		if len(lost) > 0 && s.name != fewShardsSystem().name {
			list += fmt.Sprintf("* %s in %s\n", s.name, strings.Join(slices.Compact(lost), ", "))
		}
	}

	if list == "" {
		return ""
	}
	return "**Ringfence is slower** than:\n\n" + list + "\n"
}

func peersTable(rows []row) string {
	t := markdown("workload|system|ops/s|lowest to highest|p50|p99|CPU time|failed|ratio|"+
		"CPU ratio|synced copies|Ringfence loses in", 2)
	for i, w := range rows {
		name := ""
		if i == 0 || w.Workload != rows[i-1].Workload {
			name = "`" + w.Workload + "`"
		}
		rateRatio, cpuRatio := ratio(w.Ratio), ratio(w.CPURatio)
		if w.System == ringfenceSystem().name {
			rateRatio, cpuRatio = "", ""
		}
		losses := strings.Join(w.losses(), ", ")
		if losses != "" {
			losses = "**" + losses + "**"
		}

		t += line(name, w.name(), number(w.OpsPerSecond), number(w.Lowest)+" to "+number(w.Highest),
			w.P50.String(), w.P99.String(), micros(w.CPUPerOp), fmt.Sprint(w.Errors), rateRatio,
			cpuRatio, w.syncedText(), losses)
	}
	return t
}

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
