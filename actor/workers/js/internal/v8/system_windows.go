package v8

import (
	"errors"
	"os"
	"os/exec"
	"time"
)

// Find returns this error, so nothing calls the rest of this file.
var errPlatform = errors.New("only nodes on Linux and macOS have it")

type socket int

const none socket = -1

func (*Process) connect() (socket, error)      { return none, errPlatform }
func (*Process) closeChildEnds()               {}
func (socket) read([]byte) (n int, open bool)  { return 0, false }
func (socket) write([]byte) (n int, open bool) { return 0, false }
func (socket) close()                          {}
func wasKilled(*os.ProcessState) bool          { return false }
func startBound(*exec.Cmd) error               { return errPlatform }

// ReadCPU returns 0.
func (*Process) ReadCPU() time.Duration { return 0 }

// ReadDataSize returns 0.
func (*Process) ReadDataSize() int { return 0 }

// LimitDataSize does nothing.
func (*Process) LimitDataSize(int) {}
