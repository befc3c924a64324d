//go:build slow

package workerstest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/access"
)

// publicServer is the only address of a farCluster that the test reaches.
const publicServer = "198.51.100.1:7420"

// farCluster has three nodes with TLS and a backup, on another host. They advertise addresses of a
// private network, whose packets vanish here.
type farCluster struct {
	t     *testing.T
	host  rig.Host
	ca    string
	nodes []*cmdtest.Process
}

// startFarCluster must follow cmdtest.Isolate.
func startFarCluster(t *testing.T) *farCluster {
	dir := t.TempDir()
	c := &farCluster{t: t, host: rig.NewHost(t), ca: filepath.Join(dir, "certs")}
	rig.Host{}.Shell(t, "ip link add eth0 type veth peer name public netns "+c.host.PID,
		"ip addr add 198.51.100.2/24 dev eth0", "ip link set eth0 up",
		"ip neigh add 198.51.100.9 lladdr 02:00:00:00:00:09 dev eth0", // nobody has that
		"ip route add 10.77.0.0/24 via 198.51.100.9")
	c.host.Shell(t, "ip addr add 198.51.100.1/24 dev public", "ip link set public up",
		"ip addr add 10.77.0.1/32 dev lo")
	cmdtest.Run(t, "cert", "init", "shop", "--ca", c.ca).Want(t, 0)
	for port := 7420; port < 7450; port += 10 {
		tls := c.issue("node")
		check(t, os.Link(filepath.Join(c.ca, "ca.key"), filepath.Join(tls, "ca.key")))
		node := cmdtest.Start(t, c.host.Enter(program(t, dir, "node", "--data", fmt.Sprint(port),
			"--listen", fmt.Sprint("0.0.0.0:", port), "--advertise-listen", "10.77.0.1",
			"--gossip", fmt.Sprint("10.77.0.1:", port+1), "--join", "10.77.0.1:7421",
			"--http", fmt.Sprint("10.77.0.1:", port+2), "--bootstrap-expect", "3",
			"--shards", "6", "--timing", "slow", "--workers", "--tls", tls,
			"--backup", "file://"+filepath.Join(dir, "backup"))), nil)
		c.nodes = append(c.nodes, node)
	}
	for _, node := range c.nodes {
		node.AwaitLine(t, "serving at")
	}
	return c
}

// issue returns the directory of a new certificate.
func (c *farCluster) issue(role string) string {
	o := cmdtest.Run(c.t, "cert", "issue", role, fmt.Sprint("n", len(c.nodes)), "--ca", c.ca)
	o.Want(c.t, 0)
	return strings.TrimSpace(o.Stdout)
}

func TestEveryCommandWorksThroughOneAddress(t *testing.T) {
	if !cmdtest.Isolate(t) {
		return
	}
	c := startFarCluster(t)
	t.Setenv("RINGFENCE_SERVER", publicServer)
	t.Setenv(shell.TLSEnv, c.issue("admin"))
	c.runEveryCommand(t.TempDir(), nil, nil)
}

func TestEveryCommandWorksAfterALogin(t *testing.T) {
	if !cmdtest.Isolate(t) {
		return
	}
	c, dir := startFarCluster(t), t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	here := &cluster{t: t, project: dir}
	token := here.does("token", "create", "ann", "--role", "admin", "--server", publicServer,
		"--tls", c.issue("admin")).out
	here.run(0, token, "login", "--context", "far")
	c.runEveryCommand(dir, []string{"--remote"}, []string{"--context", "far"})
}

var farProject = files{
	"wrangler.json": `{"name": "shop", "main": "index.js", "compatibility_date": "2025-06-01",
		"durable_objects": {"bindings": [{"name": "ROOM", "class_name": "Room"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Room"]}],
		"d1_databases": [{"binding": "DB", "database_name": "shop"}],
		"kv_namespaces": [{"binding": "KV", "id": "settings"}],
		"r2_buckets": [{"binding": "R2", "bucket_name": "photos"}],
		"queues": {"producers": [{"binding": "JOBS", "queue": "jobs"}]}}`,
	"index.js": `import { DurableObject } from "cloudflare:workers";
		export class Room extends DurableObject {
			fetch() {
				const [client, server] = Object.values(new WebSocketPair());
				this.ctx.acceptWebSocket(server);
				return new Response(null, { status: 101, webSocket: client });
			}
			webSocketMessage(ws, text) { ws.send("echo " + text); }
		}
		export default {
			async fetch(request, env) {
				const path = new URL(request.url).pathname;
				if (path === "/theme") return new Response(await env.KV.get("theme"));
				return env.ROOM.get(env.ROOM.idFromName(path)).fetch(request);
			},
		};`,
	"plain/wrangler.json": `{"name": "plain", "main": "index.js",
		"compatibility_date": "2025-06-01"}`,
	"plain/next.json": `{"name": "plain", "main": "index.js",
		"compatibility_date": "2025-06-02"}`,
	"plain/index.js":        `export default { fetch: () => new Response("plain") };`,
	"migrations/0001_a.sql": `CREATE TABLE t (a); INSERT INTO t VALUES ('first row');`,
	"large.txt":             strings.Repeat("0123456789", 1<<20),
}

