//go:build amd64 || arm64

package sandbox

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
)

// The test binary plays several roles, which the name of its process chooses.
func init() {
	switch os.Args[0] {
	case "nothing":
		os.Exit(0)
	case "prober":
		startProber()
		Main("prober", serveProbes)
	case "unconfined":
		startProber()
		exit(serveProbes(stdio{os.Stdin, os.Stdout}))
	case "landlocked":
		startProber()
		exit(errors.Join(unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), restrictFiles(),
			serveProbes(stdio{os.Stdin, os.Stdout})))
	case "looper":
		Main("looper", func(io.ReadWriter) error {
			for {
				runtime.Gosched()
			}
		})
	case "intolerant":
		exit(errors.New("DATABASE_URL is not set"))
	case "node":
		exit(playNode())
	}
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

type stdio struct {
	io.Reader
	io.Writer
}

// target is what a prober tries to reach. All of it is the test's own.
type target struct {
	File string
	Pid  int
}

var (
	earlyFile   *os.File // as a user's init function might open
	earlyThread = make(chan func())
)

func startProber() {
	earlyFile, _ = os.Open("/proc/self/exe")
	started := make(chan bool)
	go func() {
		runtime.LockOSThread()
		close(started)
		for f := range earlyThread {
			f()
		}
	}()
	<-started
}

// Go ignores the signal SIGURG.
var probes = map[string]func(target) error{
	"read a file":   func(t target) error { _, err := os.ReadFile(t.File); return err },
	"create a file": func(t target) error { return os.WriteFile(t.File+".new", nil, 0o600) },
	"see a file":    func(t target) error { _, err := os.Stat(t.File); return err },
	"use a file that was open": func(target) error {
		_, err := unix.Read(int(earlyFile.Fd()), make([]byte, 1))
		return err
	},
	"make a socket": func(target) error {
		_, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM, 0)
		return err
	},
	"start a program": func(target) error {
		_, err := syscall.ForkExec("/proc/self/exe", []string{"nothing"}, nil)
		return err
	},
	"signal the test":   func(t target) error { return unix.Kill(t.Pid, unix.SIGURG) },
	"signal its thread": func(t target) error { return unix.Tgkill(t.Pid, t.Pid, unix.SIGURG) },
	"outlive the test": func(target) error {
		return unix.Prctl(unix.PR_SET_PDEATHSIG, 0, 0, 0, 0)
	},
	"trace the test": func(t target) error {
		if os.Args[0] != "prober" { // a tracer would stop the test at its next signal
			return errors.ErrUnsupported
		}
		return unix.PtraceSeize(t.Pid)
	},
}

// serveProbes answers a target with the probes that have succeeded, on its own thread and on one
// that is older than the confinement.
func serveProbes(link io.ReadWriter) error {
	var t target
	if err := json.NewDecoder(link).Decode(&t); err != nil {
		return err
	}
	succeeded := map[string]int{}
	probe := func() {
		for name, f := range probes {
			if f(t) == nil {
				succeeded[name]++
			}
		}
	}
	probe()
	earlyThread <- probe
	earlyThread <- func() {}

	// The runtime must still get threads, timers and memory, or it crashes here.
	for range 8 {
		started := make(chan []byte)
		go func() {
			runtime.LockOSThread()
			<-time.After(time.Millisecond)
			started <- make([]byte, 16<<20)
			select {}
		}()
		<-started
		runtime.GC()
	}

	succeeded["environment"] = len(os.Environ())
	if os.Args[0] == "prober" {
		defer io.Copy(io.Discard, link) // the test reads the kernel's view meanwhile
	}
	return json.NewEncoder(link).Encode(succeeded)
}

func newTarget(t *testing.T) []byte {
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	text, _ := json.Marshal(target{file, os.Getpid()})
	return text
}

func probeAs(t *testing.T, role string) (succeeded map[string]int) {
	t.Helper()
	cmd := &exec.Cmd{Path: "/proc/self/exe", Args: []string{role},
		Stdin: strings.NewReader(string(newTarget(t))), Stderr: os.Stderr}
	out, err := cmd.Output()
	if err = errors.Join(err, json.Unmarshal(out, &succeeded)); err != nil {
		t.Fatal(err)
	}
	return succeeded
}

