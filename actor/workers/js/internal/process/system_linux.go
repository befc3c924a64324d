package process

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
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
func (p *Child) ReadCPU() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(^int32(p.Pid())<<3|2, &t) // see clock_getcpuclockid(3)
	return time.Duration(t.Nano())
}

// ReadDataSize returns the child's writable memory, or 0 if that has ended. Unlike the resident
// size, it includes the buffers that are not touched yet.
func (p *Child) ReadDataSize() int {
	var skipped, pages int
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.Pid()))
	_, _ = fmt.Sscan(string(text), &skipped, &skipped, &skipped, &skipped, &skipped, &pages)
	return pages * os.Getpagesize()
}

// LimitDataSize lets the kernel refuse the child more writable memory, as far as it can.
func (p *Child) LimitDataSize(bytes int) {
	most := uint64(bytes)
	_ = unix.Prlimit(p.Pid(), unix.RLIMIT_DATA, &unix.Rlimit{Cur: most, Max: most}, nil)
}

func (p *Child) limitAddresses(bytes int) error {
	var old unix.Rlimit
	err := unix.Prlimit(p.Pid(), unix.RLIMIT_AS, nil, &old)
	if err == nil {
		most := min(uint64(bytes), old.Cur)
		err = unix.Prlimit(p.Pid(), unix.RLIMIT_AS, &unix.Rlimit{Cur: most, Max: most}, nil)
	}
	return os.NewSyscallError("prlimit", err)
}

// demote reaches all threads through the child's process group. If it fails, the child only stays
// as important as the node.
func (p *Child) demote() { _ = unix.Setpriority(unix.PRIO_PGRP, p.Pid(), 10) }

func (p *Child) openStatus() (*os.File, error) {
	return os.Open(fmt.Sprintf("/proc/%d/status", p.Pid()))
}

// readUsage returns false if the process has no memory any more.
func readUsage(status *os.File) (u Usage, ok bool) {
	text, _ := io.ReadAll(io.NewSectionReader(status, 0, 1<<20))
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, ":")
		switch name {
		case "RssAnon", "RssShmem", "VmSwap", "VmPTE":
			u.Private += parseNumber(value) << 10
		case "VmSize":
			u.Mapped = parseNumber(value) << 10
		case "State":
			u.IsReady = strings.Contains(value, "running")
		case "Threads":
			u.Threads = parseNumber(value)
		}
	}
	return u, u.Mapped > 0
}

func parseNumber(value string) int {
	n, _ := strconv.Atoi(strings.Trim(value, " \tkB\n")) // the kernel has written it
	return n
}
