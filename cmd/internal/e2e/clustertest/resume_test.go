package clustertest

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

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
	want := func(o cmdtest.Outcome, code int, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if o.Code != code || !strings.Contains(o.Stdout+o.Stderr, text) {
				t.Errorf("want code %d and %q, got %+v", code, text, o)
			}
		}
	}
	n := cmdtest.StartNodes(t, 1, "--shards", "4")[0]
	server, file := "--server="+n.Listen, filepath.Join(t.TempDir(), "export")
	if err := os.WriteFile(file, []byte(`{"object":"Map/a","storage":[{"key":"k","value":1}],`+
		`"expiry":"2020-01-03T00:00:00Z"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	backdate(file)
	want(cmdtest.Run(t, "import", file, "--hold", server), 0, "from 2020-01-01", "resume --shift")
	want(cmdtest.Run(t, "status", server), 0, "Map/a is held")
	want(cmdtest.Run(t, "inspect", "Map/a", server), 0, "as of 2020-01-01")
	want(cmdtest.Run(t, "resume", "Map/b", server), 0, "nothing of Map/b is held")
	want(cmdtest.Run(t, "resume", "--dry-run", server), 0, "deletes 1 object")
	want(cmdtest.Run(t, "resume", server), 2, "--yes")

	n.Kill(t)
	backdate(n.Args[2])
	args := slices.Clone(n.Args)
	args[2] = filepath.Join(t.TempDir(), "new")
	want(cmdtest.Run(t, "restore", "--data", args[2], "--survivors", n.Args[2], "--hold"),
		0, "counts from 2020-01-01", "resume --shift")
	if !startNode(t, args).Wait(time.After(time.Minute), nil, "serving at") {
		t.Fatal("the node does not serve")
	}
	want(cmdtest.Run(t, "resume", "--dry-run", "--yes", server), 0, "nothing was resumed")
	want(cmdtest.Run(t, "resume", "map", "--yes", server), 1, "check its spelling")
	want(cmdtest.Run(t, "resume", "Maps/a", "--yes", server), 1, "check its spelling")
	want(cmdtest.Run(t, "resume", "Counter/anne", "--yes", server), 0, "has nothing stored")
	if o := cmdtest.Run(t, "resume", "Map/a", "--dry-run", server); o.Stderr != "" {
		t.Errorf("an object with data: %+v", o)
	}
	want(cmdtest.Run(t, "resume", "Counter", "--dry-run", server), 0, "nothing was resumed")
	// An export of held data keeps its lost time.
	want(cmdtest.Run(t, "export", "Map/a", "--out", file, server), 0, "held as of 2020-01-01")
	want(cmdtest.Run(t, "import", file, "--hold", "--replace", server), 0, "resume --shift")
	want(cmdtest.Run(t, "doctor", server), 1, "the cluster is on hold:", "resume --shift")
	want(cmdtest.Run(t, "resume", "--shift", "--yes", server), 0, "shifted the expiry of 1 object")
	want(cmdtest.Run(t, "resume", "--shift", "--yes", server), 0, "nothing is held")
	var got ops.InspectedWork
	cmdtest.Run(t, "inspect", "Map/a", "--json", server).Decode(t, &got)
	if left := time.Until(got.Expiry).Round(time.Hour); got.Held || left != 48*time.Hour {
		t.Errorf("%v are left: %+v", left, got)
	}
}
