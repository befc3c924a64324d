package main

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// boundToParent makes a child end with this process, however this process ends. Ctrl-C reaches only
// this process, which then stops the children.
func boundToParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// tick is the unit of /proc/PID/stat on every platform of Linux that Go runs on.
const tick = 10 * time.Millisecond

// cpuOf returns the processor time of a process and all its descendants, user and system. It
// includes descendants that have ended.
func cpuOf(pid int) (time.Duration, error) {
	for {
		tree, err := listTree(pid)
		if err != nil {
			return 0, err
		}
		// The time of a child moves to its parent when the parent waits for it. If that happens
		// between the two readings, the child counts twice or not at all.
		root, err := readStat(pid)
		if err != nil {
			return 0, err
		}
		if root.reaped != tree[0].reaped {
			continue
		}
		var sum time.Duration
		for _, p := range tree {
			sum += p.readOwnTime() + time.Duration(p.reaped)*tick
		}
		return sum, nil
	}
}

// readOwnTime prefers the process's CPU clock, because a tick is too coarse for short turns.
func (p stat) readOwnTime() time.Duration {
	var t unix.Timespec
	clock := int32(^p.pid<<3 | 2)            // as clock_getcpuclockid makes it
	if unix.ClockGettime(clock, &t) != nil { // the process has ended
		return time.Duration(p.own) * tick
	}
	return time.Duration(t.Nano())
}

// readPrivateMemory returns the resident bytes of a process and its descendants that no file backs.
func readPrivateMemory(pid int) (int, error) { return sumMemory(pid, "RssAnon:") }

// readPeakMemory adds up the most bytes that a process and each descendant have had resident.
func readPeakMemory(pid int) (int, error) { return sumMemory(pid, "VmHWM:") }

// readSmallestChild returns the least private memory of a process's descendants, or 0 without any.
func readSmallestChild(pid int) (least int, _ error) {
	tree, err := listTree(pid)
	if err != nil {
		return 0, err
	}
	for _, p := range tree[1:] {
		if size, _ := readPrivateMemory(p.pid); size > 0 && (least == 0 || size < least) {
			least = size
		}
	}
	return least, nil
}

func sumMemory(pid int, field string) (sum int, _ error) {
	tree, err := listTree(pid)
	for _, p := range tree {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.pid))
		_, rest, _ := bytes.Cut(status, []byte(field))
		var kib int
		_, _ = fmt.Sscan(string(rest), &kib) // a process that has ended has none
		sum += kib << 10
	}
	return sum, err
}

// stat describes a process.
type stat struct {
	pid, parent int
	own, reaped int // ticks: its own, and those of the children that it has waited for
}

// listTree returns a process, followed by its descendants.
func listTree(pid int) ([]stat, error) {
	root, err := readStat(pid)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir("/proc")
	children := map[int][]stat{}
	for _, e := range entries {
		if id, err := strconv.Atoi(e.Name()); err == nil {
			if p, err := readStat(id); err == nil { // otherwise it has ended
				children[p.parent] = append(children[p.parent], p)
			}
		}
	}
	tree := []stat{root}
	for i := 0; i < len(tree); i++ {
		tree = append(tree, children[tree[i].pid]...)
	}
	return tree, err
}

func readStat(pid int) (stat, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return stat{}, err
	}
	// The second field, the name in brackets, may hold spaces. After it, ppid is the 2nd, and
	// utime, stime, cutime and cstime are the 12th to 15th.
	f := bytes.Fields(b[bytes.LastIndexByte(b, ')')+1:])
	if len(f) < 15 {
		return stat{}, fmt.Errorf("/proc/%d/stat has %d fields after the name, want 15", pid,
			len(f))
	}
	var n [5]int
	for i, field := range []int{1, 11, 12, 13, 14} {
		if n[i], err = strconv.Atoi(string(f[field])); err != nil {
			return stat{}, fmt.Errorf("/proc/%d/stat: %w", pid, err)
		}
	}
	return stat{pid: pid, parent: n[0], own: n[1] + n[2], reaped: n[3] + n[4]}, nil
}
