package store

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func wantFormat(t *testing.T, e *Engine, dir, number string) {
	t.Helper()
	b, err := e.readFile(e.fs.PathJoin(dir, fileFormat))
	must(t, err)
	if !strings.HasPrefix(string(b), "ringfence-data "+number+" node ") {
		t.Fatalf("%s holds %q, want format %s", fileFormat, b, number)
	}
}

func TestOnlyRaiseFormatChangesTheFormatAndItLasts(t *testing.T) {
	fs, _ := makeMember(t)
	e := openTest(t, fs, "/d")
	must(t, e.scrubSmallFiles(t.Context()))
	wantFormat(t, e, "", "2")

	must(t, e.RaiseFormat())
	e = openTest(t, fs.CrashClone(vfs.CrashCloneCfg{}), "/d")
	must(t, e.scrubSmallFiles(t.Context()))
	wantFormat(t, e, "", "3")
	if !e.IsRaised() {
		t.Error("the engine has forgotten the format")
	}
}

func TestRebuildKeepsTheRaisedFormat(t *testing.T) {
	fs, id := makeMember(t)
	e := openTest(t, fs, "/d")
	must(t, e.RaiseFormat())
	must(t, e.Close())
	spoil(t, fs, findFile(t, fs, "MANIFEST"), "removed")

	e, err := Open("/d", rescueOptions(fs, true))
	must(t, err)
	defer e.Close()
	folder := wantRebuilt(t, e, id)
	wantFormat(t, e, "", "3")
	wantFormat(t, e, strings.TrimPrefix(folder, "/d/"), "3")
}
