//go:build linux && slow

package nemesis

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var (
	enabled = flag.Bool("nemesis", false,
		"drive real processes in network namespaces; needs root, ip and nft")
	times = flag.Bool("nemesis.times", true,
		"fail at each time limit; false fails at three times the limit, for busy machines")
	release = flag.String("nemesis.release", "",
		"the absolute path of the last release's binary, with which TestIdle compares")
	install = flag.Bool(
		"nemesis.install", false,
		"install, from Debian packages, the tools that scenarios need and that are missing",
	)
	long     = flag.Bool("nemesis.long", false, "add the long cuts and stops, and more kills")
	idleTime = flag.Duration("nemesis.idle", 20*time.Second, "how long idle nodes are measured")
)

const (
	binaryEnv = "NEMESIS_BINARY"
	dirEnv    = "NEMESIS_DIR"
)

// Environment of the inner process.
var (
	binary string
	dir    string
)

func TestMain(m *testing.M) {
	if os.Getenv(nodeEnv) != "" { // before the flags, which belong to the command line
		own := []actor.Class{watcherClass(), relayClass(), deadlyClass()}
		cmd.Main(slices.Concat(stock.Classes(), own, thinkerClasses(), bankClasses())...)
	}
	flag.Parse()
	if config := os.Getenv(probeEnv); config != "" {
		if err := probeMain(config); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	if config := os.Getenv(loadEnv); config != "" {
		if err := loadMain(config); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	if !*enabled {
		os.Exit(m.Run())
	}
	if cmdtest.IsIsolated() {
		local.ExitWithParent()
		binary, dir = os.Getenv(binaryEnv), os.Getenv(dirEnv)
		code := m.Run()
		report.print(os.Stdout)
		os.Exit(code)
	}
	if err := outer(); err != nil {
		fmt.Fprintln(os.Stderr, "nemesis:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// outer prepares the binary and the tools, and runs this program again in a network namespace.
func outer() (err error) {
	if os.Geteuid() != 0 {
		return errors.New("-nemesis makes network namespaces: run it as root")
	}
	for tool, pkg := range map[string]string{"ip": "iproute2", "nft": "nftables"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("-nemesis needs %s: install the package %s", tool, pkg)
		}
	}
	tmp, made := os.Getenv(dirEnv), false
	if tmp == "" {
		if tmp, err = os.MkdirTemp("", "nemesis-"); err != nil {
			return err
		}
		made = true
	}
	defer func() {
		if made && err == nil {
			err = os.RemoveAll(tmp)
		}
	}()
	bin, err := build(tmp)
	if err != nil {
		return err
	}
	if *encrypted {
		if err := issueAll(tmp); err != nil {
			return err
		}
	}
	if *install {
		installTools()
	}

	c := cmdtest.IsolatedCommand(context.Background(), os.Args[1:]...)
	c.Env = append(c.Env, binaryEnv+"="+bin, dirEnv+"="+tmp)
	c.Stdout, c.Stderr = os.Stdout, os.Stderr
	return c.Run()
}

func build(tmp string) (string, error) {
	if bin := os.Getenv(binaryEnv); bin != "" {
		bin, err := filepath.Abs(bin)
		if err != nil {
			return "", err
		}
		if _, err := os.Stat(bin); err != nil {
			return "", fmt.Errorf("%s: %w", binaryEnv, err)
		}
		return bin, nil
	}
	bin := filepath.Join(tmp, "ringfence")
	// tests run in the directory of their package
	c := exec.Command("go", "build", "-o", bin, "../../../ringfence")
	if out, err := c.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building the binary: %w\n%s", err, out)
	}
	return bin, nil
}

// needsNemesis skips a test that breaks real networks, unless that was asked for. Otherwise
// it gives the test a new network.
func needsNemesis(t *testing.T) {
	t.Helper()
	slowtest.Step(t, "nemesis")
	if !*enabled {
		t.Skip(
			"drives processes in network namespaces as root: run with -nemesis; .ci/run does so for some, where it can",
		)
	}
	r := results(t)
	t.Cleanup(func() { report.ended(r) }) // runs after all other cleanups
	net = newNetwork(t)
}
