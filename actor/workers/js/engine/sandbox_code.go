package engine

import (
	"cmp"
	"errors"
	"sync"

	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
)

// A child in the sandbox gets the runtime's modules as bytecode, which loads many times faster than
// source. Bytecode travels only that way, because the engine trusts it. And the node compiles only
// the runtime: its parser must never see loaded code.

type findFunc = func(from, name string) *Module

// preparingMemory is the limit of a VM that only reads the runtime's modules.
const preparingMemory = 128 << 20

// Prepare lets a child that calls Serve start its engine and read the main module, which takes most
// of the time of New. It runs no code. find is Config.Module.
func Prepare(p *process.Child, main *Module, find func(from, name string) *Module) error {
	frame, err := makePreparation(main, find)
	for err == nil && p.Waited() < process.StartTime {
		var n int
		if len(frame) > 0 {
			n, err = p.Write(frame)
			frame = frame[n:]
		} else if n, err = p.Read(make([]byte, 1)); n > 0 {
			return nil
		}
	}
	return cmp.Or(err, errors.New("its process does not answer"))
}

// compiling lets a burst of children have each module parsed once.
var compiling sync.Mutex

// makePreparation returns the frame with the code of main and of all that it imports.
func makePreparation(main *Module, find findFunc) ([]byte, error) {
	compiling.Lock()
	defer compiling.Unlock()
	if main.preparation != nil {
		return main.preparation, nil
	}

	modules, err := precompile(main, main.Name, find)
	if err != nil {
		return nil, err
	}
	var all []any
	for _, m := range modules {
		all = append(all, m.describe())
	}
	main.preparation = new(VM).appendFrame(nil, opPrepare, all)
	return main.preparation, nil
}

// describeCode is Module.describe for one of the runtime's modules that may not be compiled yet.
func describeCode(m *Module, mainName string, find findFunc) []any {
	compiling.Lock()
	defer compiling.Unlock()
	if m.compiled.Load() == nil {
		_, _ = precompile(m, mainName, find) // the child then parses the source, and reports that
	}
	return m.describe()
}

// precompile compiles a module and all that it imports, and returns those by name.
func precompile(m *Module, mainName string, find findFunc) (map[string]*Module, error) {
	vm := new(VM)
	defer vm.Close()
	err := vm.open(Config{Memory: preparingMemory, Module: find}, mainName, func() error {
		vm.startEngine()
		vm.modules[m.Name] = m
		_, err := vm.link(m)
		return err
	})
	return vm.modules, err
}

// describe returns the name, the bytecode, and whether that has a large regular expression.
func (m *Module) describe() []any {
	if code := m.compiled.Load(); code != nil {
		return []any{m.Name, *code, m.hasLargeRegExp.Load()}
	}
	return []any{m.Name}
}

// The rest of this file runs in the child.

// adopt takes the result of describe.
func (m *Module) adopt(described Args) {
	if code := described.Bytes(1); code != nil {
		m.hasLargeRegExp.Store(described.Bool(2))
		m.compiled.Store(&code)
	}
}

// prepare is the other end of Prepare, and answers with one byte.
func (s *server) prepare(modules Args) {
	described := map[string]Args{}
	for i := range modules {
		described[modules.List(i).Text(0)] = modules.List(i)
	}
	find := func(from, name string) *Module {
		m := s.Module(from, name)
		if m != nil {
			m.adopt(described[m.Name])
		}
		return m
	}

	vm := s.vm
	s.Main.adopt(described[s.Main.Name])
	err := vm.open(Config{Memory: preparingMemory, Module: find}, s.Main.Name, func() (err error) {
		vm.startEngine()
		s.main, err = vm.link(s.Main)
		return err
	})
	if err != nil {
		panic(err)
	}
	s.out = append(s.out, 0)
}

// findModule asks the node for the code of a module that is imported later.
func (s *server) findModule(from, name string) *Module {
	m := s.Module(from, name)
	if m != nil && m.compiled.Load() == nil {
		code, _ := s.call(s.indices["$code"], from, name)
		m.adopt(Args{code}.List(0))
	}
	return m
}
