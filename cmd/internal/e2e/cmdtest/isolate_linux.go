package cmdtest

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// isolatedEnv is set for a test binary that IsolatedCommand has started.
const isolatedEnv = "RINGFENCE_TEST_ISOLATED"

// Isolate runs a top-level test again, in a network namespace that has only loopback. It reports
// whether this is that run; if not, the test must return. It needs unshare and ip, but not root.
// That run gets flags, and none of this one.
func Isolate(t *testing.T, flags ...string) bool {
	t.Helper()
	if IsIsolated() {
		local.ExitWithParent() // or the test's commands would inherit a parent that is not theirs
		return true
	}

	args := []string{"-test.v", "-test.timeout=10m", "-test.run=^" + regexp.QuoteMeta(t.Name()) + "$"}
	c := IsolatedCommand(t.Context(), append(args, flags...)...)
	c.Stdout, c.Stderr = t.Output(), t.Output()
	if err := c.Run(); err != nil {
		t.Errorf("in its network namespace: %v", err)
	}
	return false
}

// IsolatedCommand returns a command that runs the test binary in a network namespace with only
// loopback. The new process ends with this one, and must call [local.ExitWithParent].
func IsolatedCommand(ctx context.Context, args ...string) *exec.Cmd {
	exe, err := os.Executable()
	if err != nil {
		panic(err)
	}
	args = append([]string{"--net", "sh", "-c", `ip link set lo up && exec "$0" "$@"`, exe}, args...)
	if os.Geteuid() != 0 { // such a namespace has no other users, which root may want
		args = append([]string{"--map-root-user"}, args...)
	}

	c := exec.CommandContext(ctx, "unshare", args...)
	c.Env = append(os.Environ(), isolatedEnv+"=1")
	for _, name := range []string{"http_proxy", "https_proxy", "HTTP_PROXY", "HTTPS_PROXY"} {
		c.Env = append(c.Env, name+"=")
	}
	local.BindToParent(c)
	return c
}

// IsIsolated reports whether this process runs in the namespace of an [IsolatedCommand].
func IsIsolated() bool { return os.Getenv(isolatedEnv) != "" }