// farCommands run in this order. Each must exit with the code, and print the pattern. A failure
// here is one that only the cluster can have reported.
var farCommands = []struct {
	line    string
	code    int
	pattern string
}{
	{"status", 0, `10\.77\.0\.1:7440`},
	{"doctor", 0, "nothing is wrong"},
	{"deploy --config plain/wrangler.json", 0, "plain"},
	{"deploy --config plain/next.json", 0, "plain"},
	{"rollback --name plain", 0, "plain"},
	{"undeploy plain", 0, "plain"},
	{"deploy", 0, "shop"},
	{"secret put KEY", 0, ""},
	{"secret list", 0, "KEY"},
	{"deployments", 0, "shop"},
	{"d1 migrations apply DB", 0, "0001_a"},
	{"d1 execute DB --command SELECT(a)FROM(t)", 0, "first row"},
	{"d1 export DB --output -", 0, "first row"},
	{"kv key put theme dark --binding KV", 0, ""},
	{"kv key get theme --binding KV", 0, "dark"},
	{"kv key list --binding KV", 0, "theme"},
	{"r2 object put photos/a --file large.txt", 0, ""},
	{"r2 object get photos/a --file copy.txt", 0, ""},
	{"queues list", 0, "jobs"},
	{"queues pause-delivery jobs", 0, "jobs"},
	{"call Counter/a Increment 7", 0, "7"},
	{"where Counter/a", 0, `10\.77\.0\.1`},
	{"inspect Counter/a", 0, "Counter/a"},
	{"storage Counter/a", 0, "7"},
	{"objects Counter", 0, "a"},
	{"find Counter by", 0, ""},
	{"sql Counter/a VALUES(1)", 1, "has no database"},
	{"runs Counter", 1, "cannot find the flow"},
	{"schedule run Counter/a none", 1, "none of that name"},
	{"drop Counter/a --message 0-1-1", 1, "no such message waits"},
	{"backup now", 0, ""},
	{"rewind Counter/a --at 0s --as b", 0, "Counter/b"},
	{"export --out all.jsonl", 0, ""},
	{"export Counter/a --out a.jsonl", 0, ""},
	{"delete Counter/a --yes", 0, ""},
	{"import a.jsonl", 0, ""},
	{"resume --yes", 0, ""},
	{"verify", 0, ""},
	{"profile --duration 1ms", 0, "heap.pprof"},
	{"bench echo --objects 30 --warmup 0s --duration 500ms --server " + publicServer, 0, ""},
	{"token list", 0, ""},
	{"remove 0000000000000001", 1, "not a member"},
}

// runEveryCommand runs each command that uses a cluster, and leaves one node. The environment must
// lead commands in dir to the cluster, as an admin. The store commands also get storeFlags, and
// those that would use no login otherwise get loginFlags.
func (c *farCluster) runEveryCommand(dir string, storeFlags, loginFlags []string) {
	t := c.t
	save(t, dir, farProject)
	here := &cluster{t: t, project: dir}
	tried := []string{"node", "tail", "gateway", "leave", "login"}
	for _, command := range farCommands {
		args, began := strings.Fields(command.line), time.Now()
		if slices.Contains([]string{"d1", "kv", "r2"}, args[0]) {
			args = append(args, storeFlags...)
		} else if args[0] == "bench" {
			args = append(args, loginFlags...)
		}
		here.run(command.code, "a secret", args...).says(command.pattern)
		t.Logf("%v for %s", time.Since(began).Round(time.Millisecond), command.line)
		tried = append(tried, args[0])
	}
	for name, right := range access.Commands {
		if right != access.Local && !slices.Contains(tried, name) {
			t.Errorf("farCommands lacks %s", name)
		}
	}
	if b, err := os.ReadFile(filepath.Join(dir, "copy.txt")); string(b) != farProject["large.txt"] {
		t.Errorf("the copy of the file has %d bytes: %v", len(b), err)
	}

	tail := start(t, dir, "tail", "shop")
	tail.find(`(?s)(following node.*){3}`)
	gateway := start(t, dir, "gateway", "--workers", "--web", "127.0.0.1:0", "--server",
		publicServer, "--tls", c.issue("gateway"))
	gateway.url = "http://" + gateway.find(`web port at (?:http://)?([\d.:]+)`)
	gateway.comesTo("/theme", "dark")
	for room := range 12 {
		echoOverSocket(t, fmt.Sprint(gateway.url, "/", room))
	}
	cmdtest.Eventually(t, "tail shows the events of all rooms", func() bool {
		return strings.Count(tail.output(), "socket.message") == 12
	})
	tail.stop()
	gateway.stop()

	dev := startDev(t, dir, append(loginFlags, "--from", publicServer)...)
	dev.comesTo("/theme", "dark")
	dev.stop()

	status := here.does("status").out
	idAt := func(port string) string {
		return regexp.MustCompile(`([0-9a-f]{16}).* 10\.77\.0\.1:` + port).
			FindStringSubmatch(status)[1]
	}
	here.does("leave", idAt("7440"), "--timeout", "3m").says("is gone; 2 nodes left")
	// The way to the others ends with this node, and the command may or may not see it go.
	out, _ := program(t, dir, "leave", idAt("7420"), "--timeout", "3m").CombinedOutput()
	ran{t: t, out: string(out)}.says("is gone; 1 node left|only through it")
	t.Logf("%s", out)
}

func echoOverSocket(t *testing.T, url string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, url, nil)
	check(t, err)
	defer ws.CloseNow()
	check(t, ws.Write(ctx, websocket.MessageText, []byte("a")))
	if _, b, err := ws.Read(ctx); err != nil || string(b) != "echo a" {
		t.Errorf("%s: %q, %v", url, b, err)
	}
}
