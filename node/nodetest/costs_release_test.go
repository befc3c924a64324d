//go:build !race && !lockorder && !mutant

package nodetest

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	// releaseCostsFile is never rewritten. Against costsFile alone, many small rises would add up
	// unnoticed, because each update of that table moves the baseline.
	releaseCostsFile = "testdata/costs-0.7.0.txt"
	costRisesFile    = "testdata/cost-rises.txt"
)

// costCell names one figure of the table.
type costCell struct{ row, column string }

// compareWithRelease fails the test if a cost has risen since the last release without a reason.
func compareWithRelease(t *testing.T, rows []costRow, columns []string) {
	text, err := os.ReadFile(costRisesFile)
	if err != nil {
		t.Fatal(err)
	}
	release := readCosts(t, releaseCostsFile)
	intended, err := parseRises(string(text), release)
	if err != nil {
		t.Fatalf("cannot read %s: %v", costRisesFile, err)
	}
	for _, rise := range findRises(rows, release, intended, columns) {
		t.Errorf("%s; if that is intended, list it in %s", rise, costRisesFile)
	}
}

// findRises describes each cost that exceeds the release's, or its intended rise.
func findRises(rows, release []costRow, intended map[costCell]float64,
	columns []string) (rises []string) {
	for _, was := range release {
		r := slices.IndexFunc(rows, func(row costRow) bool { return row.name == was.name })
		if r < 0 {
			rises = append(rises, was.name+": the release has this row, but it was not measured")
			continue
		}
		for i, column := range columns {
			got, limit := rows[r].cost[i], max(was.cost[i], intended[costCell{was.name, column}])
			if was.cost[i] != noCost && got-limit > max(limit*costTolerance, costPrecision) {
				rises = append(rises, fmt.Sprintf("%s: %.2f %s, and %v in the last release",
					was.name, got, column, was.cost[i]))
			}
		}
	}
	return rises
}

func parseRises(text string, release []costRow) (map[costCell]float64, error) {
	intended := map[costCell]float64{}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		cells := strings.SplitN(line, "|", 4)
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		if len(cells) < 4 || cells[3] == "" {
			return nil, fmt.Errorf("%q lacks its reason", line)
		}
		n, err := strconv.ParseFloat(cells[2], 64)
		if err != nil || !slices.Contains(costColumns[:], cells[1]) ||
			!slices.ContainsFunc(release, func(row costRow) bool { return row.name == cells[0] }) {
			return nil, fmt.Errorf("%q does not begin with an operation, a column and a cost", line)
		}
		intended[costCell{cells[0], cells[1]}] = n
	}
	return intended, nil
}

func TestRiseSinceTheReleaseNeedsAReason(t *testing.T) {
	release := []costRow{{"write", cost{costSent: 100}}}
	const listed = "write | bytes sent | 110 | entries have a checksum"
	for _, c := range []struct {
		sent  float64
		rises string
		pass  bool
	}{
		{50, "", true}, {102, "", true}, {104, "", false}, {112, listed, true},
		{114, listed, false}, {110, "write | bytes sent | 110 |", false},
		{110, "write | frames | 110 | another column", false},
		{100, "wrote | bytes sent | 110 | a typo", false},
	} {
		intended, err := parseRises(c.rises, release)
		rows := []costRow{{"new operation", cost{1}}, {"write", cost{costSent: c.sent}}}
		rises := findRises(rows, release, intended, costColumns[:])
		if pass := err == nil && len(rises) == 0; pass != c.pass {
			t.Errorf("%v bytes with %q: got %q, %v", c.sent, c.rises, rises, err)
		}
	}
}
