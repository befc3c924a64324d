package local

import (
	"context"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// ParentEnv is the environment variable with the ID of the process that a child must end with.
// Only Linux can end a child for its parent, so the child watches too.
const ParentEnv = "RINGFENCE_PARENT"

// parentPause is the time between two checks for the parent process.
const parentPause = time.Second

// BindToParent makes a child end with this process, however this process ends. Ctrl-C reaches only
// this process, which then stops the children in order. Call it after c.Env is set.
func BindToParent(c *exec.Cmd) {
	c.SysProcAttr = childAttr()
	c.Env = append(c.Environ(), ParentEnv+"="+strconv.Itoa(os.Getpid()))
}

// ExitWithParent is the child's half of BindToParent.
func ExitWithParent() {
	parent, err := strconv.Atoi(os.Getenv(ParentEnv))
	if err != nil {
		return
	}
	hasParent = true
	// A child of this process has another parent. With the variable it would end at once.
	os.Unsetenv(ParentEnv)
	go WatchParent(context.Background(), parent, func() { os.Exit(1) })
}

var hasParent bool

// HasParent reports whether a command such as up or dev has started this process.
func HasParent() bool { return hasParent }

// WatchParent calls end when this process is no longer a child of parent, unless ctx ends first.
func WatchParent(ctx context.Context, parent int, end func()) {
	for os.Getppid() == parent {
		if sleep.For(ctx, parentPause) != nil {
			return
		}
	}
	end()
}