func startConfined(t *testing.T, name string) *process.Child {
	t.Helper()
	p, unconfined, err := Start(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	if unconfined != nil {
		if _, err := unix.PrctlRetInt(unix.PR_GET_SECCOMP, 0, 0, 0, 0); err != nil {
			t.Skip(unconfined) // this kernel or emulator has no filters
		}
		t.Fatal(unconfined)
	}
	return p
}

type patientReader struct{ *process.Child }

func (r patientReader) Read(b []byte) (n int, err error) {
	for n == 0 && err == nil {
		n, err = r.Child.Read(b)
	}
	return n, err
}

func TestConfinedChildReachesNothing(t *testing.T) {
	unconfined := probeAs(t, "unconfined")
	for name := range probes {
		if unconfined[name] != 2 && name != "trace the test" {
			t.Errorf("even an unconfined child cannot %s", name)
		}
	}

	t.Setenv("KEY_OF_THE_NODE", "secret")
	p := startConfined(t, "prober")
	var succeeded map[string]int
	_, err := p.Write(newTarget(t))
	if err = errors.Join(err, json.NewDecoder(patientReader{p}).Decode(&succeeded)); err != nil {
		t.Fatal(err)
	}
	for name, n := range succeeded {
		if n > 0 {
			t.Errorf("the confined child has succeeded %d times: %s", n, name)
		}
	}

	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", p.Pid()))
	for _, file := range threads {
		status, _ := os.ReadFile(file)
		if s := string(status); !strings.Contains(s, "NoNewPrivs:\t1") ||
			!strings.Contains(s, "Seccomp:\t2") {
			t.Errorf("a thread is not confined:\n%s", status)
		}
	}
	var core unix.Rlimit
	if err := unix.Prlimit(p.Pid(), unix.RLIMIT_CORE, nil, &core); err != nil || core.Max != 0 {
		t.Errorf("a core may have %d bytes: %v", core.Max, err)
	}
}

func TestLandlockAloneHidesFiles(t *testing.T) {
	version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0,
		unix.LANDLOCK_CREATE_RULESET_VERSION)
	if errno != 0 {
		t.Skipf("this kernel offers no Landlock: %v", errno)
	}
	most := 0
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_GETPID, 0, 0, 0); errno != 0 &&
		version < 8 {
		most = 1 // with cgo, the other thread has only the filter
	}

	succeeded := probeAs(t, "landlocked")
	for _, name := range []string{"read a file", "create a file", "start a program"} {
		if succeeded[name] > most {
			t.Errorf("under version %d, %d threads can %s", version, succeeded[name], name)
		}
	}
}

func TestStartExplainsAnInitThatFails(t *testing.T) {
	_, _, err := Start("intolerant")
	if err == nil || !strings.Contains(err.Error(), "DATABASE_URL is not set") ||
		!strings.Contains(err.Error(), "init functions") {
		t.Errorf("got %v", err)
	}
}

// playNode waits until its file is replaced, starts a child, and prints that one's ID.
func playNode() error {
	in := bufio.NewReader(os.Stdin)
	if _, err := in.ReadByte(); err != nil {
		return err
	}
	p, unconfined, err := Start("looper")
	if err = errors.Join(err, unconfined); err != nil {
		return err
	}
	fmt.Println(p.Pid())
	_, err = in.ReadByte()
	return err
}

func TestChildOfAnUpgradedOrdinaryNodeStartsAndDiesWithIt(t *testing.T) {
	startConfined(t, "prober")              // or skip
	dir, err := os.MkdirTemp("", "sandbox") // the parent of t.TempDir is private
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "node")
	program, err := os.ReadFile("/proc/self/exe")
	if err = errors.Join(err, os.Chmod(dir, 0o755), os.WriteFile(file, program, 0o755),
		os.Chmod(file, 0o755)); err != nil {
		t.Fatal(err)
	}

	node := &exec.Cmd{Path: file, Args: []string{"node"}, Dir: "/", Stderr: os.Stderr}
	if uids, _ := os.ReadFile("/proc/self/uid_map"); os.Geteuid() == 0 &&
		strings.Contains(string(uids), "4294967295") { // a user namespace may have no other user
		node.SysProcAttr = &syscall.SysProcAttr{
			Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	}
	in, _ := node.StdinPipe()
	out, _ := node.StdoutPipe()
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	defer node.Wait()
	defer node.Process.Kill()

	var pid int
	err = errors.Join(os.Remove(file), os.WriteFile(file, []byte("another release"), 0o755))
	_, _ = in.Write([]byte{0})
	if _, scanErr := fmt.Fscan(out, &pid); err != nil || scanErr != nil {
		t.Fatal(err, scanErr)
	}
	child, _ := os.FindProcess(pid)
	defer child.Kill()

	_ = node.Process.Kill()
	tick := time.Tick(5 * time.Millisecond)
	for end := time.Now().Add(time.Minute); time.Now().Before(end); <-tick {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err != nil || strings.Contains(string(status), "zombie") {
			return
		}
	}
	t.Error("the child has outlived its node")
}
