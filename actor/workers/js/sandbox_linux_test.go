//go:build amd64 || arm64

package js_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// With RINGFENCE_TEST_ENGINE=sandbox, all tests of this package run in children. This file has
// those that concern only the sandbox. They count the children of the process, so none is parallel.

func newSandboxed(code string) *program.Program {
	p := jstest.NewProgram(code)
	p.Engine = program.Sandbox
	return p
}

// greeter counts its requests, so a child that had other code would show.
const greeter = `export default { fetch() {
	return new Response(null, { status: 200 + (globalThis.count = (globalThis.count ?? -1) + 1) })
} }`

func greet(rt *js.Runtime, tb testing.TB, p *program.Program) (status int, _ error) {
	r, err := rt.Fetch(tb.Context(), p, &js.Request{Method: "GET", URL: "http://site/"})
	if err != nil {
		return 0, err
	}
	return r.Status, nil
}

func newLoaderProgram() *program.Program {
	p := jstest.NewProgram(greeter)
	p.Local = []binding.Binding{{Kind: binding.Loader, Name: "LOADER"}}
	return p
}

func countChildren(t *testing.T) (n int) {
	files, _ := filepath.Glob("/proc/self/task/*/children")
	if len(files) == 0 {
		t.Skip("this kernel does not list children")
	}
	for _, file := range files {
		text, _ := os.ReadFile(file) // the thread may have ended
		n += len(strings.Fields(string(text)))
	}
	return n
}

// needSandbox skips under an emulator. Package sandbox tests that a real kernel confines a child.
func needSandbox(t *testing.T) {
	rt := js.New(js.Config{})
	defer rt.Close()
	if err := rt.CheckSandbox(); err != nil {
		t.Skip(err)
	}
}

func needOwnChildren(t *testing.T) {
	needSandbox(t)
	if js.OnV8 || js.InSandbox {
		t.Skip("children that are free of charge are never kept ready")
	}
	awaitCondition(t, "earlier children end", func() bool { return countChildren(t) == 0 })
}

func awaitReady(t *testing.T, rt *js.Runtime) (n int) {
	awaitCondition(t, "the ready children", func() (isSettled bool) {
		n, isSettled = rt.CountReady()
		return isSettled
	})
	return n
}

func TestChildrenAreReadyOnlyWhileALoaderIsBound(t *testing.T) {
	needOwnChildren(t)
	rt := js.New(js.Config{Budget: 1 << 30})
	defer rt.Close()
	plain := []*program.Program{jstest.NewProgram(greeter)}

	rt.Keep(plain)
	if _, err := greet(rt, t, plain[0]); err != nil || awaitReady(t, rt)+countChildren(t) > 0 {
		t.Fatalf("without a loader there are %d children: %v", countChildren(t), err)
	}
	alone := rt.Memory().Bytes["isolates"]

	rt.Keep(append(plain, newLoaderProgram()))
	if n := awaitReady(t, rt); n != js.MaxReady || rt.Memory().Bytes["isolates"] < alone+n<<23 {
		t.Errorf("%d children are ready, and the charges are %v", n, rt.Memory().Bytes)
	}

	rt.Keep(plain)
	awaitCondition(t, "the children end", func() bool { return countChildren(t) == 0 })
	if now := rt.Memory().Bytes["isolates"]; now != alone {
		t.Errorf("%d bytes stay charged", now-alone)
	}
}

func TestSmallBudgetKeepsNoChildReadyAndStillLoads(t *testing.T) {
	needOwnChildren(t)
	rt := js.New(js.Config{Budget: 64 << 20})
	defer rt.Close()
	rt.Keep([]*program.Program{newLoaderProgram()})
	if status, err := greet(rt, t, newSandboxed(greeter)); status != 200 || awaitReady(t, rt) > 0 {
		t.Errorf("got %d, %v, and %d ready children", status, err, awaitReady(t, rt))
	}
}

func TestBurstsOfLoadsLeaveNothingOver(t *testing.T) {
	needOwnChildren(t)
	countDescriptors := func() int { all, _ := os.ReadDir("/proc/self/fd"); return len(all) }
	descriptors, goroutines := countDescriptors(), runtime.NumGoroutine()
	rt := js.New(js.Config{Budget: 1 << 30})
	defer rt.Close()
	rt.Keep([]*program.Program{newLoaderProgram()})
	awaitReady(t, rt)

	var wg sync.WaitGroup
	for range 2 * js.MaxReady {
		wg.Go(func() {
			for range slowtest.Pick(2, 100) {
				if status, err := greet(rt, t, newSandboxed(greeter)); status != 200 {
					t.Errorf("got %d, %v", status, err)
				}
			}
		})
	}
	wg.Wait()

	rt.Close()
	awaitCondition(t, "all is given back", func() bool {
		return countChildren(t) == 0 && rt.Memory().Bytes["isolates"] == 0 &&
			countDescriptors() <= descriptors && runtime.NumGoroutine() <= goroutines
	})
}

func TestSandboxFailsOnlyTheCallThatBreaksIt(t *testing.T) {
	needSandbox(t)
	rt := js.New(js.Config{Memory: 16 << 20, Budget: 1 << 30,
		Logger: slog.New(slog.DiscardHandler)})
	defer rt.Close()
	neighbour := newSandboxed(greeter)
	count := 0
	for body, want := range map[string]string{
		`for (;;);`: "time limit",
		`for (const all = []; ; ) all.push(new Uint8Array(1 << 20))`: "memory",
	} {
		p := newSandboxed(`export default { fetch() { ` + body + ` } }`)
		if want == "time limit" {
			p.CPU = 100 * time.Millisecond
		}
		if _, err := greet(rt, t, p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", body, err)
		}
		if status, err := greet(rt, t, neighbour); status != 200+count {
			t.Errorf("after %s, the neighbour answers %d, %v", body, status, err)
		}
		count++
	}
}

