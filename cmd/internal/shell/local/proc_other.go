//go:build unix && !linux

package local

import (
	"errors"
	"syscall"
	"time"
)

// These signals halt a process, and let it continue.
const (
	PauseSignal  = syscall.SIGSTOP
	ResumeSignal = syscall.SIGCONT
)

// childAttr gives a child its own process group.
func childAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func processCPU(int) (time.Duration, error) {
	return 0, errors.New("cannot read the CPU time of another process on this system")
}
