package deploy

import (
	"errors"
	"time"
)

// A Worker with a loader needs a sandbox in each process that serves it. A deployment asks the
// members first, so that --allow-missing can leave the binding out. Each process checks again when
// it loads the announcement, which also covers gateways and rollbacks.

// sandboxer is an Engine that has Worker loaders.
type sandboxer interface {
	// CheckUpgraded fails while a member may run the previous release.
	CheckUpgraded() error
	// CheckSandbox fails if the process cannot run loaded code. It may start a process.
	CheckSandbox() error
}

// checkLoaders returns why this process refuses a new version that binds a loader.
func (f *Follower) checkLoaders() error {
	e, ok := f.engine.(sandboxer)
	if !ok {
		return errors.New("cannot load Workers: the program lacks that feature")
	}
	if err := e.CheckUpgraded(); err != nil {
		return errors.New("cannot load Workers yet: " + err.Error())
	}
	return e.CheckSandbox()
}

// sandboxCheckTime is how long the result of a sandboxCheck counts.
const sandboxCheckTime = time.Minute

// A sandboxCheck is the last one for doctor.
type sandboxCheck struct {
	at      time.Time
	problem string
}

// watchSandbox checks the sandbox while a running version needs it, because a process may have
// joined or restarted since the deployment. start runs the check beside the polls.
func (f *Follower) watchSandbox(v *view, start func(func())) {
	if !v.usesLoaders {
		f.sandbox.Store(nil)
		return
	}
	e, ok := f.engine.(sandboxer)
	last := f.sandbox.Load()
	if !ok || last != nil && time.Since(last.at) < sandboxCheckTime {
		return
	}

	begun := &sandboxCheck{at: time.Now(), problem: f.readSandboxProblem()}
	f.sandbox.Store(begun)
	start(func() {
		found := &sandboxCheck{at: begun.at}
		if err := e.CheckSandbox(); err != nil {
			found.problem = err.Error()
		}
		if f.sandbox.CompareAndSwap(begun, found) && found.problem != "" && begun.problem == "" {
			f.log.Error("cannot run the code that Workers load", "error", found.problem)
		}
	})
}

// readSandboxProblem returns why the loaders of running versions fail in this process, or "".
func (f *Follower) readSandboxProblem() string {
	if last := f.sandbox.Load(); last != nil {
		return last.problem
	}
	return ""
}
