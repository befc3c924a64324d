package clustertest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The test binary does not import cmd/workers. That package has the tests with it.
func TestWorkersWithoutTheImport(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const remedy = `add import _ "github.com/ringfence/ringfence/cmd/workers"`
	dir := t.TempDir()
	file := filepath.Join(dir, "wrangler.toml")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	cmdtest.Run(t, "node", "--data", dir, "--workers").Want(t, shell.ExitError, remedy)
	cmdtest.Run(t, "gateway", "--workers").Want(t, shell.ExitError, remedy)
	cmdtest.Run(t, "dev", "--config", file).Want(t, shell.ExitError, remedy)
	cmdtest.Run(t, "dev", "--config", dir).Want(t, shell.ExitUsage, "no such file")
	cmdtest.Run(t, "dev", "--env", "test").Want(t, shell.ExitUsage, "--env needs a Wrangler file")
	cmdtest.Run(t, "gateway", "--workers-budget", "1GB").Want(t, shell.ExitUsage, "needs --workers")
	cmdtest.Run(t, "gateway", "--workers", "--workers-budget", "200MiB").Want(t, shell.ExitUsage,
		"twice --workers-memory")
	cmdtest.Run(t, "gateway", "--workers-memory", "1GB").Want(t, shell.ExitUsage, "needs --workers")
	cmdtest.Run(t, "gateway", "--workers", "--workers-memory", "128").Want(t, shell.ExitUsage,
		"at least 16MiB")
}

func TestFetchAllowRefusesMistakes(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	cmdtest.Run(t, "gateway", "--fetch-allow", "none").Want(t, shell.ExitUsage, "needs --workers")
	cmdtest.Run(t, "gateway", "--workers", "--fetch-allow", "").Want(t, shell.ExitUsage, "is empty")
	cmdtest.Run(t, "dev", "--fetch-allow", "example.com").Want(t, shell.ExitUsage,
		"not an IP address")
	cmdtest.Run(t, "up", "--fetch-allow", "none,public").Want(t, shell.ExitUsage,
		"cannot be combined")
	cmdtest.Run(t, "up", "--fetch-allow", "none").Want(t, shell.ExitError, "cannot run Workers")
}

func TestDeployCommandsRefuseMistakes(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	cmdtest.Run(t, "deploy").Want(t, shell.ExitError, "cannot run Workers")
	cmdtest.Run(t, "deploy", "--percent", "10 %").Want(t, shell.ExitError, "cannot run Workers")
	cmdtest.Run(t, "deploy", "--percent", "0.5").Want(t, shell.ExitUsage,
		"a whole number from 0 to 100")
	cmdtest.Run(t, "deploy", "main.go").Want(t, shell.ExitUsage, "is not a directory")
	cmdtest.Run(t, "rollback").Want(t, shell.ExitUsage, "give --name or --config")
	cmdtest.Run(t, "rollback", "--name", "w", "").Want(t, shell.ExitUsage, "VERSION is empty")
	cmdtest.Run(t, "deployments", "--name", "w", "--env", "x").Want(t, shell.ExitUsage,
		"--name excludes")
	cmdtest.Run(t, "secret", "put", "K=v").Want(t, shell.ExitUsage, "from standard input")
	cmdtest.Run(t, "secret", "put", "K", "--name", "w").Want(t, shell.ExitError, "is empty")
}
