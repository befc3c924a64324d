//go:build linux && slow

package nemesis

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

// optional has the tools that some scenarios need, with their Debian packages.
var optional = map[string]string{"strace": "strace", "mkfs.xfs": "xfsprogs",
	"mkfs.btrfs": "btrfs-progs", "mount": "mount"}

// installTools installs missing tools if possible. A scenario that still lacks one reports it.
func installTools() {
	missing := map[string]bool{}
	for tool, pkg := range optional {
		if _, err := exec.LookPath(tool); err != nil {
			missing[pkg] = true
		}
	}
	if len(missing) > 0 {
		if err := (rig.Host{}).Run("apt-get update -q"); err != nil {
			fmt.Printf("nemesis: %v\n", err)
		}
	}
	for pkg := range missing {
		if err := (rig.Host{}).Run("apt-get install -y -q " + pkg); err != nil {
			fmt.Printf("nemesis: %v\n", err)
		}
	}
}

// needsTools skips a scenario if a tool is missing, with the reason in the table.
func needsTools(t *testing.T, tools ...string) {
	t.Helper()
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			notRun(t, "needs %s: install the package %s, or give -nemesis.install", tool,
				optional[tool])
		}
	}
}

// notRun skips a test that this machine cannot run. The table lists it, and it does not count.
func notRun(t *testing.T, format string, args ...any) {
	t.Helper()
	why := fmt.Sprintf(format, args...)
	report.add(row{name: scenario(t), notRun: why})
	t.Skip("not run: " + why)
}
