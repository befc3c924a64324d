package rig

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

// Trace attaches strace to a process, and returns strace once it has attached. It fails if the
// process has ended. The arguments select the faults; see --inject in strace(1).
//
// The faults last until strace or the test ends. To end a delay, kill strace: after SIGTERM, it
// waits forever for a process that exits within a delayed call.
func Trace(t *testing.T, p *cmdtest.Process, args ...string) (*cmdtest.Process, error) {
	t.Helper()
	c := exec.Command("strace", append(args, "-f", "-p", strconv.Itoa(p.Cmd.Process.Pid))...)
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	strace := cmdtest.Start(t, c, nil)

	// The first fault may end the process, and strace with it, before Wait sees the line.
	strace.Out.Wait(time.After(cmdtest.Patience), strace.Ended, " attached")
	if !strings.Contains(strace.Out.String(), " attached") {
		return nil, fmt.Errorf("strace has not attached: %s", strace)
	}
	return strace, nil
}

// FailReads fails a process's calls of pread64 with errno, until repair is called. A node reads its
// tables and blob files that way. If paths are given, only those files fail.
func FailReads(t *testing.T, p *cmdtest.Process, errno string, paths ...string) (repair func()) {
	t.Helper()
	args := []string{"-o", os.DevNull, "-e", "trace=pread64", "-e", "inject=pread64:error=" + errno}
	for _, path := range paths {
		args = append(args, "-P", path)
	}

	strace, err := Trace(t, p, args...)
	if err != nil && !p.EndsWithin(time.Second) {
		t.Fatal(err)
	}
	return func() { strace.Halt(syscall.SIGTERM) } // a kill could turn errno into ENOSYS
}
