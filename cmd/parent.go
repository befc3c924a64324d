package cmd

import (
	"context"
	"os"
	"os/exec"
	"strconv"
	"time"
)

// parentEnv is the environment variable with the ID of the process that a child must end with.
// Only Linux can end a child for its parent, so the child watches too.
const parentEnv = "RINGFENCE_PARENT"

// parentPause is the time between two checks for the parent process.
const parentPause = time.Second

// bindToParent makes a child end with this process, however this process ends. Ctrl-C reaches only
// this process, which then stops the children in order. Call it after c.Env is set.
func bindToParent(c *exec.Cmd) {
	c.SysProcAttr = childAttr()
	c.Env = append(c.Environ(), parentEnv+"="+strconv.Itoa(os.Getpid()))
}

// exitWithParent is the child's half of bindToParent.
func exitWithParent() {
	parent, err := strconv.Atoi(os.Getenv(parentEnv))
	if err != nil {
		return
	}
	// A child of this process has another parent. With the variable it would end at once.
	os.Unsetenv(parentEnv)
	go watchParent(context.Background(), parent, func() { os.Exit(exitError) })
}

// endWithGoRun calls end when the `go run` that started this program has ended. A SIGTERM ends only
// `go run`, and the user would not know which process to stop.
func endWithGoRun(ctx context.Context, end func()) {
	if underGoRun() {
		go watchParent(ctx, os.Getppid(), end)
	}
}

// watchParent calls end when this process is no longer a child of parent, unless ctx ends first.
func watchParent(ctx context.Context, parent int, end func()) {
	t := time.NewTicker(parentPause)
	defer t.Stop()
	for os.Getppid() == parent {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
	end()
}
