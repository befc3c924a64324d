package clustertest

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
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
	cmdtest.Run(t, "import", file, "--server", c.server()).Want(t, 1,
		fmt.Sprintf("line %d: ", objects+parts+1), "is not empty",
		fmt.Sprintf("%d objects stored", objects+1))
	var i ops.Inspection
	cmdtest.Run(t, "inspect", "Map/"+key, "--json", "--server", c.server()).Decode(t, &i)
	if i.Keys != parts {
		t.Errorf("%d keys of %d", i.Keys, parts)
	}
}

// TestJavaScriptValuesSurvive: the commands cannot read the extension type of
// actor/workers/js/internal/value, but must keep its bytes.
func TestJavaScriptValuesSurvive(t *testing.T) {
	const set = `{"$raw":"xwRKkgyhYQ=="}`
	object, server := "Map/import/"+rand.Text(), sharedCluster.get(t).server()
	storage := `[{"key":"a","value":{"z":1,"tags":` + set + `}},{"key":"b","value":` + set + `}]`
	importText(t, fmt.Sprintf(`{"object":%q,"storage":%s}`, object, storage)).Want(t, 0)
	for command, want := range map[string]string{"export": storage, "storage": set} {
		o := cmdtest.Run(t, command, object, "--server", server)
		if !strings.Contains(o.Stdout, want) {
			t.Errorf("%s: got %s%s, want %s", command, o.Stdout, o.Stderr, want)
		}
	}
}

// importText imports lines into the shared cluster.
func importText(t *testing.T, lines string) cmdtest.Outcome {
	t.Helper()
	file := filepath.Join(t.TempDir(), "export.jsonl")
	if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	return cmdtest.Run(t, "import", file, "--server", sharedCluster.get(t).server(),
		"--timeout", "2m")
}

// TestImportSetsAlarmLast imports objects in many parts. An overdue alarm must not fire on half of
// its object, and an import can be repeated.
func TestImportSetsAlarmLast(t *testing.T) {
	slowtest.Only(t)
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
	inspect := func(object string) (i ops.Inspection) {
		cmdtest.Run(t, "inspect", object, "--json", "--server", c.server()).Decode(t, &i)
		return i
	}
	overdue, later := c.unused("Diary"), c.unused("Diary")
	importText(t, export(overdue, 2020)+export(later, 2100)).Want(t, 0)
	cmdtest.Eventually(t, "the alarm adds its key",
		func() bool { return inspect(overdue).Keys == 101 })
	importText(t, export(later, 2100)).Want(t, 0)
	if i := inspect(later); i.Keys != 100 || i.Alarm == nil || i.Alarm.At.Year() != 2100 {
		t.Errorf("%+v", i)
	}
}

// importPipe imports text from standard input.
func importPipe(t *testing.T, text string, flags ...string) cmdtest.Outcome {
	t.Helper()
	began := time.Now()
	args := append([]string{"import", "-", "--server", sharedCluster.get(t).server()}, flags...)
	c := cmdtest.Command(t.Context(), args...)
	var stdout, stderr strings.Builder
	c.Stdin, c.Stdout, c.Stderr = strings.NewReader(text), &stdout, &stderr
	_ = c.Run() // the exit code says how it has ended
	return cmdtest.Outcome{Code: c.ProcessState.ExitCode(), Stdout: stdout.String(),
		Stderr: stderr.String(), Line: strings.Join(args, " "), Took: time.Since(began)}
}

// TestBackupFile follows a file of export --out: it is replaced only by a whole one, and nothing of
// a cut one is stored.
func TestBackupFile(t *testing.T) {
	slowtest.Only(t)
	c := sharedCluster.get(t)
	run := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append(args, "--server", c.server())...)
	}
	class, copied := "Old"+rand.Text(), "New"+rand.Text()
	line := func(key string, value int) string {
		return fmt.Sprintf(`{"object":"%s/%s","storage":[{"key":"k","value":%d}]}`+"\n",
			class, key, value)
	}
	importPipe(t, line("a", 1)+line("b", 2)).Want(t, 0, "export is complete")
	importText(t, "").Want(t, 1, "empty")

	dir := t.TempDir()
	backup := filepath.Join(dir, "backup.jsonl")
	run("export", class, "--out", backup).Want(t, 0, "2 objects")
	run("export", class, "--out", backup+".gz").Want(t, 0)
	whole, err := os.ReadFile(backup)
	if err != nil {
		t.Fatal(err)
	}
	importText(t, `{"object":"`+class+`/half","next":"z","storage":[{"key":"k","value":1}]}`).
		Want(t, 1, "not complete")
	o := run("export", class, "--out", backup)
	if now, _ := os.ReadFile(backup); o.Code != 1 || !strings.Contains(o.Stderr, class+"/half") ||
		!bytes.Equal(now, whole) {
		t.Errorf("an export that lacks an object: %+v\n%s", o, now)
	}
	if o := run("export", copied, "--out", backup); o.Code != 1 {
		t.Errorf("an empty export replaces the backup: %+v", o)
	}
	if o := run("doctor"); !strings.Contains(o.Stdout, class+"/half") {
		t.Errorf("doctor does not name the unfinished import: %+v", o)
	}
	run("import", backup+".incomplete").Want(t, 0, "lacks")
	if files, _ := os.ReadDir(dir); len(files) != 3 {
		t.Errorf("files: %v", files)
	}

	lines := slices.Collect(strings.Lines(strings.ReplaceAll(string(whole), class, copied)))
	importPipe(t, strings.Join(lines[:3], "")).Want(t, 1, "truncated after line 3",
		"0 objects stored")
	importText(t, strings.Join(lines, "")).Want(t, 1, "checksum", "0 objects stored")
	importText(t, strings.Join(lines[1:], "")).Want(t, 1, "first line", "0 objects stored")
	run("export", copied).Want(t, 0, "no object")

	importPipe(t, line("a", 7)+"{", "--replace").Want(t, 1, "line 2", "0 objects stored")
	importText(t, line("a", 1)).Want(t, 0) // so it is as it was
	importPipe(t, line("a", 7), "--replace").Want(t, 0)
	run("import", backup).Want(t, 1, class+"/a", "--skip-existing", "1 object stored")
	var n struct{ Objects, Skipped int }
	run("import", backup+".gz", "--skip-existing", "--json").Decode(t, &n)
	if n.Objects != 1 ||
		n.Skipped != 1 {
		t.Errorf("%+v", n)
	}
	run("import", backup, "--skip-existing", "--replace").Want(t, 2)
	run("delete", class, "--all", "--yes").Want(t, 0) // other tests export everything
}

func TestExitCodeOfChangeThatMayHaveRun(t *testing.T) {
	if code := shell.ExitCode(fmt.Errorf("line 3: %w",
		ops.ErrMayHaveRun)); code != shell.ExitUnknown {
		t.Errorf("got %d", code)
	}
}
