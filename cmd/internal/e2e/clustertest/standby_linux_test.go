package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/transport/client"
)

// serveS3 starts a real S3 server in the test's namespace, and offers it on a port of all
// addresses.
func serveS3(t *testing.T, port string) {
	c := exec.Command("../../../../.ci/with-s3", "sh", "-c", `echo "at $RINGFENCE_TEST_S3"; cat`)
	input, err := c.StdinPipe()
	mustDo(t, err)
	p := cmdtest.Start(t, c, t.Output())
	t.Cleanup(func() { // the script removes its server when cat ends
		input.Close()
		<-p.Ended
	})
	if !p.Out.Wait(time.After(3*time.Minute), p.Ended, "at http://") {
		t.Fatalf("SeaweedFS has not started: %s", p.Out)
	}

	_, endpoint, _ := strings.Cut(strings.TrimSpace(p.Out.String()), "at ")
	target, err := url.Parse(endpoint)
	mustDo(t, err)
	ln, err := net.Listen("tcp", ":"+port)
	mustDo(t, err)
	server := &http.Server{Handler: httputil.NewSingleHostReverseProxy(target)}
	go server.Serve(ln)
	t.Cleanup(func() { server.Close() })
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "not-a-secret")
}

// farSite is a network namespace with a link to that of the test.
type farSite struct {
	rig.Host
	t        *testing.T
	link, ip string
	backup   string // the bucket as it reaches it
}

func newFarSite(t *testing.T, n int) *farSite {
	s := &farSite{Host: rig.NewHost(t), t: t, link: fmt.Sprint("site", n),
		ip:     fmt.Sprintf("10.0.%d.2", n),
		backup: fmt.Sprintf("s3://test/shop?endpoint=http://10.0.%d.1:9000", n)}
	rig.Host{}.Shell(t, "ip link add "+s.link+" type veth peer name eth0 netns "+s.PID,
		fmt.Sprintf("ip addr add 10.0.%d.1/24 dev %s", n, s.link), "ip link set "+s.link+" up")
	s.Shell(t, "ip addr add "+s.ip+"/24 dev eth0", "ip link set eth0 up")
	return s
}

// farProcess is a command in a site, with all that it has written to stderr.
type farProcess struct {
	*cmdtest.Process
	said *cmdtest.Output
}

func (s *farSite) start(args ...string) farProcess {
	said := cmdtest.NewOutput()
	return farProcess{cmdtest.Start(s.t, s.Enter(cmdtest.Command(s.t.Context(), args...)), said), said}
}

// wantEnd waits until the process has ended with a code, and has said some texts.
func (p farProcess) wantEnd(t *testing.T, code int, texts ...string) {
	t.Helper()
	select {
	case <-p.Ended:
	case <-time.After(cmdtest.Patience):
		t.Fatalf("%v still runs:\n%s", p.Cmd.Args, p.said)
	}
	if got := p.Cmd.ProcessState.ExitCode(); got != code {
		t.Fatalf("%v: exit code %d, want %d:\n%s", p.Cmd.Args, got, code, p.said)
	}
	for _, text := range texts {
		if !strings.Contains(p.said.String(), text) {
			t.Errorf("%v: want %q in:\n%s", p.Cmd.Args, text, p.said)
		}
	}
}

// countUp increments a counter until ctx ends, and returns when each value was acknowledged.
func countUp(ctx context.Context, cl *client.Client) map[int]time.Time {
	acknowledged := map[int]time.Time{}
	for ctx.Err() == nil {
		if n, err := actor.Call[int](ctx, cl.Object("Counter", "orders"), "Increment", 1); err == nil {
			acknowledged[n] = time.Now()
		}
	}
	return acknowledged
}

func readURL(address string) string {
	r, err := http.Get(address)
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()
	b, _ := io.ReadAll(r.Body)
	return string(b)
}

