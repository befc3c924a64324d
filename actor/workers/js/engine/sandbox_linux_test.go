//go:build amd64 || arm64

package engine

import (
	"bufio"
	"errors"
	"io"
	"math"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
	"github.com/ringfence/ringfence/actor/workers/js/internal/sandbox"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// These tests play a child that the code has taken over. It has no engine, and answers each order
// as the export's entry in misdeeds says.

const rogueName, sinkName = "rogue", "sink"

func init() {
	sandbox.Main(rogueName, serveRogue)
	sandbox.Main(sinkName, func(link io.ReadWriter) error {
		_, err := io.Copy(io.Discard, link)
		return err
	})
}

func serveRogue(link io.ReadWriter) error {
	s := &server{vm: &VM{served: true}, in: bufio.NewReader(link), link: link,
		indices: map[string]int{}}
	for {
		switch op, a := s.receive(); op {
		case opStart:
			for i, name := range a.List(0) {
				s.indices[name.(string)] = i
			}
			s.queue(opEnd, 0, 0)
		case opStep:
			misdeeds[a.Text(3)](s)
		case opCall, opRun:
			misdeeds[a.Text(0)](s)
		case opCollect:
			misdeeds["call"](s)
		}
	}
}

func (s *server) post(name string, args ...any) { s.queueCall(opPost, s.indices[name], args...) }

func (s *server) repeat(name string, args ...any) {
	for {
		s.post(name, args...)
		if len(s.out) > smallBuffer {
			s.flush()
		}
	}
}

func (s *server) sendRaw(op int, content ...byte) {
	s.out = append(little.AppendUint32(s.out, uint32(headSize+len(content))), byte(op))
	s.out = append(s.out, content...)
}

// occupy touches memory that Go does not know of.
func occupy(size, flags int) []byte {
	b, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANONYMOUS|flags)
	if err != nil {
		panic("out of memory")
	}
	for i := 0; i < size; i += 4096 {
		b[i] = 1
	}
	return b
}

var misdeeds = map[string]func(*server){
	"nothing": func(s *server) { s.queue(opEnd, 0, 0) },
	"call":    func(s *server) { s.post("echo"); s.queue(opEnd, 0, 0) },
	"nonsense": func(s *server) {
		s.post("$free", []any{1, -1, 1e300, "a"})
		s.post("close", &Native{Value: proxyKey(7)})
		s.post("$code", "a", "loaded.js")
		s.post("$code")
		s.post("$route", -5, math.NaN())
		s.post("$heap", -1e15)
		s.queue(opEnd, -1e15, 1e15)
	},
	"function":    func(s *server) { s.queueCall(opCall, 99) },
	"kind":        func(s *server) { s.queue(opStep, 0, s.indices["echo"]) },
	"label":       func(s *server) { s.vm.now.label = strings.Repeat("a", 1<<20); s.post("echo") },
	"text":        func(s *server) { s.sendRaw(opEnd, tagText, 1, 0, 0, 0, 0xff) },
	"plain data":  func(s *server) { s.post("echo", Object{"a", 1}) },
	"long list":   func(s *server) { s.sendRaw(opEnd, tagList, 0xff, 0xff, 0xff, 0x7f) },
	"large frame": func(s *server) { s.out = append(s.out, 0, 0, 0, 0x10, opEnd) },
	"many items":  func(s *server) { s.post("echo", make([]any, 4<<20)) },
	"nesting":     func(s *server) { s.queueCall(opCall, s.indices["nest"], "nesting") },
	"collection":  func(s *server) { s.queueCall(opCall, s.indices["collect"]) },
	"routes":      func(s *server) { s.repeat("$route", 7, 1) },
	"flood":       func(s *server) { s.repeat("echo") },
	"hidden":      func(s *server) { occupy(64<<20, unix.MAP_PRIVATE); s.queue(opEnd, 0, 0) },
	"private":     func(s *server) { occupy(200<<20, unix.MAP_PRIVATE); s.queue(opEnd, 0, 0) },
	"shared":      func(s *server) { occupy(200<<20, unix.MAP_SHARED); s.queue(opEnd, 0, 0) },
	"silence":     func(*server) {},
	"loop": func(*server) {
		for {
			runtime.Gosched()
		}
	},
	"threads": func(*server) {
		for range 70 {
			go func() { runtime.LockOSThread(); select {} }()
		}
	},
	"trickle": func(s *server) {
		for s.out = append(s.out, 0, 0, 0x10, 0, opEnd); ; s.out = append(s.out, 0) {
			s.flush()
			time.Sleep(time.Second)
		}
	},
	"restless": func(s *server) {
		s.queue(opEnd, 0, 0)
		for s.flush(); ; {
			runtime.Gosched()
		}
	},
	"addresses": func(s *server) {
		_, err := unix.Mmap(-1, 0, 4<<30, unix.PROT_READ, unix.MAP_ANONYMOUS|unix.MAP_PRIVATE)
		s.queue(opEnd, 0, 0, errors.Is(err, unix.ENOMEM))
	},
}

