//go:build amd64 || arm64

package sandbox

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// rule allows a system call. If it has values, the low 32 bits of one argument must be among them
// after a mask; the kernel ignores the high bits of these arguments, or they grant nothing.
type rule struct {
	call   uint32
	arg    uint32
	mask   uint32
	values []uint32
}

const allBits = 1<<32 - 1

// threadFlags are those that Go and the C libraries pass to clone. The kernel accepts CLONE_THREAD
// only together with shared memory and signal handlers.
const threadFlags = unix.CLONE_VM | unix.CLONE_FS | unix.CLONE_FILES | unix.CLONE_SIGHAND |
	unix.CLONE_SYSVSEM | unix.CLONE_SETTLS | unix.CLONE_PARENT_SETTID |
	unix.CLONE_CHILD_CLEARTID | unix.CLONE_DETACHED

// Operations of futex. Those that inherit priorities have had many flaws, and nothing uses them.
const (
	futexWait, futexWake, futexWaitBits, futexWakeBits = 0, 1, 9, 10

	futexOptions = 128 | 256 // private, and the real-time clock
)

// listRules returns what Go's runtime needs, also with cgo and the race detector. The frequent
// calls come first. None makes a descriptor, so reads and writes reach only those that are open.
func listRules(pid int) []rule {
	rules := []rule{
		{call: unix.SYS_READ},
		{call: unix.SYS_WRITE},
		{unix.SYS_FUTEX, 1, allBits &^ futexOptions,
			[]uint32{futexWait, futexWake, futexWaitBits, futexWakeBits}},
		{unix.SYS_MMAP, 2, unix.PROT_EXEC, []uint32{0}},
		{unix.SYS_MPROTECT, 2, unix.PROT_EXEC, []uint32{0}},
		{unix.SYS_MADVISE, 2, allBits,
			[]uint32{unix.MADV_DONTNEED, unix.MADV_FREE, unix.MADV_HUGEPAGE, unix.MADV_NOHUGEPAGE}},
		{unix.SYS_CLONE, 0, allBits &^ threadFlags, []uint32{unix.CLONE_THREAD}},
		{unix.SYS_TGKILL, 0, allBits, []uint32{uint32(pid)}},
		// The clocks of other processes have negative numbers.
		{unix.SYS_CLOCK_GETTIME, 0, 1 << 31, []uint32{0}},
		{unix.SYS_CLOCK_NANOSLEEP, 0, allBits, []uint32{unix.CLOCK_REALTIME, unix.CLOCK_MONOTONIC}},
	}
	for _, call := range []uint32{
		unix.SYS_PPOLL, unix.SYS_EPOLL_PWAIT, unix.SYS_NANOSLEEP, unix.SYS_SCHED_YIELD,
		unix.SYS_MUNMAP, unix.SYS_BRK, unix.SYS_GETRANDOM, unix.SYS_GETTIMEOFDAY,
		unix.SYS_GETPID, unix.SYS_GETTID,
		unix.SYS_RT_SIGACTION, unix.SYS_RT_SIGPROCMASK, unix.SYS_RT_SIGRETURN, unix.SYS_SIGALTSTACK,
		unix.SYS_RESTART_SYSCALL, unix.SYS_RSEQ, unix.SYS_SET_ROBUST_LIST,
		unix.SYS_EXIT, unix.SYS_EXIT_GROUP,
	} {
		rules = append(rules, rule{call: call})
	}
	return rules
}

// Offsets in the kernel's seccomp_data. Both architectures have the low half of a number first.
const callOffset, archOffset, argsOffset = 0, 4, 16

// refused answers all other calls. They fail and do not kill, because libraries try some, such as
// opening a file of time zones. It must be ENOSYS: only then does the C library fall back from
// clone3, whose flags no filter can see, to clone.
const refused = unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)

// assemble returns the filter. The calls of a foreign ABI have other numbers, so they kill the
// process; those of x32 have a high bit set, and match no rule.
func assemble(rules []rule) []unix.SockFilter {
	filter := []unix.SockFilter{load(archOffset), skipIf(nativeArch(), 1, 0),
		answer(unix.SECCOMP_RET_KILL_PROCESS), load(callOffset)}

	for _, r := range rules {
		// Each path through a body answers, so the next rule still finds the call's number loaded.
		var body []unix.SockFilter
		if len(r.values) > 0 {
			body = append(body, load(argsOffset+8*r.arg),
				unix.SockFilter{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: r.mask})
			for i, v := range r.values {
				body = append(body, skipIf(v, len(r.values)-i, 0))
			}
			body = append(body, answer(refused))
		}
		body = append(body, answer(unix.SECCOMP_RET_ALLOW))
		filter = append(append(filter, skipIf(r.call, 0, len(body))), body...)
	}
	return append(filter, answer(refused))
}

func nativeArch() uint32 {
	if runtime.GOARCH == "arm64" {
		return unix.AUDIT_ARCH_AARCH64
	}
	return unix.AUDIT_ARCH_X86_64
}

func load(offset uint32) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
}

// skipIf skips one number of instructions if the loaded word equals v, and otherwise the other.
func skipIf(v uint32, equal, different int) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: v, Jt: uint8(equal),
		Jf: uint8(different)}
}

func answer(action uint32) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: action}
}