// TestSecondSiteTakesOver cuts a site off under load, takes over, and lets the site return.
func TestSecondSiteTakesOver(t *testing.T) {
	slowtest.Step(t, "standby")
	if !cmdtest.Isolate(t) {
		return
	}
	serveS3(t, "9000")
	a, b, dir := newFarSite(t, 1), newFarSite(t, 2), t.TempDir()
	var servers []string
	startA := func() (nodes []farProcess) {
		for i := range 3 {
			listen := fmt.Sprintf("%s:74%d0", a.ip, i+2)
			servers = append(servers, listen)
			nodes = append(nodes, a.start("node", "--data", filepath.Join(dir, strconv.Itoa(i)),
				"--listen", listen, "--join", a.ip+":7421", "--bootstrap-expect", "3", "--shards", "8",
				"--timing", "slow", "--insecure", "--backup", a.backup, "--backup-key-file", "none"))
		}
		return nodes
	}
	nodes := startA()
	for _, n := range nodes {
		n.AwaitLine(t, "serving at")
	}

	const tills = 100
	stopPaying := keepPaying(t, servers, tills)
	cl, err := client.Dial(t.Context(), servers, nil)
	mustDo(t, err)
	defer cl.Close()
	counting, stopCounting := context.WithCancel(t.Context())
	counted := make(chan map[int]time.Time, 1)
	go func() { counted <- countUp(counting, cl) }()
	cmdtest.Run(t, "backup", "now", "--server", servers[0]).Want(t, 0)

	restoring := []string{"restore", "--data", filepath.Join(dir, "new"), "--from", b.backup}
	follower := b.start(append(restoring, "--follow", "--shards", "24", "--http", b.ip+":7000",
		"--json")...)
	cmdtest.EventuallyWithin(t, cmdtest.Patience, "three rounds", func() bool {
		return strings.Count(follower.Out.String(), "\n") >= 3
	})
	if got := readURL("http://" + b.ip + ":7000/metrics"); !strings.Contains(got, "_ready 1") ||
		!strings.Contains(got, "\nringfence_standby_age_seconds ") {
		t.Errorf("the metrics are:\n%s", got)
	}

	rig.Host{}.Shell(t, "ip link set "+a.link+" down")
	stopCounting()
	stopPaying()
	restoring = append(restoring, "--json")
	b.start(restoring...).wantEnd(t, 1, fmt.Sprint("pid ", follower.Cmd.Process.Pid))
	follower.Terminate(t)
	b.start(restoring...).wantEnd(t, 2, "has written to its backup", "--yes")
	finished := b.start(append(restoring, "--yes")...)
	finished.wantEnd(t, 0)
	var r restore.Report
	mustDo(t, json.Unmarshal([]byte(finished.Out.String()), &r))
	b.start("node", "--data", r.Data, "--listen", b.ip+":7420", "--insecure",
		"--backup", b.backup, "--backup-key-file", "none").
		AwaitLine(t, "serving at")

	var n int
	cmdtest.Run(t, "call", "Counter/orders", "Get", "--server", b.ip+":7420").Decode(t, &n)
	for value, at := range <-counted {
		if value > n && at.Before(r.Moment.Time) {
			t.Fatalf("%d was acknowledged before the restore point, which has %d", value, n)
		}
	}
	cmdtest.EventuallyWithin(t, cmdtest.Patience, "the bank's total", func() bool {
		return sumTills(t, b.ip+":7420") == 0
	})
	successor := cmdtest.Run(t, "backup", "now", "--server", b.ip+":7420").Stdout[:8]

	for _, n := range nodes {
		n.CheckRunning(t)
	}
	returned := time.Now()
	rig.Host{}.Shell(t, "ip link set "+a.link+" up")
	for _, n := range nodes {
		n.wantEnd(t, 1, "replaced by cluster "+successor)
	}
	t.Logf("the old nodes have ended %v after their return", time.Since(returned).Round(time.Second))

	rig.Host{}.Shell(t, "ip link set "+a.link+" down")
	for _, n := range startA() {
		n.wantEnd(t, 1, "replaced by cluster "+successor, "--ignore-successor")
	}
	cmdtest.Run(t, "restore", "--data", filepath.Join(dir, "last"), "--survivors",
		filepath.Join(dir, "0")+","+filepath.Join(dir, "1")).Want(t, 0)
}

