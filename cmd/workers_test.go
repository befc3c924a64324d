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
	runProgram(t, "gateway", "--workers-budget", "1GB").want(t, exitUsage, "needs --workers")
	runProgram(t, "gateway", "--workers", "--workers-budget", "200MiB").want(t, exitUsage,
		"twice --workers-memory")
	runProgram(t, "gateway", "--workers-memory", "1GB").want(t, exitUsage, "needs --workers")
	runProgram(t, "gateway", "--workers", "--workers-memory", "128").want(t, exitUsage,
		"at least 16MiB")
}

func TestFetchAllowRefusesMistakes(t *testing.T) {
	t.Parallel()
	runProgram(t, "gateway", "--fetch-allow", "none").want(t, exitUsage, "needs --workers")
	runProgram(t, "gateway", "--workers", "--fetch-allow", "").want(t, exitUsage, "is empty")
	runProgram(t, "dev", "--fetch-allow", "example.com").want(t, exitUsage, "not an IP address")
	runProgram(t, "up", "--fetch-allow", "none,public").want(t, exitUsage, "cannot be combined")
	runProgram(t, "up", "--fetch-allow", "none").want(t, exitError, "cannot run Workers")
}

func TestDeployCommandsRefuseMistakes(t *testing.T) {
	t.Parallel()
	runProgram(t, "deploy").want(t, exitError, "cannot run Workers")
	runProgram(t, "deploy", "--percent", "10 %").want(t, exitError, "cannot run Workers")
	runProgram(t, "deploy", "--percent", "0.5").want(t, exitUsage, "a whole number from 0 to 100")
	runProgram(t, "deploy", "main.go").want(t, exitUsage, "is no directory")
	runProgram(t, "rollback").want(t, exitUsage, "give --name or --config")
	runProgram(t, "rollback", "--name", "w", "").want(t, exitUsage, "VERSION is empty")
	runProgram(t, "deployments", "--name", "w", "--env", "x").want(t, exitUsage, "--name excludes")
	runProgram(t, "secret", "put", "K=v").want(t, exitUsage, "from standard input")
	runProgram(t, "secret", "put", "K", "--name", "w").want(t, exitError, "is empty")
}

func TestSecretAsPeopleSaveIt(t *testing.T) {
	for saved, want := range map[string]string{
		"k": "k", "k\n": "k", "\ufeffk\r\n": "k", "\xff\xfek\x00\r\x00\n\x00": "k",
		" a\nb \n\n": " a\nb \n", "\r\n": "", "caf\xe9": "",
	} {
		if got, err := secretText([]byte(saved)); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v", saved, got, err)
		}
	}
}
