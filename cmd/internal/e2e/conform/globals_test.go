//go:build slow

package conform

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// globalsDir has a Worker and workerd's answers, with which package js compares both engines.
const globalsDir = "../../../../actor/workers/js/testdata/globals/"

func TestRecordedGlobalsAreThoseOfWorkerd(t *testing.T) {
	slowtest.Step(t, "transcripts")
	needPackages(t)
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(globalsDir)); err != nil {
		t.Fatal(err)
	}
	built := api.Build(api.BuildOptions{EntryPoints: []string{globalsDir + "worker.js"},
		Bundle: true, Format: api.FormatESModule, External: []string{"cloudflare:*"},
		Outfile: filepath.Join(dir, "worker.js"), Write: true})
	if len(built.Errors) > 0 {
		t.Fatal(built.Errors[0].Text)
	}

	for _, method := range []string{"properties", "dates", "sorts", "locales", "behavior"} {
		workerd := exec.CommandContext(t.Context(),
			filepath.Join(*npm, "node_modules/.bin/workerd"), "test", "workerd.capnp")
		workerd.Dir = dir
		workerd.Env = append(os.Environ(), "METHOD="+method, "TZ=UTC")
		got, err := workerd.Output()
		if err != nil {
			t.Fatalf("%s: %v", method, err)
		}

		file := globalsDir + method + ".txt"
		if *record {
			if err := os.WriteFile(file, got, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(file); err != nil || string(got) != string(want) {
			t.Errorf("%s is not workerd's answer (%v); pass -conform.record", file, err)
		}
	}
}
