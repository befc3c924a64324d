package cmdtest

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// isolatedEnv is set for a test binary that Isolate has started.
const isolatedEnv = "RINGFENCE_TEST_ISOLATED"

// Isolate runs a top-level test again, in a network namespace that has only loopback. It reports
// whether this is that run; if not, the test must return. It needs unshare and ip, but not root.
// That run gets flags, and none of this one.
func Isolate(t *testing.T, flags ...string) bool {
	t.Helper()
	if os.Getenv(isolatedEnv) != "" {
		local.ExitWithParent() // or the test's commands would inherit a parent that is not theirs
		Host{}.Shell(t, "ip link set lo up")
		return true
	}
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"--net", exe, "-test.v", "-test.timeout=10m",
		"-test.run=^" + regexp.QuoteMeta(t.Name()) + "$"}
	args = append(args, flags...)
	if os.Geteuid() != 0 { // such a namespace has no other users, which root may want
		args = append([]string{"--map-root-user"}, args...)
	}
	c := exec.CommandContext(t.Context(), "unshare", args...)
	c.Env = append(os.Environ(), isolatedEnv+"=1")
	for _, name := range []string{"http_proxy", "https_proxy", "HTTP_PROXY", "HTTPS_PROXY"} {
		c.Env = append(c.Env, name+"=")
	}
	local.BindToParent(c)
	c.Stdout, c.Stderr = t.Output(), t.Output()
	if err := c.Run(); err != nil {
		t.Errorf("in its network namespace: %v", err)
	}
	return false
}

// Host is a network namespace. The zero value is that of the test.
type Host struct {
	PID string // of a process in it, as "ip link … netns" takes it
}

// NewHost makes a network namespace that has only loopback. Call it after Isolate.
func NewHost(t *testing.T) Host {
	t.Helper()
	c := exec.Command("unshare", "--net", "sh", "-c", "ip link set lo up && echo ready && exec cat")
	if _, err := c.StdinPipe(); err != nil { // cat ends with this process
		t.Fatal(err)
	}
	Start(t, c, nil).AwaitLine(t, "ready")
	return Host{strconv.Itoa(c.Process.Pid)}
}

// Enter changes a command so that it runs on the host, and returns it.
func (h Host) Enter(c *exec.Cmd) *exec.Cmd {
	if h.PID != "" {
		enter := exec.Command("nsenter", "--target", h.PID, "--net", c.Path)
		c.Path, c.Args, c.Err = enter.Path, append(enter.Args, c.Args[1:]...), enter.Err
	}
	return c
}

// Shell runs lines of shell on the host. Each must succeed.
func (h Host) Shell(t *testing.T, lines ...string) {
	t.Helper()
	script := strings.Join(lines, "\n")
	if out, err := h.Enter(exec.Command("sh", "-ec", script)).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}
