//go:build !linux

package main

import (
	"syscall"
	"time"
)

// boundToParent has no way here to make a child end with this process; one that is this program
// itself ends with its stdin.
func boundToParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

// cpuOf is not known here.
func cpuOf(int) (time.Duration, error) { return 0, nil }

// readPrivateMemory is not known here.
func readPrivateMemory(int) (int, error) { return 0, nil }

// readPeakMemory is not known here.
func readPeakMemory(int) (int, error) { return 0, nil }

// readSmallestChild is not known here.
func readSmallestChild(int) (int, error) { return 0, nil }
