package local

import (
	"errors"
	"syscall"
	"time"
)

// Windows has no such signals. No command starts a node there: see system.CheckServer.
const (
	PauseSignal  = syscall.Signal(-1)
	ResumeSignal = syscall.Signal(-2)
)

// childAttr gives a child its own process group.
func childAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

func processCPU(int) (time.Duration, error) {
	return 0, errors.New("cannot read the CPU time of another process on this system")
}
