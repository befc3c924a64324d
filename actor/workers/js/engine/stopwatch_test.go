package engine

import (
	"crypto/sha512"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func newVMWithFunc(t testing.TB, f func()) *VM {
	t.Helper()
	vm, err := New(Config{Memory: 64 << 20, V8: findTestEngine(t),
		Module: func(_, _ string) *Module { return testLibrary },
		Funcs:  map[string]Func{"f": func(Args) (any, error) { f(); return nil, nil }}}, testMain)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(vm.Close)
	return vm
}

// The loops are too short for the engine's own polls. The watchdog must ignore virtual time.
// Each program would run far longer than two v8.Ticks, which is when a child is first checked.
func TestTimeLimitCoversSlowFunctions(t *testing.T) {
	data := make([]byte, 2<<20)
	for _, code := range []string{
		`for (let i = 0; i < 2000; i++) __host.f()`,
		`const a = Array(2e6); for (let i = 0; i < 2000; i++) a.includes(1)`, // allocates nothing
		`let a = [1e-300]; for (let i = 0; i < 22; i++) a = [a, a]; JSON.stringify(a)`,
	} {
		synctest.Test(t, func(t *testing.T) {
			vm := newVMWithFunc(t, func() { sha512.Sum512(data) })
			err := vm.Step(time.Millisecond, "run", code)
			if !errors.Is(err, ErrTime) || vm.Spent() <= time.Millisecond {
				t.Errorf("%s: got %v after %v", code, err, vm.Spent())
			}
		})
	}
}

func TestWaitingIsNoCPUTime(t *testing.T) {
	const limit = 50 * time.Millisecond
	disk := time.NewTicker(limit / 2)
	defer disk.Stop()
	vm := newVMWithFunc(t, func() { <-disk.C })
	if err := vm.Step(limit, "run", `for (let i = 0; i < 5; i++) __host.f()`); err != nil {
		t.Error(err)
	}
}

func TestOnlyTheFirstCollectionIsFree(t *testing.T) {
	needQuickJS(t)
	var vm *VM
	var spent []time.Duration
	vm = newVMWithFunc(t, func() {
		vm.checkLimits()
		spent = append(spent, vm.Spent())
	})
	err := vm.Step(0, "run", `const a = []; __host.f()
		for (const n of [1e6, 4e6]) { a.push(new ArrayBuffer(n), {}); __host.f() }`)
	if err != nil || !vm.watch.excused || spent[2] <= spent[1] {
		t.Errorf("got %v; excused: %v, spent: %v", err, vm.watch.excused, spent)
	}
}

func TestOneLongCallIsMeasuredTheNextTime(t *testing.T) {
	data := make([]byte, 4<<20)
	vm := newVMWithFunc(t, func() {
		sha512.Sum512(data)
		for range maxIgnored + 2 {
			alertLongSteps()
		}
	})
	if err := vm.Step(0, "run", `__host.f()`); err != nil {
		t.Fatal(err)
	}
	if err := vm.Step(time.Millisecond, "run", `__host.f()`); !errors.Is(err, ErrTime) {
		t.Errorf("got %v after %v", err, vm.Spent())
	}
}

// BenchmarkParallelCalls shows with -cpu 1,2 whether VMs share a lock.
func BenchmarkParallelCalls(b *testing.B) {
	b.RunParallel(func(pb *testing.PB) {
		vm := newVMWithFunc(b, nil)
		for pb.Next() {
			err := vm.Step(0, "run", `(function f(n) { return n < 2 || f(n-1) + f(n-2) })(24)`)
			if err != nil {
				b.Error(err)
			}
		}
	})
}
