//go:build amd64 || arm64

package sandbox

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// confine restricts all threads of the process for good. The calling goroutine stays on its thread,
// and should be the one that runs the code: see restrictFiles.
func confine(name string) error {
	runtime.LockOSThread()
	title, _ := unix.BytePtrFromString(name) // for top, which would show "exe"
	_, _, _ = unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_NAME, uintptr(unsafe.Pointer(title)), 0)

	err := errors.Join(
		// The kernel forgets the node's request for this if the program's file has capabilities.
		unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0),
		// A limit of 0 would not stop a core that goes to a pipe.
		unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0),
		unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	if err != nil {
		return fmt.Errorf("prctl: %w; allow that system call", err)
	}

	// Go's poller opens its descriptors for the first timer, and must be able to.
	time.AfterFunc(time.Hour, nil).Stop()
	descriptors, err := os.Open("/proc/self/fd")
	if err != nil {
		return fmt.Errorf("%w; mount /proc", err)
	}
	defer descriptors.Close()
	if err := restrictFiles(); err != nil {
		return fmt.Errorf("landlock: %w; allow landlock_restrict_self", err)
	}
	if err := closeOthers(descriptors); err != nil {
		return fmt.Errorf("%w; allow the process to limit and list its descriptors", err)
	}

	// The kernel counts queued signals by user, so the child could use up the node's.
	if err := unix.Setrlimit(unix.RLIMIT_SIGPENDING, &unix.Rlimit{}); err != nil {
		return fmt.Errorf("setrlimit: %w; allow that system call", err)
	}
	if err := installFilter(); err != nil {
		return fmt.Errorf("seccomp: %w; use a kernel with seccomp filters, and allow that system "+
			"call: under systemd, add seccomp to the unit's SystemCallFilter", err)
	}
	return nil
}

// closeOthers closes all descriptors but the pipes to the node and those of Go's poller. The node
// may have inherited some, and the init functions of a user's program may have opened others.
func closeOthers(descriptors *os.File) error {
	// From here on no goroutine can open another, and so no number is reused. One remains allowed
	// because poll needs that, and standard input keeps it occupied.
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 1, Max: 1}); err != nil {
		return os.NewSyscallError("setrlimit", err)
	}
	names, err := descriptors.Readdirnames(0)
	if err != nil {
		return err
	}

	for _, name := range names {
		fd, _ := strconv.Atoi(name)
		target, _ := os.Readlink("/proc/self/fd/" + name)
		if fd > linkDescriptor && fd != int(descriptors.Fd()) &&
			target != "anon_inode:[eventpoll]" && target != "anon_inode:[eventfd]" {
			_ = unix.Close(fd) // it is closed even after an error
		}
	}
	return nil
}

// Landlock has more rights with each version of its interface. These are the masks of those to
// files, by version.
var fileRights = [...]uint64{1: 1<<13 - 1, 2: 1<<14 - 1, 3: 1<<15 - 1, 4: 1<<15 - 1, 5: 1<<16 - 1}

// restrictFiles applies a Landlock ruleset that grants nothing, if the kernel offers Landlock.
//
// Before version 8, a program with cgo can restrict only the calling thread. The seccomp filter
// covers all threads in any case, and refuses all that Landlock would.
func restrictFiles() error {
	version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0,
		unix.LANDLOCK_CREATE_RULESET_VERSION)
	if errno != 0 {
		return nil
	}

	var handled unix.LandlockRulesetAttr
	handled.Handled_access_fs = fileRights[min(int(version), len(fileRights)-1)]
	if version >= 4 {
		handled.Handled_access_net = unix.LANDLOCK_ACCESS_NET_BIND_TCP |
			unix.LANDLOCK_ACCESS_NET_CONNECT_TCP
	}
	// Before version 8, each thread is a domain of its own, and could not signal the others.
	if version >= 8 {
		handled.Scoped = unix.LANDLOCK_SCOPE_SIGNAL | unix.LANDLOCK_SCOPE_ABSTRACT_UNIX_SOCKET
	}
	ruleset, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET,
		uintptr(unsafe.Pointer(&handled)), unsafe.Sizeof(handled), 0)
	if errno != 0 {
		return errno
	}
	defer unix.Close(int(ruleset))

	if version >= 8 {
		_, _, errno = unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, ruleset,
			unix.LANDLOCK_RESTRICT_SELF_TSYNC, 0)
		return errorOf(errno)
	}
	call := syscall.AllThreadsSyscall
	if _, _, errno = call(unix.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1, 0); errno == unix.ENOTSUP {
		call = syscall.RawSyscall
	}
	_, _, errno = call(unix.SYS_LANDLOCK_RESTRICT_SELF, ruleset, 0, 0)
	return errorOf(errno)
}

func errorOf(errno syscall.Errno) error {
	if errno == 0 {
		return nil
	}
	return errno
}

// installFilter also passes the ban of new privileges on to the other threads.
func installFilter() error {
	filter := assemble(listRules(os.Getpid()))
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	thread, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER,
		unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&program)))
	if errno == 0 && thread != 0 {
		return fmt.Errorf("thread %d has a filter of its own", thread)
	}
	return errorOf(errno)
}
