//go:build slow

package workerstest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
)

// kitProject returns a project from init with two databases, a WebSocket and a Workflow.
func kitProject(t *testing.T) string {
	if _, err := exec.LookPath("node"); err != nil {
		t.Skipf("the test kit needs Node.js: %v", err)
	}

	dir := t.TempDir()
	check(t, program(t, dir, "init", ".").Run())
	save(t, dir, files{
		"wrangler.jsonc": `{"name": "kit", "main": "src/index.js",
			"compatibility_date": "2026-06-01",
			"workflows": [{"name": "trial", "binding": "TRIAL", "class_name": "Trial"}],
			"d1_databases": [{"binding": "BARE", "database_name": "bare"},
				{"binding": "DB", "database_name": "notes", "migrations_dir": "schema"}]}`,
		"schema/0001_table.sql": "CREATE TABLE notes (n);",
		"schema/0002_row.sql":   "INSERT INTO notes VALUES (1);",
		"src/index.js": `import { WorkflowEntrypoint } from "cloudflare:workers"
			export class Trial extends WorkflowEntrypoint {
				async run(event, step) {
					await step.sleep("free month", "30 days")
					return step.do("bill", async () => "billed")
				}
			}
			export default { async fetch(request, env) {
				const [, route, id] = new URL(request.url).pathname.split("/")
				if (route === "trials") {
					if (request.method === "POST") await env.TRIAL.create({ id })
					return Response.json(await (await env.TRIAL.get(id)).status())
				}
				if (route === "socket") {
					const [client, server] = Object.values(new WebSocketPair())
					server.accept()
					server.send("hello")
					server.addEventListener("message", (event) => {
						server.send(event.data)
						server.close(1000)
					})
					return new Response(null, { status: 101, webSocket: client })
				}
				return new Response(await env.DB.prepare("SELECT n FROM notes").raw()
					.then(String, () => "no table"))
			} }`})
	return dir
}

