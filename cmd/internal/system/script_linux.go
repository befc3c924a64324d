package system

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// maxLaunchers bounds the processes between a script and its command.
const maxLaunchers = 16

// ancestors returns those whose controlling terminal is this process's standard error, the parent
// first. It ends early at one that it cannot read.
//
// Sessions cannot bound the search, because the npm package starts the binary in a new one.
func ancestors() (all []ancestor) {
	var stderr unix.Stat_t
	p, err := readProcess(os.Getpid())
	if err != nil || unix.Fstat(unix.Stderr, &stderr) != nil {
		return nil
	}
	terminal := int64(stderr.Rdev)
	if _, err := unix.IoctlGetInt(unix.Stderr, unix.TIOCGPGRP); err == nil {
		terminal = p.terminal // /dev/tty has a device number of its own
	}

	for range maxLaunchers {
		parent, err := readProcess(p.parent)
		if err != nil || parent.terminal != terminal {
			break
		}

		input, err := os.Stat(fmt.Sprintf("/proc/%d/fd/0", p.parent))
		all = append(all, ancestor{name: parent.name, args: parent.args,
			isRedirected: err == nil && input.Mode()&os.ModeCharDevice == 0,
			controlsJobs: p.group != parent.group && p.group == parent.foreground,
			isFork:       parent.flags&forkedWithoutExec != 0})
		p = parent
	}
	return all
}

// forkedWithoutExec is the kernel's PF_FORKNOEXEC.
const forkedWithoutExec = 0x40

type process struct {
	parent, group, session int
	terminal               int64 // the device number
	foreground             int   // the process group that has the terminal
	flags                  uint
	name                   string
	args                   []string
}

func readProcess(pid int) (p process, _ error) {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return p, err
	}
	words := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
	if strings.HasPrefix(words[0], "npm ") { // it replaces its arguments with a title
		words = strings.Fields(words[0])
	}
	p.name = strings.TrimPrefix(filepath.Base(words[0]), "-") // a login shell has the dash
	p.args = words[1:]

	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return p, err
	}
	var state string
	afterName := string(stat[bytes.LastIndexByte(stat, ')')+1:])
	_, err = fmt.Sscan(afterName, &state, &p.parent, &p.group, &p.session,
		&p.terminal, &p.foreground, &p.flags)
	return p, err
}
