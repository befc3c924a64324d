package client

import "syscall"

// errNoListener is WSAECONNREFUSED. Windows never returns syscall.ECONNREFUSED.
const errNoListener = syscall.Errno(10061)
