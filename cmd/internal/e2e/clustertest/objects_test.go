package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
)

// TestObjectsFromOutside: hostile names and values stay text, no command wakes an object, and a
// backup brings back what was there.
func TestObjectsFromOutside(t *testing.T) {
	c := sharedCluster.get(t)
	run := func(args ...string) cmdtest.Outcome {
		t.Helper()
		return cmdtest.Run(t, append(args, "--server", c.server())...)
	}
	const hostile = "see/\x1b[31m\nred\u202e"
	for _, key := range []string{"see/b", hostile, "see/a"} {
		run("call", "Map/"+key, "Put", `{"key":"k\n\u001b","value":{"n":1.5,"s":"<&>"}}`).Want(t, 0)
	}
	run("call", "Counter/see", "Increment", "1", "--idempotency-key", "once").Want(t, 0)

	var list ops.Objects
	run("objects", "Map", "--prefix", "see/", "--limit", "2", "--json").Decode(t, &list)
	if len(list.Objects) != 2 || list.Objects[0].Key != hostile || list.Cursor == "" {
		t.Fatalf("%+v", list)
	}
	if o := run("objects", "Map", "--prefix", "see/", "--cursor",
		list.Cursor); o.Stdout != "Map/see/b\n" {
		t.Errorf("after the cursor: %q", o.Stdout)
	}
	if o := run("objects", "Map", "--prefix",
		"see/"); o.Stdout != "Map/see/\\u001b[31m\\nred\\u202e\nMap/see/a\nMap/see/b\n" {
		t.Errorf("%q", o.Stdout)
	}

	long := regexp.MustCompile(`^OBJECT +BYTES +ALARM +LAST ERROR\n` +
		`Map/see/\\u001b\S+ +\d\d +- +-\nMap/see/a +\d\d +- +.*\nMap/see/b +\d\d +- +-\n$`)
	if o := run("objects", "Map", "--prefix", "see/", "--long"); !long.MatchString(o.Stdout) {
		t.Errorf("--long: %+v", o)
	}

	backup := filepath.Join(t.TempDir(), "backup.jsonl")
	o := run("export", "Map")
	o.Want(t, 0)
	one := run("export", "Counter/see")
	one.Want(t, 0)
	if err := os.WriteFile(backup, []byte(one.Stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	run("import", backup).Want(t, 0) // as if the answer to the first attempt was lost
	run("call", "Counter/see", "Increment", "1").Want(t, 0)
	run("import", backup).Want(t, 1, "is not empty", "0 objects stored")
	run("delete", "Counter/see").Want(t, 2, "--yes")
	run("delete", "Counter", "--all", "--yes").Want(t, 1, "class Counter is served by")
	run("delete", "Counter/see", "--yes").Want(t, 0)

	gone := filepath.Join(t.TempDir(), "gone.jsonl")
	if err := os.WriteFile(gone, []byte(strings.ReplaceAll(one.Stdout, "Counter/see", "Gone/a")+
		strings.ReplaceAll(one.Stdout, "Counter/see", "Gone/b")), 0o600); err != nil {
		t.Fatal(err)
	}
	run("import", gone).Want(t, 0)
	var count struct{ Deleted int }
	run("delete", "Gone", "--all", "--yes", "--json").Decode(t, &count)
	if count.Deleted != 2 {
		t.Errorf("--all deleted %d objects, want 2", count.Deleted)
	}
	run("export", "Gone").Want(t, 0, "no object of class Gone")

	var i ops.Inspection
	run("inspect", "Counter/see", "--json").Decode(t, &i)
	if i.Active || i.Keys != 0 || i.Idempotent != 0 || i.Owner == nil || len(i.Copies) != 3 {
		t.Errorf("after delete: %+v", i)
	}
	run("call", "Counter/see", "Nothing").Want(t, 1, "Nothing")
	run("inspect", "Counter/see", "--json").Decode(t, &i)
	if i.LastError == nil || i.LastError.Method != "Nothing" || i.Active {
		t.Errorf("after a call that failed: %+v", i)
	}
	run("import", backup).Want(t, 0)
	run("inspect", "Counter/see", "--json").Decode(t, &i)
	if i.Active || i.Keys != 1 || i.Idempotent != 1 {
		t.Errorf("after import: %+v", i)
	}
	if o := run("call", "Counter/see", "Increment", "1", "--idempotency-key",
		"once"); strings.TrimSpace(o.Stdout) != "1" {
		t.Errorf("the call took effect twice: %s%s", o.Stdout, o.Stderr)
	}

	var all ops.Storage
	run("storage", "Map/"+hostile, "--json").Decode(t, &all)
	if got := fmt.Sprint(len(all.Storage)); got == "0" || all.Object != "Map/"+hostile {
		t.Errorf("%+v", all)
	}
	if o := run("storage", "Map/"+hostile); strings.ContainsAny(o.Stdout, "\x1b\u202e") ||
		strings.Count(o.Stdout, "\n") != len(all.Storage) {
		t.Errorf("%q", o.Stdout)
	}
	for _, line := range []string{
		`{"object":"Map/bad","storage":[{"key":"a"}]}`,
		`{"object":"Map/bad","storage":[{"key":"a","valu":1}]}`,
		`{"object":"Map/bad","storage":[],"new_field":1}`,
		`{"object":"Map/bad","storage":[{"key":"","value":1}]}`,
		`[]`,
	} {
		if err := os.WriteFile(backup, []byte(line), 0o600); err != nil {
			t.Fatal(err)
		}
		run("import", backup).Want(t, 1, "line 1", "0 objects stored")
	}
	if o := run("export", "Mapp"); o.Code != 0 || o.Stdout != "" ||
		!strings.Contains(o.Stderr, "no object of class Mapp") {
		t.Errorf("an export without objects: %+v", o)
	}
	if o := run("objects", "Mapp"); o.Code != 0 || !strings.Contains(o.Stderr, "no node serves") {
		t.Errorf("a class that nobody has: %+v", o)
	}
	run("objects", "Map", "--limit", "0").Want(t, 2, "--limit 0")
	run("objects", "9").Want(t, 2, "class")
	run("objects", "Map", "--cursor", "x").Want(t, 1, "invalid cursor")
	run("export", "Counter/nothing-here").Want(t, 1, "nothing stored")
}

func TestFindCommand(t *testing.T) {
	c := sharedCluster.get(t)
	run := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append(args, "--server", c.server())...)
	}
	run("find", "Map", "all", "--json").Want(t, 0)
	run("find", "Mapp", "all").Want(t, 1, "no node has the class", "check CLASS")
	run("find", "Map", "all", "--to", "2026-12-25").Want(t, 2, "--to 2026-12-25", "double quotes")
	run("find", "Map", "all", "--limit", "0").Want(t, 2, "--limit 0")
	run("find", "Map", "all", "--cursor", "x").Want(t, 2, "--cursor")
}

