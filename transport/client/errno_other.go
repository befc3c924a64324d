//go:build !windows

package client

import "syscall"

const errNoListener = syscall.ECONNREFUSED
