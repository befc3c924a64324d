package admin

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

var codeSpan = regexp.MustCompile("`([^`]+)`")

// readManual returns a page, and the tables in its marked part: for each name in a first cell, the
// second cell.
func readManual(t *testing.T, file, marker string) (page string, rows map[string]string) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(b), "<!-- test: "+marker+" -->")
	part, _, found := strings.Cut(rest, "<!-- end -->")
	if !found {
		t.Fatalf("%s has no part with the marker %q", file, marker)
	}
	rows = map[string]string{}
	for _, row := range regexp.MustCompile(`(?m)^\|(.*?)\|(.*?)\|`).FindAllStringSubmatch(part, -1) {
		for _, name := range codeSpan.FindAllStringSubmatch(row[1], -1) {
			if _, twice := rows[name[1]]; twice {
				t.Errorf("%s has %s twice", file, name[1])
			}
			rows[name[1]] = strings.TrimSpace(row[2])
		}
	}
	return string(b), rows
}

func compareNames(t *testing.T, documented map[string]string, actual []string) {
	t.Helper()
	for name := range documented {
		if !slices.Contains(actual, name) {
			t.Errorf("the manual has %s, and the code does not", name)
		}
	}
	for _, name := range actual {
		if _, ok := documented[name]; !ok {
			t.Errorf("the manual lacks %s", name)
		}
	}
}

func TestManualHasEveryOperation(t *testing.T) {
	a := &Admin{cfg: Config{Times: NewTimes()}}
	a.operations = a.allOperations()
	_, documented := readManual(t, "../../cmd/docs/admin-api.md", "operations")
	ofPort := []string{"login", "logout"}
	compareNames(t, documented, slices.AppendSeq(ofPort, maps.Keys(a.port(nil).Operations)))
}

// TestManualHasEveryMetric checks the names of all metrics, and the types of those that a plain,
// healthy node leaves out. TestManualOfOneNode in cmd checks the types that such a node serves.
func TestManualHasEveryMetric(t *testing.T) {
	a := &Admin{cfg: Config{Times: NewTimes(), Web: NewWebMetrics()}}
	descs := make(chan *prometheus.Desc)
	go func() {
		defer close(descs)
		a.metrics().Describe(descs)
		gatewayCollector{}.Describe(descs)
	}()
	var declared []string
	for d := range descs {
		if name := extractName(d); strings.HasPrefix(name, "ringfence_") {
			declared = append(declared, name)
		}
	}
	page, types := readManual(t, "../../cmd/docs/monitoring.md", "metrics")
	compareNames(t, types, declared)
	for _, m := range regexp.MustCompile("`(ringfence_\\w+)`").FindAllStringSubmatch(page, -1) {
		if _, ok := types[m[1]]; !ok {
			t.Errorf("the manual mentions %s, which its tables lack", m[1])
		}
	}
	for name, kind := range types {
		if strings.HasSuffix(name, "_total") != (kind == "counter") {
			t.Errorf("the manual calls %s a %s", name, kind)
		}
	}
	checkTypes(t, types, gatewayFigures)
	checkTypes(t, types, backupFigures)
	checkTypes(t, types, workersFigures)
}

func checkTypes[T any](t *testing.T, documented map[string]string, figures []figure[T]) {
	t.Helper()
	for _, f := range figures {
		name, kind := extractName(f.desc), strings.ToLower(f.kind.ToDTO().String())
		if documented[name] != kind {
			t.Errorf("%s is a %s, but the manual says %q", name, kind, documented[name])
		}
	}
}

// extractName returns the name of a metric, which a Desc reveals only in its text.
func extractName(d *prometheus.Desc) string { return strings.Split(d.String(), `"`)[1] }
