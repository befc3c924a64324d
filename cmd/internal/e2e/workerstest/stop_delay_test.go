//go:build slow && unix

package workerstest

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// stopDelay is long enough for a leave on a busy machine.
const stopDelay = 10 * time.Second

var greeter = files{
	"wrangler.json": `{"name": "greeter", "main": "index.js", "assets": {"directory": "public"},
		"durable_objects": {"bindings": [{"name": "ROOM", "class_name": "Room"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Room"]}]}`,
	"public/late.txt": "an asset",
	"index.js": `import { DurableObject } from "cloudflare:workers"
		export class Room extends DurableObject {
			async fetch(request) {
				await this.ctx.storage.put("k", 1)
				if (!request.headers.has("Upgrade")) return new Response("hello")
				const [client, server] = Object.values(new WebSocketPair())
				this.ctx.acceptWebSocket(server)
				server.send("hello")
				return new Response(null, { status: 101, webSocket: client })
			}
		}
		export default {
			fetch: (request, env) => env.ROOM.getByName("" + Math.random()).fetch(request),
		}`,
}

// probeStatus returns 0 if the port does not answer.
func probeStatus(at local.Addrs, path string) int {
	r, err := http.Get("http://" + at.HTTP + path)
	if err != nil {
		return 0
	}
	r.Body.Close()
	return r.StatusCode
}

func awaitProbe(t *testing.T, at local.Addrs, want int) {
	t.Helper()
	cmdtest.EventuallyWithin(t, patience, "/readyz says "+http.StatusText(want),
		func() bool { return probeStatus(at, "/readyz") == want })
}

// checkStopDelay visits a port over a kept connection, from before stop until the port refuses
// connections. midway runs during the delay.
func checkStopDelay(t *testing.T, at local.Addrs, stop, midway func()) {
	t.Helper()
	visitor := &http.Client{Transport: new(http.Transport), Timeout: patience}
	visit := func() (closes bool, _ error) {
		r, err := visitor.Post("http://"+at.Web, "", nil) // which is never sent twice
		if err != nil {
			return false, err
		}
		defer r.Body.Close()
		if b, err := io.ReadAll(r.Body); string(b) != "hello" {
			t.Fatalf("got %d %q, %v", r.StatusCode, b, err)
		}
		return r.Close, nil
	}
	awaitProbe(t, at, http.StatusOK)
	if closes, err := visit(); closes || err != nil {
		t.Fatalf("before the stop: the connection closes: %v, %v", closes, err)
	}

	began := time.Now()
	stop()
	awaitProbe(t, at, http.StatusServiceUnavailable)
	cmdtest.Eventually(t, "a response closes its connection", func() bool {
		closes, err := visit()
		check(t, err)
		return closes
	})
	midway()
	if got := probeStatus(at, "/readyz?serving"); got != http.StatusServiceUnavailable {
		t.Errorf("/readyz?serving: got %d", got)
	}
	if got := probeStatus(at, "/healthz"); got != http.StatusOK {
		t.Errorf("/healthz: got %d", got)
	}

	for range time.Tick(50 * time.Millisecond) {
		closes, err := visit()
		// The kernel resets a connection that is still in the queue of a listener that closes.
		isClosed := errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET)
		if isClosed && time.Since(began) >= stopDelay {
			return
		}
		if err != nil || !closes || time.Since(began) > time.Minute {
			t.Fatalf("after %v: the connection closes: %v, %v", time.Since(began), closes, err)
		}
	}
}

// checkWholeWorker uses what needs more than the web port's own client.
func checkWholeWorker(t *testing.T, at local.Addrs) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), stopDelay)
	defer cancel()
	socket, _, err := websocket.Dial(ctx, "ws://"+at.Web, nil)
	check(t, err)
	defer socket.CloseNow()
	if _, b, err := socket.Read(ctx); string(b) != "hello" {
		t.Errorf("a new WebSocket: got %q, %v", b, err)
	}
	(&process{t: t, url: "http://" + at.Web}).answers("/late.txt", "an asset")
}

func startDelayedCluster(t *testing.T, nodes int, flags ...string) *cluster {
	dir := t.TempDir()
	save(t, dir, greeter)
	c := startCluster(t, dir, nodes, false, "slow", func(o *local.Options) {
		o.Flags = append(append(o.Flags, "--shards", "4"), flags...)
		o.Env = append(o.Env, shell.StopDelayEnv+"="+stopDelay.String())
	})
	c.does("deploy")
	return c
}

func TestAStopDelayKeepsAGatewayAndASingleNodeServing(t *testing.T) {
	c := startDelayedCluster(t, 1)
	n := c.All[0]
	free, err := local.FreeAddrs(1)
	check(t, err)
	at := free[0]
	at.Web = at.Listen
	gateway := start(t, c.project, "gateway", "--workers", "--web", at.Web, "--http", at.HTTP,
		"--server", n.Listen, "--stop-delay", stopDelay.String())

	checkStopDelay(t, at, func() { check(t, gateway.Cmd.Process.Signal(syscall.SIGTERM)) },
		func() { checkWholeWorker(t, at) })
	<-gateway.Ended
	if code := gateway.Cmd.ProcessState.ExitCode(); code != 0 {
		t.Errorf("the gateway exits with %d", code)
	}

	checkStopDelay(t, n.Addrs, func() { n.Signal(syscall.SIGTERM) }, func() {
		checkWholeWorker(t, n.Addrs)
		c.does("doctor")
	})
	check(t, n.Wait(t.Context()))
}

func TestAStopDelayOutlastsALeave(t *testing.T) {
	c := startDelayedCluster(t, 3, "--replicas", "1", "--leave-on-stop")
	n := c.All[2]
	leave := func() { start(t, c.project, "leave", "--server", n.Listen) }
	checkStopDelay(t, n.Addrs, leave, func() {
		cmdtest.Eventually(t, "the node has left", func() bool {
			return strings.Contains(c.log.String(), "this node has left the cluster")
		})
		checkWholeWorker(t, n.Addrs)
	})
	check(t, n.Wait(t.Context()))

	n = c.All[1]
	checkStopDelay(t, n.Addrs, func() { n.Signal(syscall.SIGTERM) }, func() {})
	check(t, n.Wait(t.Context()))
	if strings.Contains(c.log.String(), "cannot leave the cluster") {
		t.Error("--leave-on-stop did not leave after the delay")
	}
}

func TestAStopDelayYieldsToASecondSignalAndSparesAStartingNode(t *testing.T) {
	at, err := local.FreeAddrs(2)
	check(t, err)
	startNode := func(flags ...string) *process {
		return start(t, t.TempDir(), append([]string{"node", "--data", "data", "--shards", "2",
			"--listen", at[0].Listen, "--gossip", at[0].Gossip, "--http", at[0].HTTP,
			"--stop-delay", "1h"}, flags...)...)
	}

	starting := startNode("--join", at[1].Gossip)
	awaitProbe(t, at[0], http.StatusServiceUnavailable)
	starting.Terminate(t)

	serving := startNode()
	awaitProbe(t, at[0], http.StatusOK)
	check(t, serving.Cmd.Process.Signal(syscall.SIGTERM))
	awaitProbe(t, at[0], http.StatusServiceUnavailable)
	check(t, serving.Cmd.Process.Signal(syscall.SIGTERM))
	select {
	case <-serving.Ended:
	case <-time.After(time.Minute):
		t.Error("the second signal has not ended the node")
	}
}
