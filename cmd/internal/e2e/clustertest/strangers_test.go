package clustertest

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

var (
	idleConns = flag.Int("conns.idle", 300, "idle connections of TestIdleAndSlowConnections")
	slowConns = flag.Int("conns.slow", 8, "its slow connections")
)

// crowd holds connections to the ports of one node, all from one address.
type crowd struct {
	net.Dialer
	hold    []net.Conn // never written, or slowly
	callers []*tcp.Conn
	refused int
}

// ignore handles the frames of connections that send nothing.
type ignore struct{}

func (ignore) Frame(*tcp.Conn, transport.Header, []byte) {}
func (ignore) Closed(*tcp.Conn, error)                   {}

// greet opens a connection for calls.
func (c *crowd) greet(addr string, with tcp.Security) {
	conn, err := tcp.Dial(context.Background(), addr, transport.Hello{Purpose: transport.PurposeCalls},
		tcp.DialOptions{Handler: ignore{}, Security: with,
			Net: func(ctx context.Context, addr string) (net.Conn, error) {
				return c.DialContext(ctx, "tcp", addr)
			}})
	if err != nil {
		c.refused++
		return
	}
	c.callers = append(c.callers, conn)
}

func (c *crowd) connect(addr string) {
	nc, err := c.Dial("tcp", addr)
	if err != nil {
		c.refused++
		return
	}
	c.hold = append(c.hold, nc)
}

func (c *crowd) close() {
	for _, nc := range c.hold {
		_ = nc.Close()
	}
	for _, conn := range c.callers {
		conn.Close()
	}
}

// drip writes a byte each second to the newest n connections.
func (c *crowd) drip(ctx context.Context, n int) {
	slow := c.hold[len(c.hold)-n:]
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for _, b := range []byte("GET / HTTP/1.1\r\nHost: a\r\nSlow: " + strings.Repeat("a", 1000)) {
		for _, nc := range slow {
			_, _ = nc.Write([]byte{b})
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// TestIdleAndSlowConnections opens many connections from one address to all ports of a node. Most
// send nothing, and some a byte each second. Members, probes and callers from another address do
// not notice. -args -conns.idle 10000 -conns.slow 100 is the full size.
func TestIdleAndSlowConnections(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has all of 127.0.0.0/8 on this machine")
	}
	for _, encrypted := range []bool{false, true} {
		t.Run(fmt.Sprintf("encrypted=%v", encrypted), func(t *testing.T) {
			flags := []string{"--web", "127.0.0.1:0", "--web-open"}
			var with tcp.Security
			options := &client.Options{}
			scheme := "http://"
			if encrypted {
				certs := newCertificates(t, "shop")
				n1 := certs.issue("node", "n1")
				flags = append(flags, "--tls", n1, "--web-tls", n1)
				options.TLS, scheme = certs.issue("client", "me"), "https://"
				files, err := secure.Open(options.TLS, nil)
				if err != nil {
					t.Fatal(err)
				}
				with = files
			}
			nodes := cmdtest.StartNodes(t, 3, append(flags, "--timing", "slow")...)
			one := nodes[0]
			if !one.Out.Wait(time.After(time.Minute), one.Ended, "web port at ") {
				t.Fatal("the web port does not open")
			}
			_, web, _ := strings.Cut(one.Out.String(), "web port at ")
			web, _, _ = strings.Cut(web, "\n")
			at := func(flag string) string { return one.Args[slices.Index(one.Args, flag)+1] }

			before := residentMiB(t, one)
			c := &crowd{Dialer: net.Dialer{Timeout: 10 * time.Second,
				LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}}
			defer c.close()
			ports := []string{one.Listen, at("--gossip"), at("--http"), web}
			for i := range *idleConns {
				if i%10 < 6 { // more than a node takes from one address, at full size
					c.greet(one.Listen, with)
				} else {
					c.connect(ports[i%10-6])
				}
			}
			for i := range *slowConns {
				c.connect(ports[i%len(ports)])
			}
			ctx, cancel := context.WithCancel(t.Context())
			var dripping sync.WaitGroup
			dripping.Go(func() { c.drip(ctx, *slowConns) })
			defer dripping.Wait()
			defer cancel()
			t.Logf("%d connections for calls and %d others are open, %d were refused; the node has "+
				"%d MiB, and had %d", len(c.callers), len(c.hold), c.refused, residentMiB(t, one),
				before)

			cl, err := client.Dial(t.Context(), []string{one.Listen}, options)
			if err != nil {
				t.Fatal(err)
			}
			defer cl.Close()
			browser := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{
				DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
			var longest time.Duration
			for i := range 100 {
				began := time.Now()
				if _, err := actor.Call[int64](t.Context(), cl.Object("Counter", fmt.Sprint(i)),
					"Increment", 1); err != nil {
					t.Fatalf("call %d: %v", i, err)
				}
				longest = max(longest, time.Since(began))
				if i%10 > 0 {
					continue
				}
				for _, url := range []string{"http://" + at("--http") + "/readyz",
					scheme + web + "/visits/a"} {
					r, err := browser.Get(url)
					if err != nil {
						t.Fatal(err)
					}
					_ = r.Body.Close()
					if r.StatusCode != http.StatusOK {
						t.Errorf("%s: %s", url, r.Status)
					}
				}
			}
			t.Logf("the longest call took %v", longest)
			b, err := cl.Request(t.Context(), nodes[1].Listen, "ring", nil)
			if err != nil || len(b) == 0 {
				t.Errorf("another member: %v", err)
			}
			var s ops.Status
			args := []string{"status", "--json", "--server", nodes[1].Listen}
			if encrypted {
				args = append(args, "--tls", at("--tls"))
			}
			cmdtest.Run(t, args...).Decode(t, &s)
			for _, n := range s.Nodes {
				if n.State != "up" {
					t.Errorf("the others see node %s as %s", n.ID, n.State)
				}
			}
		})
	}
}

var resident = regexp.MustCompile(`VmRSS:\s+(\d+) kB`)

func residentMiB(t *testing.T, p *cmdtest.Node) int {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
	m := resident.FindSubmatch(b)
	if err != nil || m == nil {
		t.Fatal(err)
	}
	var kib int
	fmt.Sscan(string(m[1]), &kib)
	return kib >> 10
}
