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

// hasAncestor reports whether a program that matches has started this process, and has passed its
// own terminal on as standard error. In doubt it returns false.
//
// Process groups alone cannot tell: a typed command also shares its parent's group under npx, under
// timeout, and in $(…). They only end the search, because a typed command begins a group.
func hasAncestor(matches func(name string, args []string) bool) bool {
	if _, err := unix.IoctlGetInt(unix.Stderr, unix.TIOCGPGRP); err != nil {
		return false // it is not the terminal of this session
	}

	p, err := readProcess(os.Getpid())
	if err != nil {
		return false
	}
	for range maxLaunchers {
		parent, err := readProcess(p.parent)
		isSameJob := parent.group == p.group || p.name == "timeout" // which makes its own group
		if err != nil || !isSameJob || parent.session != p.session {
			return false
		}
		if matches(parent.name, parent.args) {
			return true
		}
		p = parent
	}
	return false
}

type process struct {
	parent, group, session int
	name                   string
	args                   []string
}

func readProcess(pid int) (p process, _ error) {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return p, err
	}
	words := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
	p.name, p.args = filepath.Base(words[0]), words[1:]

	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return p, err
	}
	var state string
	afterName := string(stat[bytes.LastIndexByte(stat, ')')+1:])
	_, err = fmt.Sscan(afterName, &state, &p.parent, &p.group, &p.session)
	return p, err
}
