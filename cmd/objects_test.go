package cmd

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node"
)

// TestObjectsFromOutside: hostile names and values stay text, no command wakes an object, and a
// backup brings back what was there.
func TestObjectsFromOutside(t *testing.T) {
	c := sharedCluster.get(t)
	run := func(args ...string) outcome {
		t.Helper()
		return runProgram(t, append(args, "--server", c.server())...)
	}
	const hostile = "see/\x1b[31m\nred\u202e"
	for _, key := range []string{"see/b", hostile, "see/a"} {
		run("call", "Map/"+key, "Put", `{"key":"k\n\u001b","value":{"n":1.5,"s":"<&>"}}`).want(t, 0)
	}
	run("call", "Counter/see", "Increment", "1", "--idempotency-key", "once").want(t, 0)

	var list node.Objects
	run("objects", "Map", "--prefix", "see/", "--limit", "2", "--json").result(t, &list)
	if len(list.Objects) != 2 || list.Objects[0].Key != hostile || list.Cursor == "" {
		t.Fatalf("%+v", list)
	}
	if o := run("objects", "Map", "--prefix", "see/", "--cursor",
		list.Cursor); o.stdout != "Map/see/b\n" {
		t.Errorf("after the cursor: %q", o.stdout)
	}
	if o := run("objects", "Map", "--prefix",
		"see/"); o.stdout != "Map/see/\\u001b[31m\\nred\\u202e\nMap/see/a\nMap/see/b\n" {
		t.Errorf("%q", o.stdout)
	}

	long := regexp.MustCompile(`^OBJECT +BYTES +ALARM +LAST ERROR\n` +
		`Map/see/\\u001b\S+ +\d\d +- +-\nMap/see/a +\d\d +- +.*\nMap/see/b +\d\d +- +-\n$`)
	if o := run("objects", "Map", "--prefix", "see/", "--long"); !long.MatchString(o.stdout) {
		t.Errorf("--long: %+v", o)
	}

	backup := filepath.Join(t.TempDir(), "backup.jsonl")
	o := run("export", "Map")
	o.want(t, 0)
	one := run("export", "Counter/see")
	one.want(t, 0)
	if err := os.WriteFile(backup, []byte(one.stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	run("import", backup).want(t, 0) // as if the answer to the first attempt was lost
	run("call", "Counter/see", "Increment", "1").want(t, 0)
	run("import", backup).want(t, 1, "is not empty", "0 objects stored")
	run("delete", "Counter/see").want(t, 2, "--yes")
	run("delete", "Counter", "--all", "--yes").want(t, 1, "class Counter is served by")
	run("delete", "Counter/see", "--yes").want(t, 0)

	gone := filepath.Join(t.TempDir(), "gone.jsonl")
	if err := os.WriteFile(gone, []byte(strings.ReplaceAll(one.stdout, "Counter/see", "Gone/a")+
		strings.ReplaceAll(one.stdout, "Counter/see", "Gone/b")), 0o600); err != nil {
		t.Fatal(err)
	}
	run("import", gone).want(t, 0)
	var count struct{ Deleted int }
	run("delete", "Gone", "--all", "--yes", "--json").result(t, &count)
	if count.Deleted != 2 {
		t.Errorf("--all deleted %d objects, want 2", count.Deleted)
	}
	run("export", "Gone").want(t, 0, "no object of class Gone")

	var i node.Inspection
	run("inspect", "Counter/see", "--json").result(t, &i)
	if i.Active || i.Keys != 0 || i.Idempotent != 0 || i.Owner == nil || len(i.Copies) != 3 {
		t.Errorf("after delete: %+v", i)
	}
	run("call", "Counter/see", "Nothing").want(t, 1, "Nothing")
	run("inspect", "Counter/see", "--json").result(t, &i)
	if i.LastError == nil || i.LastError.Method != "Nothing" || i.Active {
		t.Errorf("after a call that failed: %+v", i)
	}
	run("import", backup).want(t, 0)
	run("inspect", "Counter/see", "--json").result(t, &i)
	if i.Active || i.Keys != 1 || i.Idempotent != 1 {
		t.Errorf("after import: %+v", i)
	}
	if o := run("call", "Counter/see", "Increment", "1", "--idempotency-key",
		"once"); strings.TrimSpace(o.stdout) != "1" {
		t.Errorf("the call took effect twice: %s%s", o.stdout, o.stderr)
	}

	var all node.Storage
	run("storage", "Map/"+hostile, "--json").result(t, &all)
	if got := fmt.Sprint(len(all.Storage)); got == "0" || all.Object != "Map/"+hostile {
		t.Errorf("%+v", all)
	}
	if o := run("storage", "Map/"+hostile); strings.ContainsAny(o.stdout, "\x1b\u202e") ||
		strings.Count(o.stdout, "\n") != len(all.Storage) {
		t.Errorf("%q", o.stdout)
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
		run("import", backup).want(t, 1, "line 1", "0 objects stored")
	}
	if o := run("export", "Mapp"); o.code != 0 || o.stdout != "" ||
		!strings.Contains(o.stderr, "no object of class Mapp") {
		t.Errorf("an export without objects: %+v", o)
	}
	if o := run("objects", "Mapp"); o.code != 0 || !strings.Contains(o.stderr, "no node serves") {
		t.Errorf("a class that nobody has: %+v", o)
	}
	run("objects", "Map", "--limit", "0").want(t, 2, "--limit 0")
	run("objects", "9").want(t, 2, "class")
	run("objects", "Map", "--cursor", "x").want(t, 1, "invalid cursor")
	run("export", "Counter/nothing-here").want(t, 1, "nothing stored")
}
