//go:build unix && !linux

package process

import (
	"os"
	"os/exec"
	"syscall"
	"time"
)

// reaper is a shell that leads the process group of all children, and kills it when its pipe
// closes. Otherwise a child in an endless loop would outlive the node. Only the launcher uses it.
var reaper struct {
	group int
	pipe  *os.File // it must stay reachable, or the collector would close it
}

func startBound(c *exec.Cmd) error {
	if reaper.pipe == nil {
		r, w, err := os.Pipe()
		if err != nil {
			return err
		}
		defer r.Close()
		shell := exec.Command("/bin/sh", "-c", "read line; kill -KILL 0")
		shell.Stdin, shell.SysProcAttr = r, &syscall.SysProcAttr{Setpgid: true}
		if err := shell.Start(); err != nil {
			_ = w.Close()
			return err
		}
		reaper.group, reaper.pipe = shell.Process.Pid, w
	}
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: reaper.group}
	return c.Start()
}

// ReadCPU returns the time that Go has waited for the child: without cgo, this system does not tell
// the CPU time of another process.
func (p *Child) ReadCPU() time.Duration { return time.Duration(p.ticks) * Tick }

// ReadDataSize returns 0, since this system does not tell it either.
func (p *Child) ReadDataSize() int { return 0 }

// LimitDataSize does nothing on this system.
func (p *Child) LimitDataSize(int) {}

// This system does not tell the usage of a process, so a guard does nothing.

func (*Child) limitAddresses(int) error      { return nil }
func (*Child) demote()                       {}
func (*Child) openStatus() (*os.File, error) { return nil, nil }
func readUsage(*os.File) (u Usage, ok bool)  { return u, false }
