package engine

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"runtime/debug"
	"slices"
	"strings"
)

// Guest is what a child in the sandbox has of its own.
type Guest struct {
	// Config needs Module, which must find what it finds in the node, and Failure.
	// Its functions run in the child, unless the node offers one
	// of the same name.
	Config
	// Main is the node's main module.
	Main *Module
	// Tools are what VM.Run calls.
	Tools map[string]Func
	// Posted names the node's functions whose results and errors do not matter. A call travels with
	// the next frame. They must neither enter the VM nor return a Native.
	Posted []string
	// Flushed names posted functions that are sent at once, because the step may never end.
	Flushed []string
}

// server is the child's end of the sandbox.
type server struct {
	Guest
	vm   *VM
	in   *bufio.Reader
	link io.Writer
	out  []byte // frames that are not sent yet

	main    value          // linked
	indices map[string]int // of the node's functions
	unused  []any          // the keys of proxies that were collected
	told    int            // the size of the heap, as the node knows it
}

// tellEvery is the growth of the heap that the node learns at once, so that its budget can end the
// step.
const tellEvery = 4 << 20

// Serve makes the zero VM vm carry out the orders of a node, whose Config.Sandbox has returned this
// process. It returns when the link or the VM has broken; the process must then end.
func (vm *VM) Serve(link io.ReadWriter, g Guest) (err error) {
	s := &server{Guest: g, vm: vm, in: bufio.NewReaderSize(link, smallBuffer), link: link}
	vm.served = true
	defer func() {
		if p := recover(); p != nil {
			if err, _ = p.(error); !errors.Is(err, ErrBroken) {
				panic(p)
			}
		}
	}()
	for {
		s.obey(s.receive())
	}
}

// obey carries out an order of the node.
func (s *server) obey(op int, a Args) {
	vm := s.vm
	var result any
	var err error
	switch op {
	case opPrepare:
		s.prepare(a)
		return
	case opStart:
		err = s.start(a)
	case opStep:
		vm.SetOwner(Owner{a.Int(0), a.Int(1)})
		vm.SetLabel(a.Text(2))
		vm.SetMemory(a.Int(5))
		err = vm.Step(0, a.Text(3), a.List(4)...)
	case opImport:
		result, err = vm.Import(0, &Module{Name: a.Text(0), Source: a.Bytes(2)}, a.Text(1))
	case opCall:
		result, err = vm.Call(a.Text(0), a.List(1)...)
	case opCollect:
		err = vm.Collect()
		debug.FreeOSMemory()
	case opRun:
		result, err = s.runTool(a.Text(0), a.List(1))
	case opPost:
		defer vm.SetMemory(vm.cfg.Memory)
		vm.SetMemory(math.MaxInt) // the last step may have left no room
		vm.Post(a.Text(0), a.List(1)...)
		return
	case opResume:
		vm.Resume(Owner{a.Int(0), a.Int(1)})
		return
	case opAbandon:
		vm.Abandon(a.Int(0))
		return
	}
	if errors.Is(err, ErrBroken) {
		panic(err)
	}

	s.postUnused()
	s.told = vm.Used()
	s.queue(opEnd, append([]any{s.told, 0}, describeOutcome(result, err)...)...)
}

// start gets the names of the node's functions, the limit of memory, and Config.LastMatch.
func (s *server) start(a Args) error {
	vm, cfg, limit := s.vm, s.Config, a.Int(1)
	cfg.Memory = limit
	cfg.LastMatch = a.Bool(2)
	cfg.Module = s.findModule
	cfg.Failure = s.describeFailure
	cfg.Route = func(o Owner) Route {
		route, _ := s.call(s.indices["$route"], o.Instance, o.Scope)
		return Route(Args{route}.Int(0))
	}
	cfg.Matching = func(bytes int) bool { return bytes <= limit }
	cfg.Resized = func(used int) {
		if used >= s.told+tellEvery {
			s.postHeap()
			s.flush()
		}
	}
	debug.SetMemoryLimit(int64(max(cfg.Memory, 64<<20))) // Go's garbage counts against the process

	cfg.Funcs = map[string]Func{}
	maps.Copy(cfg.Funcs, s.Funcs)
	s.indices = map[string]int{}
	for i, name := range a.List(0) {
		name := name.(string)
		s.indices[name] = i
		if !strings.HasPrefix(name, "$") {
			cfg.Funcs[name] = s.bind(name, i)
		}
	}

	vm.cfg = cfg
	return vm.guard(func() (err error) {
		vm.applyConfig()
		vm.main, err = vm.runLinked(s.main)
		return err
	})
}

