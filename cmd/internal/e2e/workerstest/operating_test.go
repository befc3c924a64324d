//go:build slow

package workerstest

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

const (
	secretValue = "sk-live-Zq81x-never-shown"
	codeMark    = "only-in-the-code"
	table       = "RingfenceWorkers/table"
)

var vault = files{
	"wrangler.json": `{"name": "vault", "main": "index.js",
		"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Box"]}]}`,
	"index.js": `import { DurableObject } from "cloudflare:workers"
		export class Box extends DurableObject {
			mark() { return "` + codeMark + `" }
			ident() { return this.ctx.id.toString() }
			has() { return this.env.KEY.startsWith("sk-live") }
			fail() { console.log(this.env); throw new Error("it has failed with " + this.env.KEY) }
			leak() { for (const all = []; ; ) all.push(new Uint8Array(4 << 20)) }
		}
		export default {
			async fetch(request, env) {
				const method = new URL(request.url).pathname.slice(1)
				return Response.json(await env.BOX.getByName("a")[method]())
			},
		}`,
	"bad/wrangler.json": `{"name": "vault", "main": "index.js",
		"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Box"]}]}`,
	"bad/index.js": `import { env } from "cloudflare:workers"
		export class Box {}
		if (env.KEY) throw new Error("wrong key " + env.KEY)`,
}

