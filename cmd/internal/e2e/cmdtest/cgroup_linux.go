package cmdtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
)

// Cgroup limits the memory of processes, as a container does.
type Cgroup struct {
	dir    string
	events string // the file that counts kills
}

// NewCgroup makes a cgroup without swap below the test's own. It needs root. With cgroup v2, the
// test's cgroup must pass the memory controller on to its children.
func NewCgroup(t *testing.T, bytes int) Cgroup {
	t.Helper()
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		t.Fatal(err)
	}

	top := "/sys/fs/cgroup/memory"
	limit, swap, events := "memory.limit_in_bytes", "memory.swappiness", "memory.oom_control"
	path := regexp.MustCompile(`(?m)^\d+:memory:(.*)$`).FindSubmatch(own)
	if path == nil {
		top = "/sys/fs/cgroup"
		limit, swap, events = "memory.max", "memory.swap.max", "memory.events"
		path = regexp.MustCompile(`(?m)^0::(.*)$`).FindSubmatch(own)
	}
	if path == nil {
		t.Fatalf("this machine has no cgroups for memory:\n%s", own)
	}

	dir, err := os.MkdirTemp(filepath.Join(top, string(path[1])), "ringfence-test-")
	if err != nil {
		t.Fatalf("cannot make a cgroup, which needs root: %v", err)
	}
	t.Cleanup(func() {
		Eventually(t, "the removal of "+dir, func() bool { return os.Remove(dir) == nil })
	})

	if err := os.WriteFile(filepath.Join(dir, limit), []byte(strconv.Itoa(bytes)), 0); err != nil {
		t.Fatalf("the test's cgroup does not pass the memory controller on: %v", err)
	}
	_ = os.WriteFile(filepath.Join(dir, swap), []byte("0"), 0) // the kernel may have no swap
	return Cgroup{dir, events}
}

// Enter changes a command so that it starts in the cgroup, and returns it.
func (g Cgroup) Enter(c *exec.Cmd) *exec.Cmd {
	enter := exec.Command("sh", "-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, g.dir, c.Path)
	c.Path, c.Args, c.Err = enter.Path, append(enter.Args, c.Args[1:]...), enter.Err
	return c
}

// Kills returns how many processes the kernel has killed for lack of memory.
func (g Cgroup) Kills() int { return g.figure(g.events, "oom_kill") }

// Anonymous returns the bytes that the processes use, without cached files.
func (g Cgroup) Anonymous() int { return g.figure("memory.stat", "rss|anon") }

// figure returns the number after a name in a file, or -1 if there is none.
func (g Cgroup) figure(file, name string) int {
	text, _ := os.ReadFile(filepath.Join(g.dir, file))
	m := regexp.MustCompile(`(?m)^(?:` + name + `) (\d+)$`).FindSubmatch(text)
	if m == nil {
		return -1
	}
	n, _ := strconv.Atoi(string(m[1])) // digits
	return n
}
