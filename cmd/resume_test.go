package cmd

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/slowtest"
)

func TestResumeRefusesUnclearScope(t *testing.T) {
	for _, args := range [][]string{{""}, {"Cart/"}, {"/ann"}, {"Cart", "Order"}} {
		var out strings.Builder
		a := &app{name: "ringfence", out: &out, err: &out}
		if code := a.run(t.Context(), append([]string{"resume"}, args...)); code != exitUsage {
			t.Errorf("%q: exit code %d, %s", args, code, &out)
		}
	}
}

func TestResumeEndsHoldsOfImportAndSurvivors(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	saved := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	backdate := func(root string) {
		if err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, _ error) error {
			return os.Chtimes(path, saved, saved)
		}); err != nil {
			t.Fatal(err)
		}
	}
	want := func(o outcome, code int, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if o.code != code || !strings.Contains(o.stdout+o.stderr, text) {
				t.Errorf("want code %d and %q, got %+v", code, text, o)
			}
		}
	}
	n := startNodes(t, 1, "--shards", "4")[0]
	server, file := "--server="+n.listen, filepath.Join(t.TempDir(), "export")
	if err := os.WriteFile(file, []byte(`{"object":"Map/a","storage":[{"key":"k","value":1}],`+
		`"expiry":"2020-01-03T00:00:00Z"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	backdate(file)
	want(runProgram(t, "import", file, "--hold", server), 0, "from 2020-01-01", "resume --shift")
	want(runProgram(t, "status", server), 0, "Map/a is held")
	want(runProgram(t, "inspect", "Map/a", server), 0, "as of 2020-01-01")
	want(runProgram(t, "resume", "Map/b", server), 0, "nothing of Map/b is held")
	want(runProgram(t, "resume", "--dry-run", server), 0, "deletes 1 object")
	want(runProgram(t, "resume", server), 2, "--yes")

	n.kill(t)
	backdate(n.args[2])
	args := slices.Clone(n.args)
	args[2] = filepath.Join(t.TempDir(), "new")
	want(runProgram(t, "restore", "--data", args[2], "--survivors", n.args[2], "--hold"),
		0, "counts from 2020-01-01", "resume --shift")
	if !startNode(t, args).wait(time.After(time.Minute), nil, "serving at") {
		t.Fatal("the node does not serve")
	}
	want(runProgram(t, "resume", "--dry-run", "--yes", server), 0, "nothing was resumed")
	want(runProgram(t, "resume", "map", "--yes", server), 1, "check its spelling")
	want(runProgram(t, "resume", "Maps/a", "--yes", server), 1, "check its spelling")
	want(runProgram(t, "resume", "Counter/anne", "--yes", server), 0, "has nothing stored")
	if o := runProgram(t, "resume", "Map/a", "--dry-run", server); o.stderr != "" {
		t.Errorf("an object with data: %+v", o)
	}
	want(runProgram(t, "resume", "Counter", "--dry-run", server), 0, "nothing was resumed")
	// An export of held data keeps its lost time.
	want(runProgram(t, "export", "Map/a", "--out", file, server), 0, "held as of 2020-01-01")
	want(runProgram(t, "import", file, "--hold", "--replace", server), 0, "resume --shift")
	want(runProgram(t, "doctor", server), 1, "the cluster is on hold:", "resume --shift")
	want(runProgram(t, "resume", "--shift", "--yes", server), 0, "shifted the expiry of 1 object")
	want(runProgram(t, "resume", "--shift", "--yes", server), 0, "nothing is held")
	var got ops.InspectedWork
	runProgram(t, "inspect", "Map/a", "--json", server).result(t, &got)
	if left := time.Until(got.Expiry).Round(time.Hour); got.Held || left != 48*time.Hour {
		t.Errorf("%v are left: %+v", left, got)
	}
}
