package js

import (
	"context"
	"net"
	"os"
	"slices"

	"github.com/ringfence/ringfence/actor/js/program"
)

// DialWith lets fetch connect by a function, as it must in virtual time.
func (rt *Runtime) DialWith(dial func(ctx context.Context, network, address string) (net.Conn,
	error)) {
	rt.transport.dial = dial
}

// OnV8 says that the tests run on V8: see jstest.NewProgram.
var OnV8 = os.Getenv("RINGFENCE_TEST_ENGINE") == string(program.V8)

func init() {
	if OnV8 {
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