func TestSandboxSurvivesAKilledChild(t *testing.T) {
	needOwnChildren(t)
	// This budget keeps no child ready, so the object's is the only one.
	p := pad{jstest.NewWith(t, js.Config{Isolates: 1, Budget: 64 << 20},
		newSandboxed(scratchpad)), t}
	p.want(`return this.add(1)`, "1")

	call := p.Ref("Pad/a").Start(t.Context(), "run", `this.add(1); console.log("loops"); for (;;);`)
	awaitCondition(t, "the loop", func() bool { return strings.Contains(p.Log(), "loops") })
	signalChild(t, syscall.SIGKILL)
	if err := call.Wait(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("got %v", err)
	}
	p.want(`return this.add(1)`, "2")
}

func TestKilledReadyChildFailsNoLoad(t *testing.T) {
	needOwnChildren(t)
	rt := js.New(js.Config{Budget: 1 << 30})
	defer rt.Close()
	rt.Keep([]*program.Program{newLoaderProgram()})
	awaitReady(t, rt)

	for _, child := range rt.ListReady() {
		if err := syscall.Kill(child.Pid(), syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		awaitCondition(t, "the exit is known", child.Exited)
	}
	if status, err := greet(rt, t, newSandboxed(greeter)); status != 200 {
		t.Errorf("got %d, %v", status, err)
	}
}

func TestSandboxJoinsModulesAndKeepsItsParsers(t *testing.T) {
	needSandbox(t)
	rt := js.New(js.Config{})
	defer rt.Close()
	vm, offered := rt.OpenSandbox(t)
	for _, name := range []string{"parseURL", "importKey", "runCodec", "writeHTML",
		"generateKeys"} {
		if offered[name] != nil {
			t.Errorf("the node offers %s", name)
		}
	}

	join := func(source string) (any, error) {
		return vm.Run(time.Minute, "join", "main.js", []any{[]any{"main.js", "js", source},
			[]any{"a.txt", "text", "hello"}})
	}
	_, err := join("export default ;")
	if err == nil || !strings.Contains(err.Error(), "SyntaxError") {
		t.Errorf("got %v", err)
	}
	result, err := join(`export { default } from "./a.txt"`)
	if !strings.Contains(fmt.Sprintf("%s", result), "hello") {
		t.Errorf("got %s, %v", result, err)
	}
}

// forbidSeccomp does what the unit of an earlier release does on an older systemd.
func forbidSeccomp() error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_SECCOMP, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	runtime.LockOSThread()
	err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER,
		unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errors.Join(err, errno)
	}
	return err
}

func TestLoadedCodeRunsUnconfinedOnlyIfAllowed(t *testing.T) {
	needSandbox(t)
	var log strings.Builder
	strict := js.New(js.Config{Logger: slog.New(slog.DiscardHandler)})
	defer strict.Close()
	lax := js.New(js.Config{Unconfined: true, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	defer lax.Close()

	if os.Getenv("RINGFENCE_TEST_NO_SECCOMP") == "" { // a filter is for good, so it needs a process
		if _, err := greet(lax, t, newSandboxed(greeter)); err != nil || log.Len() > 0 {
			t.Errorf("confinement is possible, but got %v and: %s", err, &log)
		}
		cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "RINGFENCE_TEST_NO_SECCOMP=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}

	if err := forbidSeccomp(); err != nil {
		t.Fatal(err)
	}
	err := strict.CheckSandbox()
	if err == nil || !strings.Contains(err.Error(), "SystemCallFilter") {
		t.Errorf("CheckSandbox returns %v", err)
	}
	if _, err := greet(strict, t, newSandboxed(greeter)); err == nil {
		t.Error("code has run unconfined")
	}
	for range 2 {
		if status, err := greet(lax, t, newSandboxed(greeter)); status != 200 {
			t.Errorf("got %d, %v", status, err)
		}
	}
	if n := strings.Count(log.String(), "without a sandbox"); n != 1 {
		t.Errorf("the log has %d warnings: %s", n, &log)
	}
}

// A load has a ready child, and includes its first request.
func BenchmarkSandbox(b *testing.B) {
	const code = `export default { fetch() { return new Response("hello") } }`
	for _, engine := range []program.Engine{program.QuickJS, program.Sandbox} {
		rt := js.New(js.Config{})
		defer rt.Close()
		fetch := func(b *testing.B, p *program.Program) {
			if _, err := greet(rt, b, p); err != nil {
				b.Fatal(err)
			}
		}
		p := jstest.NewProgram(code)
		p.Engine = engine
		fetch(b, p)

		b.Run(string(engine)+"/call", func(b *testing.B) {
			for b.Loop() {
				fetch(b, p)
			}
		})
		b.Run(string(engine)+"/load", func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				fresh := *p
				rt.Keep([]*program.Program{newLoaderProgram(), p, &fresh})
				for _, isSettled := rt.CountReady(); !isSettled; _, isSettled = rt.CountReady() {
					time.Sleep(time.Millisecond)
				}
				b.StartTimer()
				fetch(b, &fresh)
			}
		})
	}
}
