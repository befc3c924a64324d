//go:build slow

package workerstest

import (
	"strings"
	"testing"
)

func TestDeployNamesTheDevThatItReaches(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, echoes)
	d := startDev(t, dir)
	using := "Using this directory's dev: " + d.server
	for args, want := range map[string]string{
		"deploy --local":              using + ".\nDeployed echo",
		"secret list --local":         using,
		"deploy --server " + d.server: "Deployed echo",
		"deploy --remote":             "ringfence: --remote needs --server",
		"rollback --remote --local":   "ringfence: --local excludes --remote",
	} {
		out, _ := program(t, dir, strings.Fields(args)...).CombinedOutput()
		if !strings.HasPrefix(string(out), want) {
			t.Errorf("%s: got %s", args, out)
		}
	}
}
