//go:build slow

package workerstest

import (
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

const ownPort = "it is a port of Ringfence"

// saveDialer saves a project without packages, whose Worker reads from the address in its query.
func saveDialer(t *testing.T, database string) (dir string) {
	dir = t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "links", "main": "index.js",
		"compatibility_date": "2026-06-01", "compatibility_flags": ["nodejs_compat"],
		"hyperdrive": [{"binding": "DB", "id": "1",
			"localConnectionString":
				"postgres://app:only-local@` + database + `/shop?sslmode=disable"}]}`,
		"index.js": `import { connect } from "cloudflare:sockets"
import net from "node:net"
async function read(to, env) {
  if (to === "net") for await (const piece of net.connect(env.DB.port, env.DB.host)) return piece
  const socket = to === "db" ? env.DB.connect() : connect(to)
  await socket.opened
  return new Response(socket.readable).text()
}
export default { fetch: async (request, env) =>
  new Response(await read(new URL(request.url).search.slice(1), env).catch(String)) }`})
	return dir
}

func startGreeter(t *testing.T) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { ln.Close() })
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			io.WriteString(c, "hello")
			c.Close()
		}
	}()
	return ln.Addr().String()
}

func (p *process) avoids(addrs ...string) {
	p.t.Helper()
	for _, addr := range addrs {
		port := addr[strings.LastIndexByte(addr, ':'):]
		for _, host := range []string{"127.0.0.1", "localhost", "0.0.0.0", "[::ffff:127.0.0.1]"} {
			p.fetches(host+port, ownPort)
		}
	}
}

func TestSocketsUnderDevReachAllButItsOwnPorts(t *testing.T) {
	t.Parallel()
	greeter := startGreeter(t)
	dir := saveDialer(t, greeter)
	d := startDev(t, dir)
	for _, to := range []string{greeter, "db", "net"} {
		d.fetches(to, "hello")
	}
	d.avoids(d.server, d.url, d.find(`Console: (\S+)/ui/\n`))
	d.fetchesInPreview(d.server, ownPort)
	d.fetchesInPreview(greeter, "hello")
	d.fetchesInPreview("db", "hello")
	d.stop()

	page, err := os.ReadFile(manual + "sockets.md")
	check(t, err)
	save(t, dir, files{"index.js": strings.NewReplacer("example.com:13", greeter, "```js", "",
		"```", "").Replace(pagetest.FindPart(t, string(page), "connect"))})
	startDev(t, dir).answers("/", "hello")
}

func TestTheEditorsPreviewNeverGetsTheRealDatabase(t *testing.T) {
	t.Parallel()
	production, test := startGreeter(t), startGreeter(t)
	dir := saveDialer(t, production)
	save(t, dir, files{"index.js": `export default { async fetch(request, env) {
  try { await env.DB.connect().opened } catch (error) { return new Response(error.message) }
  return new Response("reached " + env.DB.database)
} }`})
	c := startCluster(t, dir, 1, true, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--fetch-allow", production+","+test)
	})
	version := c.does("deploy", "--host", "*", "--json").deployed().Version
	wantInPreview := func(want string) {
		t.Helper()
		api := "http://" + c.All[0].HTTP + "/v1/admin/worker-preview"
		wantPostReply(t, api, `{"do":"start","worker":"links","version":"`+version+`"}`, 200, "")
		wantPostReply(t, api, `{"do":"fetch","path":"/"}`, 200, want)
	}

	c.run(0, "postgres://app:pw@"+production+"/shop?sslmode=disable", "secret", "put", "DB")
	wantInPreview("ringfence secret put PREVIEW_DB")

	c.run(0, "postgres://app:pw@"+test+"/trial?sslmode=disable", "secret", "put", "PREVIEW_DB")
	wantInPreview("reached trial")
	c.answers("", "/", "reached shop")
}

func TestSocketsReachNoPortOfTheCluster(t *testing.T) {
	t.Parallel()
	greeter := startGreeter(t)
	c := startCluster(t, saveDialer(t, greeter), 2, false, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--fetch-allow", "127.0.0.0/8,::1")
	})
	c.does("deploy").says("DB .* has no connection string")
	node := &process{t: t, url: "http://" + c.All[0].Web}
	node.fetches("db", "it has no connection string") // localConnectionString has stayed at home
	c.run(0, "postgres://app:pw@"+greeter+"/shop?sslmode=disable", "secret", "put", "DB")
	node.fetches("db", "hello")
	if r := c.does("deploy"); strings.Contains(r.errors+r.out, "no connection string") {
		t.Errorf("deploy still warns: %s", r.errors)
	}

	gateway, at := c.startGateway()
	gateway.url = "http://" + at.Web
	gateway.comesTo("/?"+at.Web, "Error: cannot connect to "+at.Web+": "+ownPort+", which no "+
		"socket may reach, whatever --fetch-allow says; use fetch or a binding")
	gateway.fetches("db", "gateways with --fetch-allow public,"+greeter)
	session := startDev(t, c.project, "--from", c.Servers()[0])
	session.fetches(greeter, "hello")
	for _, p := range []*process{node, gateway, session} {
		for _, n := range c.All {
			p.avoids(n.Listen, n.Gossip, n.HTTP, n.Web)
		}
	}
}
