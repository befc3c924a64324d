package tree

import (
	"bytes"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The compiler builds a generic type again in each package that can reach it: see store/handles.go.
func TestGenericTypesStayInThePackagesThatUseThem(t *testing.T) {
	slowtest.Only(t)
	list := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", "./cmd")
	list.Dir = root(t)
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}

	var withPebble, withHost []string
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		dir, ours := strings.CutPrefix(path, module+"/")
		if !ours {
			continue
		}
		archive, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		if bytes.Contains(archive, []byte("pebble/v2/internal/manifest.(*node[")) {
			withPebble = append(withPebble, dir)
		}
		if strings.HasPrefix(dir, "cmd") && bytes.Contains(archive, []byte("actor/host.(*mirror[")) {
			withHost = append(withHost, dir)
		}
	}
	slices.Sort(withPebble)
	slices.Sort(withHost)

	want := []string{"cmd/internal/backupcmd/mirror", "store", "store/backup"}
	if !slices.Equal(withPebble, want) {
		t.Errorf("%v compile Pebble's generic types, want %v", withPebble, want)
	}
	runNodes := []string{"cmd/internal/nodecmd", "cmd/internal/setupcmd",
		"cmd/internal/workers/preview"}
	if !slices.Equal(withHost, runNodes) {
		t.Errorf("the commands %v compile the host's generic types, want %v", withHost, runNodes)
	}
}
