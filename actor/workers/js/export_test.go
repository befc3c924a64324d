package js

import (
	"context"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// DialWith lets fetch connect by a function, as it must in virtual time.
func (rt *Runtime) DialWith(dial func(ctx context.Context, network, address string) (net.Conn,
	error)) {
	rt.transport.dial = dial
}

// OnV8 says that the tests run on V8: see jstest.NewProgram.
var OnV8 = os.Getenv("RINGFENCE_TEST_ENGINE") == string(program.V8)

// InSandbox says that they run in the sandbox.
var InSandbox = os.Getenv("RINGFENCE_TEST_ENGINE") == string(program.Sandbox)

func init() {
	if OnV8 || InSandbox {
		childSize = 0
	}
}

// HasLostChild reports whether the exit of a child is known, and its isolate is still open.
func (rt *Runtime) HasLostChild() bool {
	return slices.ContainsFunc(rt.listIsolates(), (*isolate).isLost)
}

// CountSessions returns the instances that have used stubs, their sendings, and the mailboxes.
func (rt *Runtime) CountSessions() [3]int {
	all := &rt.sessions
	all.mu.Lock()
	defer all.mu.Unlock()
	return [3]int{len(all.parties), len(all.sendings), len(all.mailboxes)}
}

// LeaveLongPolls lets only n polls wait for news, as if other subscribers had the rest.
func (rt *Runtime) LeaveLongPolls(n int32) { rt.sessions.longPolls.Add(maxLongPolls - n) }

// KeepSlowObjects lets no object move for its CPU time, as if others had all places for slow ones.
func (rt *Runtime) KeepSlowObjects() {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	for i := range maxSlow {
		rt.suspects.slow[actor.ID{Class: "Other", Key: strconv.Itoa(i)}] = math.MaxInt64
	}
}

// GatherSteps lets no step of the only isolate begin until resume is called, so they run together.
func (rt *Runtime) GatherSteps() (count func() int, resume func()) {
	q := &rt.listIsolates()[0].queue
	q.mu.Lock()
	defer q.mu.Unlock()
	wake := q.wake
	q.wake = make(chan struct{}, 1)

	count = func() int {
		q.mu.Lock()
		defer q.mu.Unlock()
		return len(q.waiting)
	}
	return count, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.wake = wake
		notify(wake)
	}
}

// WatchStorage calls f before each get or put that reaches Go, in isolates that begin before undo
// is called. An error of f is that of the operation.
func WatchStorage(f func(name, key string, isAwaited bool) error) (undo func()) {
	get, put := storageFuncs["get"], storageFuncs["put"]
	storageFuncs["get"] = func(s *step, a engine.Args) (any, error) {
		_ = f("get", a.Text(1), true)
		return get(s, a)
	}
	storageFuncs["put"] = resetIfUnanswered(func(s *step, a engine.Args) (any, error) {
		if err := f("put", a.List(2).Text(0), !s.in.iso.vm.IsUnanswered()); err != nil {
			return nil, err
		}
		return put(s, a)
	})
	return func() { storageFuncs["get"], storageFuncs["put"] = get, put }
}

// HasSpare reports whether a spare child has started.
func (rt *Runtime) HasSpare() bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return rt.spare.process != nil
}

// ForbidSpare must be called before the first child starts. It orders a spare that never comes.
func (rt *Runtime) ForbidSpare() {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.spare.timer = time.NewTimer(0)
}
