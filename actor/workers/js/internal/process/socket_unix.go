//go:build unix

package process

import (
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// ErrPlatform is not nil on a system that cannot run children.
var ErrPlatform error

// socket is a descriptor that Go's poller does not know.
type socket int

const none socket = -1

// connect gives the command its standard input, its standard error and the channel for frames.
func (p *Child) connect() (stdin socket, err error) {
	var in, log, frames *os.File
	stdin, in, err = makePair(true)
	p.cmd.Stdin = in
	if err == nil {
		p.stderr, log, err = makePair(false) // a child must not wait until its log is read
		p.cmd.Stderr = log
	}
	if err == nil {
		p.channel, frames, err = makePair(true)
		p.cmd.ExtraFiles = []*os.File{frames}
	}
	return stdin, err
}

func (p *Child) closeChildEnds() {
	in, _ := p.cmd.Stdin.(*os.File)
	log, _ := p.cmd.Stderr.(*os.File)
	for _, f := range append(p.cmd.ExtraFiles, in, log) {
		_ = f.Close() // it may be nil
	}
}

func makePair(blocks bool) (ours socket, theirs *os.File, _ error) {
	syscall.ForkLock.RLock() // macOS cannot set the flag in the same call
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(pair[0])
		unix.CloseOnExec(pair[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return none, nil, os.NewSyscallError("socketpair", err)
	}
	ours, theirs = socket(pair[0]), os.NewFile(uintptr(pair[1]), "socket")
	if !blocks {
		return ours, theirs,
			errors.Join(unix.SetNonblock(pair[0], true), unix.SetNonblock(pair[1], true))
	}
	tick := unix.NsecToTimeval(int64(Tick))
	return ours, theirs, errors.Join(
		unix.SetsockoptTimeval(pair[0], unix.SOL_SOCKET, unix.SO_RCVTIMEO, &tick),
		unix.SetsockoptTimeval(pair[0], unix.SOL_SOCKET, unix.SO_SNDTIMEO, &tick))
}

func (s socket) read(b []byte) (n int, open bool)  { return checkMoved(unix.Read(int(s), b)) }
func (s socket) write(b []byte) (n int, open bool) { return checkMoved(unix.Write(int(s), b)) }

func checkMoved(n int, err error) (int, bool) {
	return max(n, 0), n > 0 || err == unix.EAGAIN || err == unix.EINTR
}

func (s socket) close() {
	if s != none {
		_ = unix.Close(int(s)) // nothing waits to be written
	}
}

func wasKilled(s *os.ProcessState) bool {
	status, _ := s.Sys().(syscall.WaitStatus)
	switch status.Signal() {
	case syscall.SIGKILL, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP:
		return true
	}
	return false
}

// readClock asks the kernel, because Go's clock stands still in a test with virtual time.
func readClock() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) // it fails only for an unknown clock
	return time.Duration(t.Nano())
}
