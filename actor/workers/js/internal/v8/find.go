package v8

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
)

// The oldest Node.js that has all that the scripts need.
const minMajor, minMinor = 24, 16

// ErrUnavailable is the cause of each error of Find.
var ErrUnavailable = errors.New("cannot run V8")

// Node is a Node.js program that can run isolates.
type Node struct {
	Path    string
	Version string // such as v24.16.0
}

// finding is what Find knows of a program, until its file changes.
type finding struct {
	file, target os.FileInfo // target is that of Node.Path
	node         *Node
	err          error
}

var findings = struct {
	sync.Mutex
	byPath map[string]finding
}{byPath: map[string]finding{}}

// Find checks the program at path, or node on the PATH if path is empty. It starts that only the
// first time, and after it has changed.
func Find(path string) (*Node, error) {
	n, err := findCached(cmp.Or(path, "node"))
	if err != nil {
		return nil, fmt.Errorf("%w: %v; install Node.js %d.%d or later, and put it on the PATH or "+
			"pass --nodejs", ErrUnavailable, err, minMajor, minMinor)
	}
	return n, nil
}

func findCached(name string) (*Node, error) {
	if process.ErrPlatform != nil {
		return nil, process.ErrPlatform
	}
	path, err := exec.LookPath(name)
	if errors.Is(err, exec.ErrNotFound) {
		return nil, fmt.Errorf("the PATH has no program %q", name)
	} else if err != nil {
		return nil, errors.Unwrap(err)
	}
	file, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	findings.Lock()
	defer findings.Unlock()
	f, ok := findings.byPath[path]
	if ok && isSame(f.file, path) && (f.node == nil || isSame(f.target, f.node.Path)) {
		return f.node, f.err
	}
	n, err := identify(path)
	if err != nil { // the next attempt may succeed: the machine may be out of processes
		return nil, fmt.Errorf("cannot run %s: %w", path, err)
	}
	f = finding{file: file, node: n}
	if !isRecent(n.Version) {
		f.node, f.err = nil, fmt.Errorf("%s is Node.js %s", path, n.Version)
	} else if err := n.probe(); err != nil {
		return nil, fmt.Errorf("%s (%s) fails a check: %w", path, n.Version, err)
	} else if f.target, err = os.Stat(n.Path); err != nil {
		return nil, err
	}
	findings.byPath[path] = f
	return f.node, f.err
}

func isSame(old os.FileInfo, path string) bool {
	now, err := os.Stat(path)
	return err == nil && os.SameFile(old, now) && old.ModTime().Equal(now.ModTime()) &&
		old.Size() == now.Size()
}

// startTime limits each of the two processes of Find.
const startTime = 30 * time.Second

// identify asks the program for its real path. That of a version manager is a script, which needs
// the environment that a child does not get.
func identify(path string) (*Node, error) {
	ctx, cancel := context.WithTimeout(context.Background(), startTime)
	defer cancel()
	c := exec.CommandContext(ctx, path, "--print", `process.version + " " + process.execPath`)
	c.Env, c.WaitDelay = append(os.Environ(), "NODE_OPTIONS="), time.Second
	out, err := c.Output()
	if err != nil {
		return nil, err
	}
	version, real, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
	if !strings.HasPrefix(version, "v") || len(version) > 40 {
		return nil, errors.New("it is not Node.js")
	}
	return &Node{real, version}, nil
}

func isRecent(version string) bool {
	var major, minor int
	_, _ = fmt.Sscanf(version, "v%d.%d", &major, &minor) // any other text is too old
	return major > minMajor || major == minMajor && minor >= minMinor
}

// probe runs child/probe.js, which writes a frame if all is well.
func (n *Node) probe() error {
	p, err := n.start("probe.js", 64<<20, 0)
	if err != nil {
		return err
	}
	defer p.Close()
	for range startTime / process.Tick {
		if count, err := p.Read(make([]byte, 64)); count > 0 || err != nil {
			return err
		}
	}
	return errors.New("it does not answer")
}
