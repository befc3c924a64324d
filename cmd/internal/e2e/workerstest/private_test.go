//go:build slow

package workerstest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"
)

var privateProjects = files{
	"front.json": `{"name": "front", "main": "front.js", "durable_objects": {"bindings": [
		{"name": "TALLY", "class_name": "Tally", "script_name": "back"}]}}`,
	"front.js": `export default { async fetch(request, env) {
		const tally = env.TALLY?.getByName("a")
		if (request.headers.has("Upgrade")) return tally.fetch(request)
		return new Response("front: " + await tally?.describe(1, 2))
	} }`,
	"back.json": `{"name": "back", "main": "back.js", "workers_dev": false, "vars": {"WHO": "back"},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Tally"]}]}`,
	"back.js": `import { DurableObject } from "cloudflare:workers"
		export class Tally extends DurableObject {
			describe(...args) { return this.env.WHO + " got " + args.length }
			fetch() {
				const pair = new WebSocketPair()
				this.ctx.acceptWebSocket(pair[1])
				return new Response(null, { status: 101, webSocket: pair[0] })
			}
		}
		export default { fetch: () => new Response("back") }`,
	"unbound.json": `{"name": "front", "main": "front.js"}`,
	"deleted.json": `{"name": "back", "main": "back.js", "migrations": [
		{"tag": "v1", "new_sqlite_classes": ["Tally"]},
		{"tag": "v2", "deleted_classes": ["Tally"]}]}`,
}

func TestPrivateWorkerFromDeployToUndeploy(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, privateProjects)
	c := startCluster(t, dir, 1, false, "slow")
	c.refuses("deploy", "--config", "front.json").says("TALLY .* back, which is not deployed")
	c.does("deploy", "--config", "front.json", "--allow-missing").says("each use throws")
	c.run(2, "", "deploy", "--config", "back.json", "--host", "none,back.test").says("excludes")
	c.does("deploy", "--config", "back.json").says("It has no address")
	c.does("deployments", "--name", "back").says("Hosts: none")
	for _, host := range []string{"", "none", "back"} {
		c.answers(host, "/", "front: back got 2")
	}

	// A gateway without --workers has no table.
	gateway := start(t, "", "gateway", "--server", c.Servers()[0], "--web", "127.0.0.1:0",
		"--web-open")
	ports := []string{c.All[0].Web, gateway.find(`web port at (\S+)\n`)}
	wantObjectStatuses := func(call, socket int) {
		t.Helper()
		for _, port := range ports {
			object := "http://" + port + "/v1/objects/Tally/a/"
			wantUpgradeStatus(t, object, socket)
			for _, arg := range []string{"", "1"} {
				r, err := http.Post(object+"describe", "application/json", strings.NewReader(arg))
				check(t, err)
				check(t, r.Body.Close())
				if r.StatusCode != call {
					t.Errorf("%s with %q: got %s, want %d", object, arg, r.Status, call)
				}
			}
		}
	}
	wantObjectStatuses(http.StatusForbidden, http.StatusForbidden)
	wantUpgradeStatus(t, "http://"+ports[0], http.StatusSwitchingProtocols)
	c.does("call", "Tally/a", "describe").says("back got 0")
	c.does("deploy", "--config", "back.json", "--host", "back.test")
	c.answers("back.test", "/", "back")
	wantObjectStatuses(http.StatusOK, http.StatusSwitchingProtocols)
	c.does("deploy", "--config", "back.json", "--host", "none")
	c.answers("back.test", "/", "front: back got 2")

	const bound = "the binding TALLY of the Worker front"
	c.refuses("undeploy", "back").says(bound, `classes \(Tally\)`)
	c.refuses("deploy", "--config", "deleted.json").says(bound)
	c.does("deploy", "--config", "unbound.json")
	c.does("deploy", "--config", "deleted.json")
	c.refuses("rollback", "--name", "front").says("Tally, which the Worker back has deleted")
	c.does("undeploy", "front", "--json").says(`"worker": *"front"`)
	if status, body, err := fetch(c.All[0], "", "/"); status != http.StatusNotFound {
		t.Errorf("with only a private Worker: got %d %q, %v", status, body, err)
	}
	c.does("undeploy", "back").says("Removed back")
	c.refuses("undeploy", "back").says("not deployed")
	c.does("deployments").says("No Worker is deployed")
}

func wantUpgradeStatus(t *testing.T, url string, want int) {
	t.Helper()
	socket, r, err := websocket.Dial(t.Context(), url, nil)
	if err == nil {
		defer socket.CloseNow()
	}
	if r == nil || r.StatusCode != want {
		t.Errorf("WebSocket to %s: got %v, want status %d", url, err, want)
	}
}

func TestLoneServiceIsPrivate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, privateProjects)
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy", "--config", "back.json").says("It has no address")
	if status, body, err := fetch(c.All[0], "", "/"); status != http.StatusNotFound {
		t.Errorf("got %d %q, %v", status, body, err)
	}
	c.does("deploy", "--config", "front.json")
	c.answers("", "/", "front: back got 2")
	c.does("deployments", "--name", "back").says("Hosts: none")
	c.does("deploy", "--config", "back.json", "--host", "back.test")
	c.answers("back.test", "/", "back")
}
