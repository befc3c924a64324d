package js_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// findChild returns the only child of the test's process. So these tests are not parallel, and have
// no spare child.
func findChild(t *testing.T) int {
	t.Helper()
	var children []string
	files, _ := filepath.Glob("/proc/self/task/*/children")
	for _, file := range files {
		text, _ := os.ReadFile(file) // the thread may have ended
		children = append(children, strings.Fields(string(text))...)
	}
	if len(files) == 0 {
		t.Skip("this kernel does not list children")
	} else if len(children) != 1 {
		return 0
	}
	pid, _ := strconv.Atoi(children[0])
	return pid
}

func awaitCondition(t *testing.T, what string, holds func() bool) {
	t.Helper()
	tick := time.Tick(5 * time.Millisecond)
	for end := time.Now().Add(time.Minute); !holds(); <-tick {
		if time.Now().After(end) {
			t.Fatal("timed out: " + what)
		}
	}
}

func signalChild(t *testing.T, signal syscall.Signal) {
	t.Helper()
	pid := 0
	awaitCondition(t, "earlier children end", func() bool { pid = findChild(t); return pid > 0 })
	if err := syscall.Kill(pid, signal); err != nil {
		t.Fatal(err)
	}
}

func TestV8BlamesNobodyForAKilledChild(t *testing.T) {
	p := newV8Pad(t, js.Config{})
	p.Runtime.ForbidSpare()
	p.want(`return this.add(1)`, "1")
	signalChild(t, syscall.SIGKILL)
	awaitCondition(t, "the exit is known", func() bool { // a task may notice it first
		return p.Runtime.HasLostChild() || p.Runtime.Broken() > 0
	})
	p.want(`return this.add(1)`, "2") // an idle child fails no call

	call := p.Ref("Pad/a").Start(t.Context(), "run", `this.add(1); console.log("loops"); for (;;);`)
	awaitCondition(t, "the loop", func() bool { return strings.Contains(p.Log(), "loops") })
	signalChild(t, syscall.SIGKILL)
	if err := call.Wait(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("got %v", err)
	}
	p.want(`return this.add(1)`, "3")
	if s := p.Runtime.Isolates(); len(s.Culprits) > 0 || p.Runtime.Broken() != 2 {
		t.Errorf("%d have broken: %+v", p.Runtime.Broken(), s)
	}
}

func TestV8EndsAStoppedChild(t *testing.T) {
	slowtest.Only(t)
	p := newV8Pad(t, js.Config{})
	p.Runtime.ForbidSpare()
	p.want(`return this.add(1)`, "1")
	p.want(`await scheduler.wait(0)`, "null") // the constructor's section ends in a task
	signalChild(t, syscall.SIGSTOP)
	if got := p.Call("Pad/a", "add", 1); !strings.Contains(got, "was reset") ||
		!strings.Contains(p.Log(), "stopped responding") {
		t.Error(got)
	}
	p.want(`return this.add(1)`, "2")
}
