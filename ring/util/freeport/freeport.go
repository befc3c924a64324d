package freeport

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"strconv"
	"sync"
	"syscall"
)

const (
	host  = "127.0.0.1"
	first = 10240 // above the ports of common services
	// Higher ports belong to .ci/compat and, from 32768, to Linux's ephemeral range.
	end   = 24576
	block = 512
)

// MaxRun is the largest n that Run accepts.
const MaxRun = block - 1

var mine struct {
	sync.Mutex
	claim net.Listener // on the block's first port
	base  int          // that port
	next  int          // offset from base of the next port to try; wraps around

	spent []net.Listener // on the blocks that Fresh has used up
}

// Run returns the first of n consecutive ports that are free on 127.0.0.1 for TCP and UDP. n must
// be 1 to MaxRun. Run reuses a port only after it has gone through the process's whole block. It is
// safe for concurrent use.
func Run(n int) (int, error) { return find(n, true) }

// Fresh is like Run, but takes another block instead of reusing a port. Use it for many nodes that
// stop and return: the port of a stopped node looks free, and Run may give it to another.
func Fresh(n int) (int, error) { return find(n, false) }

func find(n int, mayReuse bool) (int, error) {
	if n < 1 || n > MaxRun {
		return 0, fmt.Errorf("cannot reserve %d consecutive ports: want 1 to %d", n, MaxRun)
	}
	mine.Lock()
	defer mine.Unlock()
	if err := claim(); err != nil {
		return 0, err
	}
	var last error
	for tried := 0; tried < 2*block; {
		if mine.next+n > block {
			tried += block - mine.next
			if err := wrap(mayReuse); err != nil {
				return 0, err
			}
		}
		port := mine.base + mine.next
		busy, err := free(port, n)
		if err == nil {
			mine.next += n
			return port, nil
		}
		last = err
		tried += busy + 1
		mine.next += busy + 1
	}
	return 0, fmt.Errorf("no %d consecutive ports are free from %d to %d: %w", n, mine.base+1,
		mine.base+MaxRun, last)
}

// wrap continues at the start of this block, or of a new one.
func wrap(mayReuse bool) error {
	if mayReuse {
		mine.next = 1
		return nil
	}

	mine.spent = append(mine.spent, mine.claim)
	mine.claim = nil
	return claim()
}

// Addr returns an address of 127.0.0.1 whose port is free for TCP and for UDP.
func Addr() (string, error) {
	p, err := Run(1)
	return addr(p), err
}

func addr(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// claim reserves a block that no other process has. The search starts at a random block.
func claim() error {
	if mine.claim != nil {
		return nil
	}
	const blocks = (end - first) / block
	start := rand.IntN(blocks)
	var errs []error
	for i := range blocks {
		base := first + (start+i)%blocks*block
		l, err := net.Listen("tcp", addr(base))
		if err == nil {
			mine.claim, mine.base, mine.next = l, base, 1
			return nil
		}
		errs = append(errs, err)
	}
	return fmt.Errorf("no block of ports is free from %d to %d: %w", first, end-1,
		errors.Join(errs...))
}

// free probes n ports, starting at port. After an error, busy is the offset of the port in use.
//
// No process may start during a probe. It would hold a copy of the socket until it runs its
// program, and the caller would find the port in use. On other systems than Linux, package net
// takes ForkLock itself, and taking it twice can deadlock.
func free(port, n int) (busy int, err error) {
	if runtime.GOOS == "linux" {
		// Package os starts one process without that lock, when it first looks for pidfd support.
		// FindProcess makes it do so now.
		if p, err := os.FindProcess(os.Getpid()); err == nil {
			_ = p.Release()
		}
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	for i := range n {
		l, err := net.Listen("tcp", addr(port+i))
		if err != nil {
			return i, err
		}
		p, err := net.ListenPacket("udp", addr(port+i))
		_ = l.Close()
		if err != nil {
			return i, err
		}
		_ = p.Close()
	}
	return 0, nil
}
