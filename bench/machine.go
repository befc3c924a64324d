package bench

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node"
)

// Machine describes the machine and the program of a measurement: what is needed to repeat or to
// question it.
type Machine struct {
	At         time.Time `json:"at"`
	Command    string    `json:"command"`
	Version    string    `json:"version"`
	Commit     string    `json:"commit"` // empty: not known
	Modified   bool      `json:"modified"`
	Go         string    `json:"go"`
	Platform   string    `json:"platform"`
	CPU        string    `json:"cpu"` // model
	CPUs       int       `json:"cpus"`
	GOMAXPROCS int       `json:"gomaxprocs"` // of the callers' process
	// Load is the one-minute load average, or 0 if unknown. A value above CPUs means that the
	// machine was busy with other work.
	Load  float64 `json:"load_average"`
	Fsync Fsync   `json:"fsync"`
}

// ThisMachine describes this machine and measures the disk of a directory. An empty name means the
// directory for temporary files.
func ThisMachine(dir string) (Machine, error) {
	m := Machine{
		At:         time.Now().UTC().Truncate(time.Second),
		Command:    commandLine(),
		Version:    node.Version,
		Go:         runtime.Version(),
		Platform:   runtime.GOOS + "/" + runtime.GOARCH,
		CPU:        cpuModel(),
		CPUs:       runtime.NumCPU(),
		GOMAXPROCS: runtime.GOMAXPROCS(0),
		Load:       loadAverage(),
	}
	m.Commit, m.Modified = commit()
	var err error
	if m.Fsync, err = measureFsync(dir); err != nil {
		return m, fmt.Errorf("cannot measure the disk: %w", err)
	}
	return m, nil
}

func (m *Machine) commitText() string {
	text := m.Commit[:min(12, len(m.Commit))]
	switch {
	case text == "":
		return "commit unknown"
	case m.Modified:
		return "commit " + text + " with changes"
	}
	return "commit " + text
}

// commandLine returns the command that started this program, without the program's directory.
func commandLine() string {
	if len(os.Args) == 0 {
		return ""
	}
	name := os.Args[0]
	args := append([]string{name[strings.LastIndexByte(name, os.PathSeparator)+1:]}, os.Args[1:]...)
	for i, a := range args {
		if a == "" || strings.ContainsAny(a, " \t\n'\"$\\*?;&|<>()") {
			args[i] = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
		}
	}
	return strings.Join(args, " ")
}

// commit returns the revision that the binary was built from. `go run` does not record one; then it
// is the revision of the checkout of this module in which the program was started, if there is one.
func commit() (string, bool) {
	revision, modified := "", false
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch s.Key {
			case "vcs.revision":
				revision = s.Value
			case "vcs.modified":
				modified = s.Value == "true"
			}
		}
	}
	if revision != "" {
		return revision, modified
	}
	if _, err := git("rev-parse", "HEAD:bench/machine.go"); err != nil {
		return "", false
	}
	revision, err := git("rev-parse", "HEAD")
	if err != nil {
		return "", false
	}
	changes, err := git("status", "--porcelain", "--untracked-files=no")
	return revision, err != nil || changes != ""
}

func git(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, "git", args...).Output()
	return strings.TrimSpace(string(out)), err
}

// loadAverage returns the one-minute load average, or 0 if it is not available.
func loadAverage() (load float64) {
	b, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return 0
	}
	first, _, _ := strings.Cut(string(b), " ")
	load, err = strconv.ParseFloat(first, 64)
	if err != nil {
		return 0
	}
	return load
}

// cpuModel returns the name of the first processor on Linux, and the architecture elsewhere.
func cpuModel() string {
	b, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return runtime.GOARCH
	}
	for s := bufio.NewScanner(bytes.NewReader(b)); s.Scan(); {
		if name, value, ok := strings.Cut(s.Text(), ":"); ok &&
			strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return runtime.GOARCH
}