func startChildNamed(t testing.TB, name string) *process.Child {
	t.Helper()
	p, unconfined, err := sandbox.Start(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	if unconfined != nil {
		t.Skip(unconfined)
	}
	return p
}

// configureRogue returns the node's functions for the VM at vm.
func configureRogue(t testing.TB, vm **VM, p *process.Child) Config {
	loaded := &Module{Name: "loaded.js", Source: []byte("export default 1")}
	t.Cleanup(func() {
		if loaded.compiled.Load() != nil {
			t.Error("the node has parsed a module that is not the runtime's")
		}
	})
	return Config{Memory: 16 << 20, Sandbox: func() (*process.Child, error) { return p, nil },
		Failure: func(err error) []any { return []any{err.Error()} },
		Module: func(_, name string) *Module {
			return map[string]*Module{loaded.Name: loaded}[name]
		},
		Route: func(Owner) Route { return Park },
		Funcs: map[string]Func{
			"echo":    func(a Args) (any, error) { return a.Any(0), nil },
			"fail":    func(a Args) (any, error) { return nil, errors.New(a.Text(0)) },
			"open":    func(Args) (any, error) { return &Native{Size: 100}, nil },
			"close":   func(a Args) (any, error) { a.Native(0).Close(); return nil, nil },
			"nest":    func(a Args) (any, error) { return (*vm).Call(a.Text(0)) },
			"collect": func(Args) (any, error) { return nil, (*vm).Collect() },
		}}
}

func newRogue(t *testing.T, occupied func(int)) (vm *VM) {
	t.Helper()
	cfg := configureRogue(t, &vm, startChildNamed(t, rogueName))
	cfg.Occupied = occupied
	vm, err := New(cfg, &Module{Name: "runtime:main.js"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(vm.Close)
	return vm
}

func TestNodeEndsARogueChild(t *testing.T) {
	for misdeed, want := range map[string]error{
		"call": nil, "nonsense": nil,
		"function": errMalformed, "kind": errMalformed, "label": errMalformed, "text": errMalformed,
		"plain data": errMalformed, "long list": errMalformed, "nesting": errMalformed,
		"collection":  errMalformed,
		"large frame": ErrMemory, "many items": ErrMemory, "routes": ErrMemory,
		"private": ErrMemory, "shared": ErrMemory,
		"flood": ErrTime, "loop": ErrTime,
		"silence": errStalled, "trickle": errStalled,
	} {
		t.Run(misdeed, func(t *testing.T) {
			limit := time.Hour
			switch want {
			case errStalled:
				slowtest.Only(t)
				t.Parallel()
			case ErrTime:
				limit = 50 * time.Millisecond
			}
			vm := newRogue(t, nil)
			if err := vm.Step(limit, misdeed); err != want || vm.Used() < 0 {
				t.Errorf("got %v and a size of %d, want %v", err, vm.Used(), want)
			}
		})
	}
}

func TestToolCallsNoFunction(t *testing.T) {
	vm := newRogue(t, nil)
	if _, err := vm.Run(time.Hour, "nothing"); err != nil {
		t.Fatal(err)
	}
	if _, err := vm.Run(time.Hour, "call"); err != errMalformed {
		t.Errorf("got %v", err)
	}
}

func TestNodeChargesWhatAChildHides(t *testing.T) {
	var overhead int
	vm := newRogue(t, func(n int) { overhead = n })
	before := overhead
	if err := vm.Step(time.Hour, "hidden"); err != nil || before == 0 || overhead < before+60<<20 {
		t.Errorf("the charge went from %d to %d bytes: %v", before, overhead, err)
	}
	vm.Close()
	if overhead != 0 {
		t.Errorf("%d bytes stay charged", overhead)
	}
}

func TestKernelLimitsAChildsMemory(t *testing.T) {
	if refused, err := newRogue(t, nil).Call("addresses"); refused != true {
		t.Errorf("the child has mapped 4 GiB: %v", err)
	}
}

func TestNodeEndsAChildWithManyThreads(t *testing.T) {
	if slowtest.Instrumented {
		t.Skip("with cgo, the stacks of the threads may reach the limit of memory first")
	}
	err := newRogue(t, nil).Step(time.Hour, "threads")
	if !errors.Is(err, ErrBroken) || errors.Is(err, errStalled) {
		t.Errorf("got %v", err)
	}
}

func TestNodeEndsAChildThatWorksBetweenSteps(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	vm := newRogue(t, nil)
	if err := vm.Step(time.Hour, "restless"); err != nil {
		t.Fatal(err)
	}
	tick := time.Tick(10 * time.Millisecond)
	for !vm.IsLost() && vm.child.ReadCPU() < 10*time.Second {
		<-tick
	}
	err := vm.Step(time.Second, "nothing")
	if err == nil || !strings.Contains(err.Error(), "between") {
		t.Errorf("got %v", err)
	}
}

func TestLongStepLowersAChildsPriority(t *testing.T) {
	readNice := func(pid int) int {
		priority, _ := unix.Getpriority(unix.PRIO_PROCESS, pid)
		return 20 - priority
	}
	vm := newRogue(t, nil)
	pid := vm.child.Pid()
	if err := vm.Step(time.Hour, "nothing"); err != nil || readNice(pid) != readNice(0) {
		t.Fatalf("after a short step its niceness is %d: %v", readNice(pid), err)
	}

	vm.cfg.Stopped = func() bool { return readNice(pid) >= 10 }
	if err := vm.Step(time.Minute, "loop"); err != errClosed {
		t.Errorf("its niceness is %d after: %v", readNice(pid), err)
	}
}

// The input is what a child sends in one step. The VM recovers from all panics, but its error then
// has a stack.
func FuzzSandboxFrames(f *testing.F) {
	sink := startChildNamed(f, sinkName)
	s := &server{vm: &VM{served: true}}
	for index := range 10 {
		s.queueCall(opCall, index, "loaded.js", []any{1, "é"}, []byte{1})
		s.queueCall(opPost, index, &Native{Value: proxyKey(1)}, 1e9)
		s.queue(opEnd, 1<<20, 0, nil, "thrown", "stack")
		f.Add(s.out)
		s.out = nil
	}
	s.queue(opEnd)

	var vm *VM
	cfg := configureRogue(f, &vm, sink)
	f.Fuzz(func(t *testing.T, input []byte) {
		// The node would wait for the rest of a frame, and for the end of each order.
		whole := 0
		for len(input)-whole >= headSize {
			size := max(int(little.Uint32(input[whole:])), headSize)
			if size > len(input)-whole {
				break
			}
			whole += size
		}
		in := append([]byte{}, input[:whole]...)
		for range whole/headSize + 1 {
			in = append(in, s.out...)
		}

		vm = &VM{cfg: cfg, mainName: "runtime:main.js",
			natives: natives{open: map[uintptr]*Native{}},
			child:   &child{Child: sink, in: in, childMemory: childMemory{limit: cfg.Memory}}}
		vm.nameChildFuncs()
		err := vm.Step(time.Hour, "step")
		if errors.Is(err, ErrBroken) && err != errMalformed && err != ErrMemory || vm.Used() < 0 {
			t.Fatalf("the size is %d after: %v", vm.Used(), err)
		}
	})
}
