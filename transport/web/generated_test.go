package web

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// A public generator makes a client from the document, and that calls objects. .ci/run installs the
// generator.
func TestGeneratedClient(t *testing.T) {
	slowtest.Step(t, "web")
	bin, err := filepath.Abs("../../.cache/npm/node_modules/.bin")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(bin, "openapi-ts")); err != nil {
		t.Skip("the generator is not installed: .ci/run web does it")
	}
	port := newPort(t, nil)
	dir := t.TempDir()
	doc := filepath.Join(dir, "openapi.json")
	if err := os.WriteFile(doc, []byte(send(t, "GET", port.URL+"/v1/openapi.json", "").body),
		0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{filepath.Join(bin, "openapi-ts"), "-i", doc, "-o", filepath.Join(dir, "ts"),
			"--no-log-file"},
		{filepath.Join(bin, "tsc"), "--outDir", filepath.Join(dir, "js"), "--target", "es2022",
			"--module", "commonjs", "--moduleResolution", "node10", "--lib",
			"es2022,dom,dom.iterable",
			"--strict", "--skipLibCheck", filepath.Join(dir, "ts", "index.ts")},
		{"node", "testdata/generated.cjs", filepath.Join(dir, "js"), port.URL},
	} {
		if out, err := exec.CommandContext(t.Context(), args[0],
			args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
	}
}
