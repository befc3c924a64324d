package clustertest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// server is a network namespace and a directory, in which a node runs as the manual shows for
// several machines. The test itself is a fourth machine on their network.
type server struct {
	rig.Host
	t      *testing.T
	dir    string
	binary string // empty for this release
	env    []string
	node   *cmdtest.Process
}

func newServers(t *testing.T) (all []*server) {
	lan := rig.NewNetwork(t, "10.0.0.9/24")
	for _, ip := range []string{"10.0.0.5", "10.0.0.6", "10.0.0.7"} {
		all = append(all, &server{Host: lan.AddHost(ip), t: t, dir: t.TempDir()})
	}
	return all
}

// command takes a line as the manual has it.
func (s *server) command(line string) *exec.Cmd {
	args := strings.Fields(line)[1:]
	c := cmdtest.Command(s.t.Context(), args...)
	if s.binary != "" {
		c.Path = s.binary
	}
	c.Dir, c.Env = s.dir, append(c.Env, s.env...)
	return s.Enter(c)
}

func (s *server) run(line string) string {
	s.t.Helper()
	out, err := s.command(line).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

func (s *server) start(line string) {
	s.node = cmdtest.Start(s.t, s.command(line+" --shards 6 --timing slow"), nil)
}

func (s *server) awaitReady() {
	s.node.AwaitLine(s.t, "serving at")
	cmdtest.Eventually(s.t, s.IP+" is ready", func() bool { return s.status(":7422/readyz") == 200 })
}

// status requests a port and a path without credentials. It returns 0 if nothing answers.
func (s *server) status(at string) int {
	r, err := http.Get("http://" + s.IP + at)
	if err != nil {
		return 0
	}
	defer r.Body.Close()
	_, _ = io.Copy(io.Discard, r.Body)
	return r.StatusCode
}

// readMachineCommands returns the manual's lines: for the keys, for a node, and to try it.
func readMachineCommands(t *testing.T) []string {
	part := pagetest.FindPart(t, page(t, "README.md"), "machines")
	return pagetest.FindAll(`(?m)^    (ringfence [^#\n]*)`, part)
}

// startClosed follows the manual, and returns its command line for a node.
func startClosed(t *testing.T, servers []*server, flags string) string {
	lines := readMachineCommands(t)
	servers[0].run(lines[0])
	for _, s := range servers[1:] {
		s.Shell(t, "cp -a "+filepath.Join(servers[0].dir, "certs")+" "+s.dir)
	}

	for _, s := range servers {
		s.start(lines[1] + flags)
	}
	for _, s := range servers {
		s.awaitReady()
	}
	for _, line := range lines[2:] {
		servers[1].run(line)
	}
	return lines[1]
}

func withoutTLS(line string) string { return strings.Replace(line, " --tls certs", "", 1) }

func TestNodesOnSeveralMachinesAreClosedToAStranger(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	if !cmdtest.Isolate(t) {
		return
	}
	servers := newServers(t)
	line := startClosed(t, servers, " --web 0.0.0.0:7423")

	for _, s := range servers {
		for at, isOpen := range map[string]bool{
			":7422/healthz": true, ":7422/readyz": true, ":7422/metrics": true, ":7422/": false,
			":7422/v1/admin/status": false, ":7422/v1/admin/export?shard=0": false,
			":7422/debug/pprof/": false, ":7420/": false, ":7421/": false,
			":7423/v1/admin/status": false, ":7423/v1/openapi.json": false,
		} {
			if got := s.status(at); got == 200 != isOpen {
				t.Errorf("%s%s: status %d", s.IP, at, got)
			}
		}
		if s.status(":7423/") == 0 {
			t.Errorf("%s: the web port does not answer", s.IP)
		}
		udp, err := net.Dial("udp", s.IP+":7421")
		mustDo(t, err)
		defer udp.Close()
		mustDo(t, udp.SetDeadline(time.Now().Add(cmdtest.Patience)))
		_, _ = udp.Write([]byte{0})
		if _, err := udp.Read(make([]byte, 1)); !strings.Contains(fmt.Sprint(err), "refused") {
			t.Errorf("%s: the UDP port of gossip is open: %v", s.IP, err)
		}
	}

	stranger := &server{t: t, dir: t.TempDir()}
	cmdtest.Run(t, "export", "--server", "10.0.0.5:7420").Want(t, 1, "--tls")
	stranger.run("ringfence cert init shop")
	cmdtest.Run(t, "call", "Counter/orders", "Get", "--server", "10.0.0.5:7420",
		"--tls", filepath.Join(stranger.dir, "certs")).Want(t, 1, "authority")
	for _, joining := range []string{line, withoutTLS(line) + " --insecure"} {
		stranger.start(joining)
		stranger.node.AwaitLine(t, "no seed answers")
		stranger.node.Kill(t)
	}
	if status := servers[0].run("ringfence status --tls certs"); strings.Contains(status, "10.0.0.9") {
		t.Errorf("the stranger has joined:\n%s", status)
	}
}

// releaseEnv passes the binary of the last release into a namespace, where it could not be built.
const releaseEnv = "RINGFENCE_TEST_RELEASE"

// TestUpgradeOfAnOpenCluster follows the upgrade page under load, and then closes the cluster.
func TestUpgradeOfAnOpenCluster(t *testing.T) {
	slowtest.Step(t, "upgrade")
	if os.Getenv(releaseEnv) == "" {
		t.Setenv(releaseEnv, buildRevision(t, lastRelease))
	}
	if !cmdtest.Isolate(t) {
		return
	}
	servers := newServers(t)
	line := withoutTLS(readMachineCommands(t)[1])
	for _, s := range servers {
		s.binary = os.Getenv(releaseEnv)
		s.start(line)
	}
	for _, s := range servers {
		s.awaitReady()
	}

	var acknowledged atomic.Int64
	stopLoad := startCounting(t, &acknowledged)
	restart := func(s *server, change func()) {
		s.node.Terminate(t)
		change()
		before := acknowledged.Load()
		cmdtest.Eventually(t, "calls go on", func() bool { return acknowledged.Load() > before+100 })
		s.start(line)
		s.awaitReady()
	}

	// Whoever skips the step is told of it, and can still go back.
	first := servers[0]
	restart(first, func() {
		first.binary = ""
		out, err := first.command(line).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "RINGFENCE_INSECURE=1") {
			t.Fatalf("without the variable: %v\n%s", err, out)
		}
		first.binary, first.env = os.Getenv(releaseEnv), []string{"RINGFENCE_INSECURE=1"}
	})
	for _, s := range servers {
		restart(s, func() { s.binary, s.env = "", first.env })
	}
	stopLoad()

	var report []byte
	cmdtest.Eventually(t, "doctor passes", func() bool {
		var err error
		report, err = first.command("ringfence doctor").Output()
		return err == nil
	})
	if !strings.Contains(string(report), "the cluster is open") {
		t.Errorf("doctor says:\n%s", report)
	}

	for _, s := range servers {
		s.node.Terminate(t)
		s.env = nil
	}
	startClosed(t, servers, "")
	var sum int64
	for i := range openCounters {
		var n int64
		_, err := fmt.Sscan(first.run(fmt.Sprintf("ringfence call Counter/%d Get --tls certs", i)), &n)
		mustDo(t, err)
		sum += n
	}
	t.Logf("%d calls", acknowledged.Load())
	if sum != acknowledged.Load() {
		t.Errorf("the counters have %d", sum)
	}
	if report := first.run("ringfence doctor --tls certs"); strings.Contains(report, "is open") {
		t.Errorf("doctor says:\n%s", report)
	}
	cmdtest.Run(t, "status", "--server", "10.0.0.5:7420").Want(t, 1, "--tls")
}

const openCounters = 12

// startCounting increments counters without TLS and without keys. No call may fail.
func startCounting(t *testing.T, acknowledged *atomic.Int64) (stop func()) {
	cl, err := client.Dial(t.Context(), []string{"10.0.0.5:7420"}, nil)
	mustDo(t, err)
	running, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for i := range openCounters {
		wg.Go(func() {
			counter := cl.Object("Counter", fmt.Sprint(i))
			for running.Err() == nil {
				ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
				_, err := actor.Call[int](ctx, counter, "Increment", 1)
				cancel()
				if err != nil {
					t.Errorf("a call has failed: %v", err)
					return
				}
				acknowledged.Add(1)
			}
		})
	}

	stop = sync.OnceFunc(func() {
		cancel()
		wg.Wait()
		cl.Close()
	})
	t.Cleanup(stop)
	return stop
}
