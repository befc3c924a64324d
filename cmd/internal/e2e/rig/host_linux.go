package rig

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

// Host is a network namespace. The zero value is the test's own.
type Host struct {
	PID string // of a process in it, as "ip link … netns" takes it

	// A Network sets these.
	IP     string
	Device string
}

// NewHost makes a network namespace that has only loopback.
func NewHost(t *testing.T) Host {
	t.Helper()
	c := exec.Command("unshare", "--net", "sh", "-c", "ip link set lo up && echo ready && exec cat")
	if _, err := c.StdinPipe(); err != nil { // cat ends with this process
		t.Fatal(err)
	}
	cmdtest.Start(t, c, nil).AwaitLine(t, "ready")
	return Host{PID: strconv.Itoa(c.Process.Pid)}
}

// Enter changes a command so that it runs on the host, and returns it.
func (h Host) Enter(c *exec.Cmd) *exec.Cmd {
	if h.PID == "" {
		return c
	}
	return wrap(c, "nsenter", "--target", h.PID, "--net")
}

// Run runs lines of shell on the host, until one fails.
func (h Host) Run(lines ...string) error {
	script := strings.Join(lines, "\n")
	if out, err := h.Enter(exec.Command("sh", "-ec", script)).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return nil
}

// Shell is Run for lines that must succeed.
func (h Host) Shell(t *testing.T, lines ...string) {
	t.Helper()
	if err := h.Run(lines...); err != nil {
		t.Fatal(err)
	}
}

// wrap puts a program before a command. The program must exec the command, so that signals and
// the process ID still refer to the command.
func wrap(c *exec.Cmd, program string, args ...string) *exec.Cmd {
	outer := exec.Command(program, append(args, c.Path)...)
	c.Path, c.Args, c.Err = outer.Path, append(outer.Args, c.Args[1:]...), outer.Err
	return c
}
