package v8

import (
	"cmp"
	"errors"
	"fmt"
	"os/exec"
	"strings"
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

// Find checks the program at path, or node on the PATH if path is empty.
func Find(path string) (*Node, error) {
	path, err := exec.LookPath(cmp.Or(path, "node"))
	var out []byte
	if err == nil {
		out, err = exec.Command(path, "--version").Output()
	}
	n := &Node{path, strings.TrimSpace(string(out))}
	if err == nil && !isRecent(n.Version) {
		err = fmt.Errorf("%s is Node.js %.20s", path, n.Version)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %v; install Node.js %d.%d or later, and put it on the PATH or "+
			"pass --nodejs", ErrUnavailable, err, minMajor, minMinor)
	}
	return n, nil
}

func isRecent(version string) bool {
	var major, minor int
	_, _ = fmt.Sscanf(version, "v%d.%d", &major, &minor) // any other text is too old
	return major > minMajor || major == minMajor && minor >= minMinor
}