func (s *server) runTool(name string, args Args) (any, error) {
	tool := s.Tools[name]
	if tool == nil {
		return nil, fmt.Errorf("the sandbox has no tool %q", name)
	}
	return tool(args)
}

// nodeFailure is the error of one of the node's functions, as its Config.Failure has described it.
type nodeFailure []any

func (nodeFailure) Error() string { return "a function of the node has failed" }

func (s *server) describeFailure(err error) []any {
	if f, ok := err.(nodeFailure); ok {
		return f
	}
	return s.Failure(err)
}

func (s *server) bind(name string, index int) Func {
	flushes := slices.Contains(s.Flushed, name)
	if !flushes && !slices.Contains(s.Posted, name) {
		return func(a Args) (any, error) { return s.call(index, a...) }
	}
	return func(a Args) (any, error) {
		s.queueCall(opPost, index, a...)
		if flushes || len(s.out) > smallBuffer {
			s.flush()
		}
		return Undefined{}, nil
	}
}

// call calls a function of the node, and obeys the orders that come before its result.
func (s *server) call(index int, args ...any) (any, error) {
	s.postUnused()
	if used := s.vm.Used(); max(used-s.told, s.told-used) >= reportEvery {
		s.postHeap()
	}
	s.queueCall(opCall, index, args...)

	for {
		switch op, a := s.receive(); op {
		case opReturn:
			return a.Any(1), nil
		case opThrow:
			if a.Bool(2) {
				s.vm.Halt()
			}
			return nil, nodeFailure(a.List(1))
		default:
			s.obey(op, a)
		}
	}
}

func (s *server) postHeap() {
	s.told = s.vm.Used()
	s.queueCall(opPost, s.indices["$heap"], s.told)
}

func (s *server) postUnused() {
	if len(s.unused) > 0 {
		s.queueCall(opPost, s.indices["$free"], s.unused)
		s.unused = nil
	}
}

// proxyKey is the Value of a Native that stands for one of the node's.
type proxyKey uint32

func (s *server) newProxy(key uint32) *Native {
	return &Native{Value: proxyKey(key), Free: func() { s.unused = append(s.unused, int(key)) }}
}

// appendProxy appends null for a Native that is closed, or the child's own.
func appendProxy(b []byte, n *Native) []byte {
	if n != nil {
		if key, ok := n.Value.(proxyKey); ok {
			return appendHead(b, tagNative, int(key))
		}
	}
	return append(b, tagNull)
}

func (s *server) queueCall(op, index int, args ...any) {
	s.queue(op, 0, index, s.vm.Orphaned(), s.vm.Label(), args)
}

func (s *server) queue(op int, values ...any) { s.out = s.vm.appendFrame(s.out, op, values) }

func (s *server) flush() {
	if len(s.out) == 0 {
		return
	}
	_, err := s.link.Write(s.out)
	checkLink(err)
	if s.out = s.out[:0]; cap(s.out) > largeBuffer {
		s.out = nil
	}
}

// receive returns the node's next frame. It sends the queued ones before it waits.
func (s *server) receive() (op int, values Args) {
	if s.in.Buffered() == 0 {
		s.flush()
	}
	head, err := s.in.Peek(headSize)
	checkLink(err)
	size, op := int(little.Uint32(head)), int(head[headSize-1])

	var frame []byte
	if size <= s.in.Size() {
		frame, err = s.in.Peek(size)
		_, _ = s.in.Discard(len(frame)) // it keeps the bytes until the next read
	} else {
		frame = make([]byte, size)
		_, err = io.ReadFull(s.in, frame)
	}
	checkLink(err)

	d := decoder{rest: frame[headSize:], room: math.MaxInt, fromNode: s}
	return op, d.readValue(0).([]any)
}

func checkLink(err error) {
	if err != nil {
		panic(fmt.Errorf("%w: its node has gone: %w", ErrBroken, err))
	}
}

// Owner returns the owner of the running code.
func (vm *VM) Owner() Owner { return vm.now.Owner }