// sumTills returns the money of all tills. It is 0 once all messages have run.
func sumTills(t *testing.T, server string) (sum int) {
	export := cmdtest.Run(t, "export", "Till", "--server", server).Stdout
	lines := linesOf("Till", export)
	if len(lines) == 0 {
		t.Fatalf("the export has no till:\n%s", export)
	}
	for _, line := range lines {
		var till struct{ Storage []struct{ Value int } }
		mustDo(t, json.Unmarshal([]byte(line), &till))
		for _, e := range till.Storage {
			sum += e.Value
		}
	}
	return sum
}

// TestKilledStandbyFinishesOffline kills the follower again and again, with a gap in between.
func TestKilledStandbyFinishesOffline(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	c, backup := newBackup(t, 8)
	dir, r := filepath.Join(t.TempDir(), "new"), rand.New(rand.NewPCG(108, 1))
	change := func(n int) {
		for range n {
			putCounter(c, strconv.Itoa(r.IntN(5000)), byte(r.IntN(128)))
		}
	}
	change(5000)
	c.StorePoint()
	args := []string{"restore", "--data", dir, "--from", backup, "--follow", "--shards", "3",
		"--timing", "slow", "--every", "1ms"}

	for i := range 50 {
		p := cmdtest.Start(t, cmdtest.Command(t.Context(), args...), nil)
		if i%3 == 0 {
			p.AwaitLine(t, "following")
		}
		for range 1 + r.IntN(4) {
			change(r.IntN(2000))
			if r.IntN(8) == 0 {
				c.Tear(ring.ShardID(r.IntN(8)))
			}
			c.StorePoint()
		}
		p.Kill(t)

		if i%slowtest.Pick(17, 2) != 1 {
			continue
		}
		finished, plain := t.TempDir(), t.TempDir()
		runShell(t, "cp -a "+dir+"/. "+finished)
		var report restore.Report
		cmdtest.Run(t, "restore", "--data", finished, "--offline", "--yes", "--json").Decode(t, &report)
		cmdtest.Run(t, "restore", "--data", plain, "--from", backup, "--at", report.Moment.Name,
			"--shards", "3", "--timing", "slow", "--yes").Want(t, 0)
		got, want := exportDirectory(t, finished), exportDirectory(t, plain)
		if !slices.Equal(got, want) {
			t.Fatalf("at %s the standby has %d objects, and a restore %d others", report.Moment.Name,
				len(got), len(want))
		}
	}
	cmdtest.Run(t, "restore", "--data", dir, "--from", backup, "--if-empty").Want(t, 1, "a standby")
}

func exportDirectory(t *testing.T, dir string) []string {
	node := cmdtest.StartNodes(t, 1, "--data", dir, "--shards", "3", "--timing", "slow")[0]
	defer node.Kill(t)
	lines := linesOf("Counter", cmdtest.Run(t, "export", "--server", node.Listen).Stdout)
	if len(lines) == 0 {
		t.Fatal("the export is empty")
	}
	slices.Sort(lines)
	return lines
}

func TestStandbyUsage(t *testing.T) {
	t.Parallel()
	for want, args := range map[string]string{
		"only a person":        "--replace --if-empty",
		"when you finish":      "--follow --replace",
		"excludes --survivors": "--follow --survivors old",
		"need --follow":        "--http :7422",
		"--offline excludes":   "--offline --at 1h",
	} {
		cmdtest.Run(t, strings.Fields("restore --data new --from . "+args)...).Want(t, 2, want)
	}
}
