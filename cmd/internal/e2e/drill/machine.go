//go:build linux

package drill

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// machine is a server with a disk of its own, and a node on it.
type machine struct {
	cmdtest.Node
	host *host
	disk string

	leavesOnStop bool // from its next start

	isAway     bool // stopped or paused, and the platform does not start it
	isStranger bool // started without --join on an empty disk
	isPicky    bool // its --join leaves out the addresses of strangers
	isFull     bool
	isHarmed   bool // its directory was damaged or copied in this step

	exits    int // by itself, since the operator last started it
	lastExit time.Time
	logStart int // where the log of its last run begins
	rebuilds int // before this step
}

func (m *machine) String() string { return "m" + strconv.Itoa(m.Number) }

func (m *machine) moveTo(h *host) {
	m.host = h
	m.Listen = h.Listen
}

func (m *machine) data() string { return filepath.Join(m.disk, "data") }

// read returns a file of the data directory, or "".
func (m *machine) read(name string) string {
	b, _ := os.ReadFile(filepath.Join(m.data(), name))
	return string(b)
}

// rebuildCount counts the rebuilds for damage. The return of a replaced node has an empty cause.
func (m *machine) rebuildCount() int {
	file := m.read("REBUILDS")
	return strings.Count(file, `"cause":`) - strings.Count(file, `"cause":""`)
}

// hasGivenUp reports whether the node exits at each start.
func (m *machine) hasGivenUp() bool { return m.exits >= maxExits }

func (m *machine) kill() { m.Halt(os.Kill) }

// stop ends the node as a platform does: it asks first.
func (m *machine) stop() {
	m.Signal(local.ResumeSignal)
	m.Signal(syscall.SIGTERM)
	within(30*time.Second, func() bool { return !m.Runs() })
	m.kill()
}

func (m *machine) probe(path string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), callTime)
	defer cancel()
	return get(ctx, m.host.HTTP, path)
}

func (m *machine) checkReady() error {
	_, err := m.probe("readyz")
	return err
}

func (m *machine) isReady() bool { return m.checkReady() == nil }

// lastError returns the line with which the node has exited.
func (m *machine) lastError() string {
	lines := strings.Split(strings.TrimSpace(m.Err.String()[m.logStart:]), "\n")
	for _, line := range lines {
		if isCrash(line) {
			return line
		}
	}
	return lines[len(lines)-1]
}

func isCrash(line string) bool {
	return strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ")
}
