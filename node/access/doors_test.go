package access

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/transport"
)

// find returns what a pattern finds in the sources below some directories, tests apart.
func find(t *testing.T, pattern string, dirs ...string) (found [][]string) {
	t.Helper()
	re := regexp.MustCompile(pattern)
	for _, dir := range dirs {
		err := filepath.WalkDir(filepath.Join("../..", dir),
			func(p string, d os.DirEntry, err error) error {
				if err != nil || !strings.HasSuffix(p, ".go") || strings.HasSuffix(p, "_test.go") {
					return err
				}
				src, err := os.ReadFile(p)
				found = append(found, re.FindAllStringSubmatch(string(src), -1)...)
				return err
			})
		if err != nil {
			t.Fatal(err)
		}
	}
	return found
}

// TestEveryDoorHasARule looks in the sources for every kind of frame, named request and route over
// HTTP. One that has no row in the tables has no rule. Package cmd does the same for commands.
func TestEveryDoorHasARule(t *testing.T) {
	frames := find(t, `\bKind[A-Z]\w* +Kind = (\d+)`, "transport")
	for _, f := range frames {
		n, _ := strconv.Atoi(f[1]) // the pattern allows only digits
		if _, ok := Frames[transport.Kind(n)]; !ok {
			t.Errorf("%s has no row in Frames", f[0])
		}
	}
	requests := append(find(t, `\b[rR]equest[A-Z]?\w* *= "([a-z.]+)"`, "node"),
		find(t, `\t\{name: "([a-z.]+)", `, "node/admin")...)
	for _, r := range requests {
		if _, ok := Requests[r[1]]; !ok {
			t.Errorf("the request %q has no row in Requests", r[1])
		}
	}
	routes := find(t, `"(?:[A-Z]+ )?(/(?:[a-z0-9]+/?)+[a-z.]*)[^"]*"`, "node/admin",
		"transport/web")
	for _, r := range routes {
		if _, _, ok := Route(r[1]); !ok && r[1] != "/v1/" { // which is only compared with
			t.Errorf("the route %s has no row in Routes", r[0])
		}
	}
	if len(frames) < 14 || len(requests) < 25 || len(routes) < 6 {
		t.Errorf("found only %d frames, %d requests and %d routes", len(frames), len(requests),
			len(routes))
	}
}
