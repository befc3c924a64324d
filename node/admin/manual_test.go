package admin

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/admin/internal/objects"
)

var codeSpan = regexp.MustCompile("`([^`]+)`")

// readManual returns the tables in a page's marked part: for each name in a first cell, the second
// cell.
func readManual(t *testing.T, file, marker string) map[string]string {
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
	rows := map[string]string{}
	for _, row := range regexp.MustCompile(`(?m)^\|(.*?)\|(.*?)\|`).FindAllStringSubmatch(part, -1) {
		for _, name := range codeSpan.FindAllStringSubmatch(row[1], -1) {
			if _, twice := rows[name[1]]; twice {
				t.Errorf("%s has %s twice", file, name[1])
			}
			rows[name[1]] = strings.TrimSpace(row[2])
		}
	}
	return rows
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
	a := &Admin{cfg: Config{Times: NewTimes()}, objects: objects.New(objects.Config{})}
	documented := readManual(t, "../../cmd/docs/admin-api.md", "operations")
	ofPort := []string{"login", "logout"}
	compareNames(t, documented, slices.AppendSeq(ofPort, maps.Keys(a.port(nil).Operations)))
}

// TestMetricTypes checks the types of the metrics that a plain, healthy node leaves out.
// TestManualOfOneNode in cmd checks the types that such a node serves.
func TestMetricTypes(t *testing.T) {
	all, err := Metrics()
	if err != nil {
		t.Fatal(err)
	}
	types := map[string]string{}
	for _, m := range all {
		types[m.Name] = m.Type
	}

	checkTypes(t, types, gatewayFigures)
	checkTypes(t, types, backupFigures)
	checkTypes(t, types, workersFigures)
	checkTypes(t, types, workersMemoryFigures)
	checkTypes(t, types, workersEmailFigures)
	checkTypes(t, types, workersTriggerFigures)
}

func checkTypes[T any](t *testing.T, described map[string]string, figures []figure[T]) {
	t.Helper()
	for _, f := range figures {
		m, err := parseDescriptor(f.desc)
		if err != nil {
			t.Fatal(err)
		}
		if kind := strings.ToLower(f.kind.ToDTO().String()); described[m.Name] != kind {
			t.Errorf("%s is a %s, but the reference says %q", m.Name, kind, described[m.Name])
		}
	}
}