func runNodeTest(t *testing.T, dir, code string, env ...string) {
	t.Helper()
	save(t, dir, files{"test/a.test.js": code})
	c := exec.CommandContext(t.Context(), "node", "--experimental-websocket", "test/a.test.js")
	c.Dir = dir
	c.Env = append(shellEnv(t), env...)
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// kitTest returns a file with one test.
func kitTest(body string) string {
	return `import assert from "node:assert/strict"
		import { test } from "node:test"
		import { startWorker } from "./worker.js"
		const notes = async (worker) => (await worker.fetch("/")).text()
		test("the kit", { timeout: 120_000 }, async (t) => {` + body + `})`
}

func TestKitEndsTheSleepOfAWorkflow(t *testing.T) {
	part := pagetest.FindPart(t, pagetest.Read(t, manual+"testing.md"), "workflow")
	runNodeTest(t, kitProject(t), strings.TrimPrefix(strings.Trim(part, "\n `"), "js\n"))
}

func TestKitAppliesEachMigrationOnce(t *testing.T) {
	runNodeTest(t, kitProject(t), kitTest(`const worker = await startWorker(t)
		assert.equal(await notes(worker), "1")
		await worker.restart()
		await worker.run("d1", "execute", "DB", "--command", "INSERT INTO notes VALUES (2)")
		assert.equal(await (await fetch(worker.url)).text(), "1,2")`))
}

func TestKitNamesAMigrationThatFails(t *testing.T) {
	dir := kitProject(t)
	save(t, dir, files{"schema/0003_bad.sql": "DROP TABLE absent;"})
	runNodeTest(t, dir, kitTest(`await assert.rejects(startWorker(t), /0003_bad.sql.*absent/)
		assert.equal(await notes(await startWorker(t, { migrate: false })), "no table")`))
}

func TestKitLosesNoMessageOfAWebSocket(t *testing.T) {
	runNodeTest(t, kitProject(t), kitTest(`const worker = await startWorker(t)
		await assert.rejects(worker.connect("/"), /cannot open/)
		const socket = await worker.connect("/socket")
		socket.send("bye")
		await new Promise((resolve) => socket.addEventListener("close", resolve))
		assert.deepEqual([await socket.receive(), await socket.receive()], ["hello", "bye"])
		await assert.rejects(socket.receive(), /closed/)`))
}

func TestKitRunsCommandsOnlyOnItsOwnNode(t *testing.T) {
	dir, home := kitProject(t), t.TempDir()
	other := startDev(t, dir, "--migrate")
	save(t, home, files{"ringfence/contexts.json": fmt.Sprintf(`{"contexts": [{"name": "live",
		"servers": [%q], "token": "invalid", "directories": [%q]}]}`, other.server, dir)})

	code := kitTest(`const worker = await startWorker(t)
		const insert = ["d1", "execute", "DB", "--command", "INSERT INTO notes VALUES (2)"]
		await worker.run(...insert, "--remote")
		assert.match(await worker.run("deployments"), /kit/)
		for (const flag of ["--context=live", "--server=` + other.server + `"]) {
			await assert.rejects(worker.run(...insert, flag), /remove the flag/)
		}
		await assert.rejects(worker.run("objects", "--local"), /remove the flag/)
		await assert.rejects(worker.run("schedule", "run", "A/a"), { code: 2, stderr: /--alarm/ })
		assert.equal(await notes(worker), "1,2")`)
	runNodeTest(t, dir, code, "XDG_CONFIG_HOME="+home)
	runNodeTest(t, dir, code, "RINGFENCE_SERVER="+other.server, "RINGFENCE_LOGIN=invalid",
		"RINGFENCE_TLS="+home)
	other.answers("/", "1")
}

func TestKitOfAnEarlierReleaseWorksAndIsUpdated(t *testing.T) {
	dir := kitProject(t)
	old, err := os.ReadFile("testdata/kit-0.5.0.js.txt")
	check(t, err)
	save(t, dir, files{"test/worker.js": string(old)})
	runNodeTest(t, dir, kitTest(`assert.equal(await notes(await startWorker(t)), "no table")`))

	check(t, program(t, dir, "init", ".", "--test-kit").Run())
	runNodeTest(t, dir, kitTest(`assert.equal(await notes(await startWorker(t)), "1")`))
}

func TestKitCleansUpAfterATestThatDies(t *testing.T) {
	for _, death := range []string{"process.exit(1)", `process.kill(process.pid, "SIGKILL")`} {
		dir, temporary := kitProject(t), t.TempDir()
		save(t, dir, files{"test/a.test.js": kitTest(`const worker = await startWorker(t)
			await worker.restart()
			;(await import("node:fs")).writeFileSync("started", await notes(worker))
			` + death)})

		ctx, cancel := context.WithTimeout(t.Context(), patience)
		c := exec.CommandContext(ctx, "node", "test/a.test.js")
		c.Dir = dir
		c.Env = append(shellEnv(t), "TMPDIR="+temporary)
		c.WaitDelay = patience
		out, err := c.CombinedOutput() // like the runner, it waits until dev closes its output
		if _, died := errors.AsType[*exec.ExitError](err); !died || ctx.Err() != nil {
			t.Errorf("%s: got %v and %v\n%s", death, err, ctx.Err(), out)
		}
		cancel()

		if got, _ := os.ReadFile(filepath.Join(dir, "started")); string(got) != "1" {
			t.Errorf("%s: the Worker has answered %q\n%s", death, got, out)
		}
		if left, _ := filepath.Glob(filepath.Join(temporary, "ringfence-test-*")); left != nil {
			t.Errorf("%s leaves %s", death, left)
		}
	}
}

func TestKitRunsSeveralWorkersAndDeliversABounce(t *testing.T) {
	dir := kitProject(t)
	save(t, dir, files{
		"wrangler.jsonc": `{"name": "kit", "main": "src/index.js",
			"services": [{"binding": "AUTH", "service": "auth"}]}`,
		"src/index.js":        `export default { fetch: (request, env) => env.AUTH.fetch(request) }`,
		"auth/wrangler.jsonc": `{"name": "auth", "main": "w.js"}`,
		"auth/w.js": `export default { fetch: () => new Response("ann"),
			email: (message) => message.setReject("from <" + message.from + ">") }`})

	part := pagetest.FindPart(t, pagetest.Read(t, manual+"testing.md"), "workers")
	runNodeTest(t, dir, kitTest(strings.TrimPrefix(strings.Trim(part, "\n `"), "js\n")+`
		const path = "/cdn-cgi/handler/email?worker=auth&to=help@a.test"
		const post = { method: "POST", body: "Message-ID: <1@b.test>\n\nThe mailbox is full." }
		assert.match(await (await worker.fetch(path + "&from=", post)).text(), /from <>$/)
		assert.match(await (await worker.fetch(path, post)).text(), /^Invalid email/)`))
}
