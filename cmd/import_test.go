package cmd

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node"
)

// TestImportOrder: many lines are stored at a time, but those of one object in their order.
func TestImportOrder(t *testing.T) {
	c := sharedCluster.get(t)
	const objects, parts = 200, 20
	key := "import/" + rand.Text() // the cluster is shared
	var lines strings.Builder
	for i := range objects {
		fmt.Fprintf(&lines, `{"object":"Map/%s/%d","storage":[{"key":"n","value":1}]}`+"\n",
			key, i)
	}
	for i := range parts {
		fmt.Fprintf(&lines, `{"object":"Map/%s","part":%t,"storage":[{"key":"k%02d","value":1}]}`+
			"\n",
			key, i > 0, i)
	}
	// the second copy is refused, not the first
	fmt.Fprintf(&lines, `{"object":"Map/%s","storage":[]}`, key)
	file := filepath.Join(t.TempDir(), "export.jsonl")
	if err := os.WriteFile(file, []byte(lines.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	runProgram(t, "import", file, "--server", c.server()).want(t, 1,
		fmt.Sprintf("line %d: ", objects+parts+1), "is not empty",
		fmt.Sprintf("%d objects stored", objects+1))
	var i node.Inspection
	runProgram(t, "inspect", "Map/"+key, "--json", "--server", c.server()).result(t, &i)
	if i.Keys != parts {
		t.Errorf("%d keys of %d", i.Keys, parts)
	}
}

// importText imports lines into the shared cluster.
func importText(t *testing.T, lines string) outcome {
	t.Helper()
	file := filepath.Join(t.TempDir(), "export.jsonl")
	if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	return runProgram(t, "import", file, "--server", sharedCluster.get(t).server(),
		"--timeout", "2m")
}

// TestImportSetsAlarmLast imports objects in many parts. An overdue alarm must not fire on half of
// its object, and an import can be repeated.
func TestImportSetsAlarmLast(t *testing.T) {
	c := sharedCluster.get(t)
	export := func(object string, year int) string {
		const storage = `"storage":[{"key":"k%03d","value":1}]`
		text := fmt.Sprintf(`{"object":%q,"alarm":{"at":"%d-01-01T00:00:00Z"},`+storage,
			object, year, 0)
		for i := 1; i < 100; i++ {
			text += fmt.Sprintf(`,"next":"k%03d"}`+"\n"+`{"object":%q,"part":true,`+storage,
				i, object, i)
		}
		return text + "}\n"
	}
	inspect := func(object string) (i node.Inspection) {
		runProgram(t, "inspect", object, "--json", "--server", c.server()).result(t, &i)
		return i
	}
	overdue, later := c.unused("Diary"), c.unused("Diary")
	importText(t, export(overdue, 2020)+export(later, 2100)).want(t, 0)
	eventually(t, "the alarm adds its key", func() bool { return inspect(overdue).Keys == 101 })
	importText(t, export(later, 2100)).want(t, 0)
	if i := inspect(later); i.Keys != 100 || i.Alarm == nil || i.Alarm.At.Year() != 2100 {
		t.Errorf("%+v", i)
	}
}
