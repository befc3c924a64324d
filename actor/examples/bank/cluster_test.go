//go:build slow

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/transport/client"
)

// With this variable, the test binary is a program with the bank's classes and all commands.
const asProgram = "RINGFENCE_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		cmd.Main(account(), actor.Define("Journal", newJournal))
	}
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func program(t *testing.T, args ...string) *exec.Cmd {
	exe, err := os.Executable()
	must(t, err)
	c := exec.CommandContext(t.Context(), exe, args...)
	// RINGFENCE_PARENT ends a node also if the test's process dies.
	c.Env = append(os.Environ(), asProgram+"=1", fmt.Sprint("RINGFENCE_PARENT=", os.Getpid()))
	return c
}

// command runs a command that must succeed, and returns its standard output.
func command(t *testing.T, args ...string) string {
	t.Helper()
	c := program(t, args...)
	var stderr bytes.Buffer
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s%s", args, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func eventually(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); !cond(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) || t.Failed() {
			t.Fatalf("it did not come to pass: %s", what)
		}
	}
}

// process is a node that can be stopped and started again.
type process struct {
	listen, gossip string
	args           []string
	log            *os.File // of all its runs
	cmd            *exec.Cmd
	control        io.Writer // takes the lines cut and heal
}

func newProcess(t *testing.T, data string) *process {
	port, err := freeport.Run(2)
	must(t, err)
	at := func(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }
	p := &process{listen: at(port), gossip: at(port + 1)}
	p.args = []string{"node", "--data", data, "--listen", p.listen, "--gossip", p.gossip,
		"--http", "off", "--control-stdin"}
	p.log, err = os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	t.Cleanup(func() {
		if p.cmd != nil {
			p.stop(os.Kill)
		}
		p.log.Close()
		log, _ := os.ReadFile(p.log.Name())
		if t.Failed() {
			t.Logf("the end of the log of %s:\n%s", p.listen, log[max(0, len(log)-6000):])
		}
	})
	return p
}

func (p *process) start(t *testing.T) {
	var err error
	p.cmd = program(t, p.args...)
	p.cmd.Stderr = p.log
	p.control, err = p.cmd.StdinPipe()
	must(t, err)
	must(t, p.cmd.Start())
}

func (p *process) stop(s os.Signal) {
	_ = p.cmd.Process.Signal(s) // it may have ended
	_ = p.cmd.Wait()
}

// dial returns a client when all nodes are up, and each shard has an owner.
func dial(t *testing.T, nodes ...*process) *client.Client {
	var servers []string
	for _, p := range nodes {
		servers = append(servers, p.listen)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	cl, err := client.Dial(ctx, servers, nil)
	must(t, err)
	t.Cleanup(func() { cl.Close() })
	awaitHealthy(t, cl, nodes)
	return cl
}

func awaitHealthy(t *testing.T, cl *client.Client, nodes []*process) {
	t.Helper()
	for _, p := range nodes {
		eventually(t, p.listen+" sees a healthy cluster", func() bool {
			s, err := ops.At(cl, p.listen).Status(t.Context())
			return err == nil && s.Unowned == 0 && s.Tolerates == len(nodes)/2
		})
	}
}

// proxy passes connections on to a server. While gate is locked no byte passes, and nothing is
// refused: what was sent meanwhile arrives late.
type proxy struct {
	addr string
	gate sync.RWMutex
}

func newProxy(t *testing.T, server string) *proxy {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	p := &proxy{addr: l.Addr().String()}
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			if out, err := net.Dial("tcp", server); err != nil {
				in.Close()
			} else {
				go p.pass(in, out)
				go p.pass(out, in)
			}
		}
	}()
	return p
}

func (p *proxy) pass(from, to net.Conn) {
	defer to.Close()
	for b := make([]byte, 32<<10); ; {
		n, readErr := from.Read(b)
		p.gate.RLock()
		_, writeErr := to.Write(b[:n])
		p.gate.RUnlock()
		if readErr != nil || writeErr != nil {
			return
		}
	}
}
