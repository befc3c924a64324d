package system

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// ReapOrphans begins to reap the children that nobody waits for, until ctx ends. PID 1 adopts such
// children, and a process that has replaced its program inherits them. Any other process has none.
//
// It never waits for just any child, which would take exit codes away from os/exec. That package
// holds a pidfd for each of its children. Where the kernel has no pidfds, it gets a minute instead.
func ReapOrphans(ctx context.Context) {
	if hasChildren, _ := peekChildren(); !hasChildren && os.Getpid() != 1 {
		return
	}

	pause := time.Minute
	if hasPidfds() {
		pause = 500 * time.Millisecond
	}
	go func() {
		var seen map[int]bool
		for sleep.For(ctx, pause) == nil {
			seen = reapSeen(seen)
		}
	}()
}

func hasPidfds() bool {
	p, err := os.FindProcess(os.Getpid())
	if err != nil {
		return false
	}
	defer func() { _ = p.Release() }()
	return p.WithHandle(func(uintptr) {}) == nil
}

func peekChildren() (hasChildren, hasZombies bool) {
	var info unix.Siginfo
	err := unix.Waitid(unix.P_ALL, 0, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
	return err == nil, info.Signo != 0
}

// reapSeen reaps the unclaimed zombies that the last round has seen, and returns the others.
func reapSeen(seen map[int]bool) map[int]bool {
	fresh := map[int]bool{}
	for _, pid := range unclaimedZombies() {
		if seen[pid] {
			_, _ = unix.Wait4(pid, nil, unix.WNOHANG, nil) // it fails only if the child is gone
		} else {
			fresh[pid] = true
		}
	}
	return fresh
}

// unclaimedZombies returns the children that have ended, and for which this process has no pidfd.
func unclaimedZombies() (pids []int) {
	if _, hasZombies := peekChildren(); !hasZombies {
		return nil
	}

	claimed := map[string]bool{}
	files, _ := filepath.Glob("/proc/self/fdinfo/*")
	for _, file := range files {
		claimed[procFields(file)["Pid:"]] = true
	}

	self, _ := os.Readlink("/proc/self")
	files, _ = filepath.Glob("/proc/[0-9]*/status")
	for _, file := range files {
		f := procFields(file)
		pid, err := strconv.Atoi(cmp.Or(f["NSpid:"], f["Pid:"])) // /proc may be an outer namespace's
		if err == nil && f["PPid:"] == self && f["State:"] == "(zombie)" && !claimed[f["Pid:"]] {
			pids = append(pids, pid)
		}
	}
	return pids
}

// procFields maps the first word of each line to the last one. A file that is gone has none.
func procFields(file string) map[string]string {
	fields := map[string]string{}
	text, _ := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 1 {
			fields[words[0]] = words[len(words)-1]
		}
	}
	return fields
}
