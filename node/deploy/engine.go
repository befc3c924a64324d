package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// describeSelf returns what this node can do. It looks for Node.js and checks the sandbox only if
// the request asks for that, because each starts a process.
func (s *Service) describeSelf(q *request) member {
	self := s.self
	if q.WithV8 && s.follower != nil {
		self.NoV8 = s.follower.findV8().problem
	}
	if q.WithLoaders && s.follower != nil {
		if err := s.follower.checkLoaders(); err != nil {
			self.NoLoaders = err.Error()
		}
	}
	return self
}

// v8Finder is an Engine that may be able to run V8.
type v8Finder interface {
	FindV8() (version string, _ error)
}

// nodeJS is the result of a search for Node.js. One of its fields is empty.
type nodeJS struct{ version, problem string }

func (f *Follower) findV8() nodeJS {
	e, ok := f.engine.(v8Finder)
	if !ok {
		return nodeJS{problem: "cannot run V8: its program lacks that engine"}
	}
	version, err := e.FindV8()
	if err != nil {
		return nodeJS{problem: err.Error()}
	}
	return nodeJS{version: version}
}

// watchV8 looks for Node.js again if a running version needs it. The search may take long, so start
// runs it beside the polls, one at a time.
func (f *Follower) watchV8(v *view, start func(func())) {
	if !v.usesV8 || !f.searching.CompareAndSwap(false, true) {
		return
	}
	start(func() {
		defer f.searching.Store(false)
		found := f.findV8()
		if old := f.nodeJS.Swap(&found); found.problem != "" && (old == nil || *old != found) {
			f.log.Error("cannot run the Workers that use V8", "error", found.problem)
		}
	})
}

// readNodeJS returns the result of the last search, or nothing if no running version uses V8.
func (f *Follower) readNodeJS() nodeJS {
	if v, found := f.view.Load(), f.nodeJS.Load(); v != nil && v.usesV8 && found != nil {
		return *found
	}
	return nodeJS{}
}

// UsesV8 reports whether a running version does.
func (f *Follower) UsesV8() bool {
	v := f.view.Load()
	return v != nil && v.usesV8
}

// LacksEngine reports whether a version runs on V8, and this node has no fit Node.js. It does not
// block.
func (s *Service) LacksEngine() bool {
	return s.follower != nil && s.follower.readNodeJS().problem != ""
}

// loadProgram loads one program of an announcement, unless the process runs it already.
func (f *Follower) loadProgram(ctx context.Context, p *plan.Pending, code *program.Program,
	isRunning bool) error {
	// Other changes must pass, such as that of a secret, or the way to a version without a loader.
	if binding.HasLoader(code.Local) && code.Version == p.Chosen() && !isRunning {
		if err := f.checkLoaders(); err != nil {
			return err
		}
	}
	if code.Engine == program.V8 {
		switch problem := f.findV8().problem; {
		case problem != "" && p.ChoosesV8():
			return errors.New(problem)
		case problem != "": // that must not stop the change of a secret, or the way back to QuickJS
			return nil
		}
	}
	if isRunning {
		return nil
	}
	exports, err := f.engine.Load(ctx, code)
	if err == nil {
		f.trials.noteAttempt(code)
	} else if p.ChangesSecrets() && f.awaitsSecrets(ctx, code) {
		return nil // otherwise two secrets that it reads at the top level could not be set in turn
	}
	if err != nil || code.Engine != program.V8 {
		return err
	}
	// A command without Node.js cannot load the code, and takes each of its exports for a class.
	var others []string
	for _, c := range code.Classes {
		if c.Export != "" && !slices.Contains(exports.Classes, c.Export) {
			others = append(others, c.Export)
		}
	}
	slices.Sort(others)
	if len(others) > 0 {
		return fmt.Errorf("the code exports no class %s; export it, or correct the Wrangler file",
			strings.Join(others, ", "))
	}
	return nil
}

// awaitsSecrets reports whether code still lacks secrets, and its running version does not load
// either.
func (f *Follower) awaitsSecrets(ctx context.Context, code *program.Program) bool {
	if len(code.Omitted) == 0 {
		return false
	}
	for _, p := range f.view.Load().programs {
		if p.Worker == code.Worker && p.Version == code.Version {
			_, err := f.engine.Load(ctx, p)
			return err != nil
		}
	}
	return false
}
