package cmd

import (
	"os"
	"path/filepath"
	"testing"
)

// The test binary does not import cmd/workers. That package has the tests with it.
func TestWorkersWithoutTheImport(t *testing.T) {
	t.Parallel()
	const remedy = `add import _ "github.com/ringfence/ringfence/cmd/workers"`
	dir := t.TempDir()
	file := filepath.Join(dir, "wrangler.toml")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	runProgram(t, "node", "--data", dir, "--workers").want(t, exitError, remedy)
	runProgram(t, "gateway", "--workers").want(t, exitError, remedy)
	runProgram(t, "dev", "--config", file).want(t, exitError, remedy)
	runProgram(t, "dev", "--config", dir).want(t, exitUsage, "no such file")
	runProgram(t, "dev", "--env", "test").want(t, exitUsage, "--env needs a Wrangler file")
	runProgram(t, "gateway", "--workers-memory", "1GB").want(t, exitUsage, "needs --workers")
	runProgram(t, "gateway", "--workers", "--workers-memory", "128").want(t, exitUsage,
		"at least 16MiB")
}