func TestDropRefusesMistakes(t *testing.T) {
	server := sharedCluster.get(t).server()
	run := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append(args, "--server",
			server)...)
	}
	run("drop", "Counter/a").Want(t, 2, "missing --message")
	run("drop", "Counter/a", "--alarm").Want(t, 1, "has no failed alarm")
	run("drop", "Counter/a", "--alarm", "--to", "Countr/b").Want(t, 2, "only one of")
	run("drop", "Counter/a", "--failed-alarms", "--yes").Want(t, 2, "--failed-alarms")
	run("drop", "Counter", "--failed-alarms").Want(t, 2, "--yes")
	run("drop", "Counter", "--failed-alarms", "--yes").Want(t, 0)
	run("drop", "Counter/a", "--message", "3").Want(t, 2, "is not the ID of a message")
	run("drop", "Counter/a", "--message", "0-1-1").Want(t, 1, "no such message waits")
	run("drop", "Counter/a", "--to", "Countr/b").Want(t, 1, "to Countr/b: none waits")
	run("drop", "Counter/a", "--to", "Countr").Want(t, 2, "--to")
	run("drop", "Counter/a", "--to", "Countr/b", "--message", "0-1-1").Want(t, 2, "not both")
	run("inspect", "Counter/a", "--limit", "0").Want(t, 2, "want 1 to 1000")
}
