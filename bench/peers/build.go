package main

import (
	"context"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"

	"github.com/ringfence/ringfence/bench"
)

// releaseCommit is the last release. It is not a tag, because a clone may lack the tags.
const releaseCommit = "0a3b3656"

// build is a stock binary of Ringfence.
type build struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"`
	Modified bool   `json:"modified"`
	Go       string `json:"go"`
	Cgo      bool   `json:"cgo"`
	// Tuning has the variables of the environment that override defaults of the nodes.
	Tuning []string `json:"tuning,omitempty"`

	path string
}

func (b build) String() string {
	text := b.Version
	if b.Modified {
		text += " with changes"
	}
	text += ", " + b.Go
	if b.Cgo {
		text += ", with cgo, unlike a release"
	} else {
		text += ", without cgo"
	}
	for _, variable := range b.Tuning {
		text += ", with " + variable
	}
	return text
}

// inspectBuild asks a binary what it is.
func inspectBuild(ctx context.Context, path string) (b build, err error) {
	if b.path, err = filepath.Abs(path); err != nil {
		return b, err
	}
	info, err := buildinfo.ReadFile(b.path)
	if err != nil {
		return b, fmt.Errorf("%s is not a binary of Ringfence: %w", path, err)
	}
	b.Cgo = slices.Contains(info.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "1"})

	for _, name := range []string{"GOGC", "GOMEMLIMIT", "GOMAXPROCS"} {
		if value := os.Getenv(name); value != "" {
			b.Tuning = append(b.Tuning, name+"="+value)
		}
	}

	out, err := b.run(ctx, os.TempDir(), "version --json")
	if err == nil {
		err = json.Unmarshal(out, &b)
	}
	return b, err
}

// prepareCurrent finds the binary to measure, and describes the machine with its version. Unless
// --binary names one, it compiles the checkout into dir.
func (o *options) prepareCurrent(ctx context.Context, dir string) (build, bench.Machine, error) {
	path := o.binary
	if path == "" {
		o.say("building Ringfence without cgo")
		path = filepath.Join(dir, "ringfence")
		if err := compile(ctx, checkoutDir(), path); err != nil {
			return build{}, bench.Machine{}, fmt.Errorf("cannot build Ringfence: %w; "+
				"name a binary with --binary", err)
		}
	}
	b, err := inspectBuild(ctx, path)
	if err != nil {
		return b, bench.Machine{}, err
	}

	m, err := bench.ThisMachine(o.dir)
	if o.binary != "" {
		m.Commit, m.Modified = b.Commit, b.Modified
	}
	m.Version = b.Version
	m.Go = b.Go
	b.Modified = m.Modified
	return b, m, err
}

// prepareRelease finds the binary of the last release. Unless --release names one, it compiles
// releaseCommit in dir, and keeps the binary in the cache.
func (o *options) prepareRelease(ctx context.Context, dir string) (build, error) {
	if o.release != "" {
		return inspectBuild(ctx, o.release)
	}
	path := filepath.Join(o.cache, "ringfence-"+releaseCommit+"-"+runtime.Version())
	if _, err := os.Stat(path); err == nil {
		return inspectBuild(ctx, path)
	}
	if !o.install {
		return build{}, missingf("the last release is not in %s, and --no-install forbids "+
			"building it; name a binary with --release", o.cache)
	}

	o.say("building the last release without cgo")
	archive := filepath.Join(dir, "release.tar")
	err := runTool(ctx, checkoutDir(), "git", "archive", "--prefix=release/", "-o", archive,
		releaseCommit)
	if err == nil {
		err = runTool(ctx, dir, "tar", "-xf", archive)
	}
	if err == nil {
		err = compile(ctx, filepath.Join(dir, "release"), path)
	}
	if err != nil {
		return build{}, missingf("cannot build the last release: %v; name a binary with --release",
			err)
	}
	return inspectBuild(ctx, path)
}

// checkoutDir returns the root of the repository. If this program's source has moved, it assumes
// that the program runs in bench/peers.
func checkoutDir() string {
	_, file, _, _ := runtime.Caller(0)
	if _, err := os.Stat(file); err != nil {
		file = ""
	}
	return filepath.Join(filepath.Dir(file), "..", "..")
}

// compile builds the stock binary without cgo, as a release does. With cgo, a node would have
// another allocator and another GOGC than users get.
func compile(ctx context.Context, source, binary string) error {
	return runTool(ctx, source, "env", "CGO_ENABLED=0", "go", "build", "-o", binary,
		"./cmd/ringfence")
}

func runTool(ctx context.Context, dir, program string, args ...string) error {
	c := exec.CommandContext(ctx, program, args...)
	c.Dir = dir
	out, err := c.CombinedOutput()
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return fmt.Errorf("%w: %s", err, endOf(string(out)))
	}
	return err
}
