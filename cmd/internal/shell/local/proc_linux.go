package local

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// These signals halt a process, and let it continue.
const (
	PauseSignal  = syscall.SIGSTOP
	ResumeSignal = syscall.SIGCONT
)

// childAttr gives a child its own process group. The kernel kills it when this process ends, even
// if it is halted.
func childAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// ticks is the number of clock ticks per second in /proc/PID/stat, sysconf(_SC_CLK_TCK). It is 100
// on every Linux that Go runs on.
const ticks = 100

// processCPU returns the CPU time that a process has used, user and system.
func processCPU(pid int) (time.Duration, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	// Skip the program's name. It may contain spaces, but ours do not contain ") ".
	_, rest, _ := strings.Cut(string(b), ") ")
	fields := strings.Fields(rest)
	if len(fields) < 13 {
		return 0, fmt.Errorf("/proc/%d/stat has %d fields", pid, len(fields))
	}
	var sum int64
	for _, f := range fields[11:13] { // utime and stime
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("/proc/%d/stat: %w", pid, err)
		}
		sum += n
	}
	return time.Duration(sum) * time.Second / ticks, nil
}