// TestOperating gives a node with certificates a Worker with a secret. It checks what the roles
// client and reader may do, that no output has the secret, and that doctor sees isolates break.
func TestOperating(t *testing.T) {
	dir := t.TempDir()
	save(t, dir, vault)
	at, err := local.FreeAddrs(2)
	check(t, err)
	check(t, program(t, dir, "cert", "init", "shop").Run())
	for _, role := range []string{"node", "gateway", "admin", "client", "reader"} {
		check(t, program(t, dir, "cert", "issue", role, "x", "--out", role).Run())
	}
	node := start(t, dir, "node", "--data", t.TempDir(), "--listen", at[0].Listen, "--gossip",
		at[0].Gossip, "--http", at[0].HTTP, "--shards", "2", "--timing", "slow", "--tls", "node",
		"--workers", "--workers-memory", "32MiB", "--workers-budget", "128MiB",
		"--log-level", "debug")
	node.wait("serving at")
	node.url = "http://" + at[0].HTTP
	with := func(role, args string) []string {
		return append(strings.Fields(args), "--server", at[0].Listen, "--tls", role)
	}
	shown := map[string]string{} // all output, by role
	run := func(role, args string, code int, want string) {
		t.Helper()
		c := program(t, dir, with(role, args)...)
		c.Stdin = strings.NewReader(secretValue + "\n")
		out, err := c.CombinedOutput()
		shown[role] += string(out)
		if c.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Errorf("%s: %s: %v; want code %d and %q in\n%s", role, args, err, code, want, out)
		}
	}
	run("admin", "secret put KEY", 0, "Set KEY")
	run("admin", "deployments", 0, "no version yet. Hosts: none.")
	run("admin", "deploy", 0, "Deployed vault")
	run("admin", "deploy bad", 1, "wrong key [secret KEY]")
	run("admin", "doctor", 0, "")

	gateway := start(t, dir, with("gateway", "gateway --workers --log-level debug --web "+
		at[1].Listen+" --http "+at[1].HTTP)...)
	gateway.find("(switched to a table)")
	gateway.find("(web port at)")
	gateway.url = "http://" + at[1].Listen
	gateway.answers("/has", "true")
	shown["visitor"] = gateway.get("/fail")
	for range 3 {
		shown["visitor"] += gateway.get("/leak")
	}
	tail := start(t, dir, with("reader", "tail --json --since 10m")...)
	tail.find(`(it has failed with \[secret KEY\])`)
	tail.find("(memory limit)")
	run("reader", "doctor", 1, "of vault keep breaking")
	node.until("the metrics", func() bool {
		m := node.get("/metrics")
		return strings.Contains(m, "\nringfence_workers_isolates_broken_total 3\n") &&
			strings.Contains(m, "\nringfence_workers_budget_bytes 1.34217728e+08\n") &&
			strings.Contains(m, `{cause="workers-broken"} 2`) // the version and the object
	})
	gateway.url = "http://" + at[1].HTTP
	if m := gateway.get("/metrics"); !strings.Contains(m, "\nringfence_workers_deployment 2\n") {
		t.Errorf("the gateway's metrics are\n%s", m)
	}

	for p, kind := range map[*process]string{gateway: "request", node: "call"} {
		for name, n := range map[string]int{"requests_total": 5, "errors_total": 4,
			"request_seconds_count": 5} {
			want := fmt.Sprintf(`ringfence_workers_%s{kind=%q,version="\w+",worker="vault"} %d\n`,
				name, kind, n)
			if !regexp.MustCompile(want).MatchString(p.get("/metrics")) {
				t.Errorf("the metrics lack %s", want)
			}
		}
	}
	node.until("the gateway's traffic", func() bool {
		return strings.Contains(node.get("/v1/admin/worker-traffic"),
			`"kind":"request","requests":5,"errors":4`)
	})

	run("reader", "objects RingfenceFile", 0, "RingfenceFile/")
	_, hash, _ := strings.Cut(shown["reader"], "RingfenceFile/")
	file := "RingfenceFile/" + hash[:64]
	for _, role := range []string{"client", "reader"} {
		for _, args := range []string{"deploy", "rollback", "secret put X", "secret delete KEY",
			"undeploy shop"} {
			run(role, args, 1, "may not do that")
		}
		for _, object := range []string{table, file} {
			run(role, "storage "+object, 1, "role")
			run(role, "inspect "+object, 1, "role")
			run(role, "sql "+object+" VALUES(1)", 1, "role")
		}
	}
	run("client", "call Box/a fail", 1, "failed with [secret KEY]")
	run("client", "call "+table+" Get", 1, "takes no calls")
	run("reader", "call "+table+" Get", 1, "may not do that")
	for _, args := range []string{"secret list", "deployments", "export", "tail"} {
		run("client", args, 1, "may not do that")
	}
	run("reader", "secret list", 0, "KEY")
	run("reader", "deployments --json", 0, "put-secret")
	run("reader", "export", 0, "are left out")

	// A reader's session has the IDs of the cluster, and nothing else of its table.
	own := t.TempDir()
	save(t, own, files{"wrangler.json": vault["wrangler.json"], "index.js": `export class Box {}
		export default { fetch: (_, e) => new Response(e.KEY + " " + e.BOX.idFromName("a")) }`})
	session := startDev(t, own, "--from", at[0].Listen, "--tls", filepath.Join(dir, "reader"))
	gateway.url = "http://" + at[1].Listen
	session.answers("/", "undefined "+strings.Trim(gateway.get("/ident"), `"`))
	for _, args := range [][]string{{"storage", table}, {"storage", file}, {"export"}} {
		out, err := program(t, own, append(args, "--server", session.server)...).CombinedOutput()
		shown["reader"] += fmt.Sprint(string(out), err, session.output())
	}

	run("reader", "export --secrets", 0, "are left out")
	run("admin", "export --secrets --out all.jsonl", 0, "")
	all, err := os.ReadFile(filepath.Join(dir, "all.jsonl"))
	check(t, err)
	if !strings.Contains(string(all), secretValue) {
		t.Error("an admin's export lacks the secret, so a search for it proves nothing")
	}

	shown["node"], shown["gateway"], shown["tail"] = node.output(), gateway.output(), tail.output()
	for who, text := range shown {
		for _, private := range []string{secretValue, codeMark,
			base64.StdEncoding.EncodeToString([]byte(secretValue[:24]))} {
			if strings.Contains(text, private) {
				t.Errorf("the output of %s has %s:\n%s", who, private, text)
			}
		}
	}
}
