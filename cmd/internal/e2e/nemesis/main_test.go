//go:build linux && slow

package nemesis

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd"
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
	insideEnv = "NEMESIS_INSIDE" // prefix of the network; set in the inner process
	binaryEnv = "NEMESIS_BINARY"
	dirEnv    = "NEMESIS_DIR"
)

// Environment of the inner process.
var (
	net    network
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
	if prefix := os.Getenv(insideEnv); prefix != "" {
		net, binary, dir = network{prefix}, os.Getenv(binaryEnv), os.Getenv(dirEnv)
		code := m.Run()
		report.print(os.Stdout)
		os.Exit(code)
	}
	code, err := outer()
	if err != nil {
		fmt.Fprintln(os.Stderr, "nemesis:", err)
		code = 1
	}
	os.Exit(code)
}

// outer makes the network, runs this program inside it, and then always removes the network.
func outer() (code int, err error) {
	if os.Geteuid() != 0 {
		return 1, errors.New("-nemesis makes network namespaces: run it as root")
	}
	for tool, pkg := range map[string]string{"ip": "iproute2", "nft": "nftables"} {
		if _, err := exec.LookPath(tool); err != nil {
			return 1, fmt.Errorf("-nemesis needs %s: install the package %s", tool, pkg)
		}
	}
	tmp, made := os.Getenv(dirEnv), false
	if tmp == "" {
		if tmp, err = os.MkdirTemp("", "nemesis-"); err != nil {
			return 1, err
		}
		made = true
	}
	defer func() {
		if made && code == 0 {
			err = errors.Join(err, os.RemoveAll(tmp))
		}
	}()
	bin, err := build(tmp)
	if err != nil {
		return 1, err
	}
	if *encrypted {
		if err := issueAll(tmp); err != nil {
			return 1, err
		}
	}
	if *install {
		installTools()
	}
	swept, err := sweep()
	if err != nil {
		return 1, err
	}
	if swept > 0 {
		fmt.Printf("nemesis: removed %d namespaces that a killed run had left\n", swept)
	}
	n, err := makeNetwork()
	defer func() { err = errors.Join(err, n.remove()) }()
	if err != nil {
		return 1, err
	}
	return runInside(n, bin, tmp)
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

// runInside passes signals on. The inner process ends, its nodes with it, and then the network can
// be removed.
func runInside(n network, bin, tmp string) (code int, err error) {
	self, err := os.Executable()
	if err != nil {
		return 1, err
	}
	c := exec.Command("ip", append([]string{"netns", "exec", n.client(), self}, os.Args[1:]...)...)
	c.Stdin, c.Stdout, c.Stderr = nil, os.Stdout, os.Stderr
	c.Env = append(os.Environ(), insideEnv+"="+n.prefix, binaryEnv+"="+bin, dirEnv+"="+tmp)
	// The kernel ends the inner process when this thread ends, at the latest with the outer
	// process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT)
	if err := c.Start(); err != nil {
		return 1, err
	}
	ended := make(chan error, 1)
	go func() { ended <- c.Wait() }()
	for {
		select {
		case s := <-signals:
			_ = c.Process.Signal(s) // fails only if it has ended
		case err := <-ended:
			var exit *exec.ExitError
			if err == nil || errors.As(err, &exit) {
				return max(c.ProcessState.ExitCode(), boolInt(err != nil)), nil
			}
			return 1, err
		}
	}
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// needsNemesis skips a test that breaks real networks, unless that was asked for.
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
}
