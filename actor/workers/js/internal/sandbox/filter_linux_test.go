//go:build amd64 || arm64

package sandbox

import (
	"encoding/binary"
	"testing"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// decide runs the filter of process 100 in an interpreter, so these calls never reach the kernel.
func decide(t *testing.T, arch, call uint32, args ...uint32) uint32 {
	t.Helper()
	var raw []bpf.RawInstruction
	for _, f := range assemble(listRules(100)) {
		raw = append(raw, bpf.RawInstruction{Op: f.Code, Jt: f.Jt, Jf: f.Jf, K: f.K})
	}
	program, _ := bpf.Disassemble(raw)
	vm, err := bpf.NewVM(program)
	if err != nil {
		t.Fatal(err)
	}

	data := make([]byte, argsOffset+6*8) // the interpreter loads words as a network sends them
	binary.BigEndian.PutUint32(data[callOffset:], call)
	binary.BigEndian.PutUint32(data[archOffset:], arch)
	for i, a := range args {
		binary.BigEndian.PutUint32(data[argsOffset+8*i:], a)
	}
	action, err := vm.Run(data)
	if err != nil {
		t.Fatal(err)
	}
	return uint32(action)
}

func TestFilterChecksArguments(t *testing.T) {
	const thread = unix.CLONE_VM | unix.CLONE_SIGHAND | unix.CLONE_THREAD
	const allowed = unix.SECCOMP_RET_ALLOW
	for name, c := range map[string]struct {
		want, call uint32
		args       []uint32
	}{
		"a thread":            {allowed, unix.SYS_CLONE, []uint32{thread}},
		"a process":           {refused, unix.SYS_CLONE, []uint32{uint32(unix.SIGCHLD)}},
		"shared memory":       {refused, unix.SYS_CLONE, []uint32{unix.CLONE_VM}},
		"a namespace":         {refused, unix.SYS_CLONE, []uint32{thread | unix.CLONE_NEWNET}},
		"hidden flags":        {refused, unix.SYS_CLONE3, nil},
		"a signal to itself":  {allowed, unix.SYS_TGKILL, []uint32{100}},
		"a signal to another": {refused, unix.SYS_TGKILL, []uint32{101}},
		"a call as the pid":   {refused, unix.SYS_TGKILL, []uint32{unix.SYS_EXIT_GROUP}},
		"data":                {allowed, unix.SYS_MMAP, []uint32{0, 1, unix.PROT_WRITE}},
		"new code":            {refused, unix.SYS_MMAP, []uint32{0, 1, unix.PROT_EXEC | 1}},
		"data as code":        {refused, unix.SYS_MPROTECT, []uint32{0, 1, unix.PROT_EXEC}},
		"a private wait":      {allowed, unix.SYS_FUTEX, []uint32{0, 128}},
		"inherited priority":  {refused, unix.SYS_FUTEX, []uint32{0, 128 | 6}},
		"poisoned pages":      {refused, unix.SYS_MADVISE, []uint32{0, 1, unix.MADV_HWPOISON}},
		"another's clock":     {refused, unix.SYS_CLOCK_GETTIME, []uint32{^uint32(13)}},
		"x32":                 {refused, 1<<30 | unix.SYS_READ, nil},
	} {
		if got := decide(t, nativeArch(), c.call, c.args...); got != c.want {
			t.Errorf("%s: got %#x, want %#x", name, got, c.want)
		}
	}
}

func TestFilterKillsForAForeignABI(t *testing.T) {
	for _, arch := range []uint32{unix.AUDIT_ARCH_I386, unix.AUDIT_ARCH_ARM} {
		if got := decide(t, arch, unix.SYS_READ); got != unix.SECCOMP_RET_KILL_PROCESS {
			t.Errorf("architecture %#x: got %#x", arch, got)
		}
	}
}

func TestFilterRefusesAllThatItDoesNotList(t *testing.T) {
	listed := map[uint32]bool{}
	for _, r := range listRules(100) {
		listed[r.call] = true
	}
	for call := range uint32(600) {
		if got := decide(t, nativeArch(), call); !listed[call] && got != refused {
			t.Errorf("call %d: got %#x", call, got)
		}
	}
}
