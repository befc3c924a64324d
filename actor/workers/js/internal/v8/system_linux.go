package v8

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// startBound starts a child that dies with the calling thread. It gets a process group of its own,
// or Ctrl-C would end it before the node has drained.
func startBound(c *exec.Cmd) error {
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := c.Start(); err != nil {
		return err
	}
	// A child works without these. A core file would have the Worker's secrets, and a machine
	// without memory should lose a child rather than the node.
	_ = unix.Prlimit(c.Process.Pid, unix.RLIMIT_CORE, &unix.Rlimit{}, nil)
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", c.Process.Pid), []byte("1000"), 0)
	return nil
}

// ReadCPU returns the CPU time of all threads of the child, or 0 if that has ended.
func (p *Process) ReadCPU() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(^int32(p.cmd.Process.Pid)<<3|2, &t) // see clock_getcpuclockid(3)
	return time.Duration(t.Nano())
}

// ReadDataSize returns the child's writable memory, or 0 if that has ended. Unlike the resident
// size, it includes the buffers that are not touched yet.
func (p *Process) ReadDataSize() int {
	var skipped, pages int
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.cmd.Process.Pid))
	_, _ = fmt.Sscan(string(text), &skipped, &skipped, &skipped, &skipped, &skipped, &pages)
	return pages * os.Getpagesize()
}

// LimitDataSize lets the kernel refuse the child more writable memory, as far as it can.
func (p *Process) LimitDataSize(bytes int) {
	most := uint64(bytes)
	_ = unix.Prlimit(p.cmd.Process.Pid, unix.RLIMIT_DATA, &unix.Rlimit{Cur: most, Max: most}, nil)
}
