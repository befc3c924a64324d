package process

import (
	"errors"
	"os"
	"os/exec"
	"time"
)

// ErrPlatform is the error of each start, so nothing calls the rest of this file.
var ErrPlatform = errors.New("only nodes on Linux and macOS have it")

type socket int

const none socket = -1

func (*Child) connect() (socket, error)        { return none, ErrPlatform }
func (*Child) closeChildEnds()                 {}
func (socket) read([]byte) (n int, open bool)  { return 0, false }
func (socket) write([]byte) (n int, open bool) { return 0, false }
func (socket) close()                          {}
func wasKilled(*os.ProcessState) bool          { return false }
func startBound(*exec.Cmd) error               { return ErrPlatform }

// ReadCPU returns 0.
func (*Child) ReadCPU() time.Duration { return 0 }

// ReadDataSize returns 0.
func (*Child) ReadDataSize() int { return 0 }

// LimitDataSize does nothing.
func (*Child) LimitDataSize(int) {}

// This system does not tell the usage of a process, so a guard does nothing.

func (*Child) limitAddresses(int) error      { return nil }
func (*Child) demote()                       {}
func (*Child) openStatus() (*os.File, error) { return nil, nil }
func readUsage(*os.File) (u Usage, ok bool)  { return u, false }
func readClock() time.Duration               { return 0 }
