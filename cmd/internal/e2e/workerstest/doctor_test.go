//go:build slow

package workerstest

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
)

// ailingSite returns a project whose page / runs code.
func ailingSite(name, settings, code string) files {
	return files{
		"wrangler.json": `{"name": "` + name + `", "main": "w.js", ` + settings + `
		"compatibility_date": "2026-06-01", "assets": {"directory": "public", "binding": "ASSETS"}}`,
		"public/a.txt": "asset",
		"w.js": `import { WorkflowEntrypoint } from "cloudflare:workers"
		export class Bill extends WorkflowEntrypoint {
			async run(event, step) {
				await step.do("pay", { retries: { limit: 0, delay: 1 } }, async () => this.env.KEY.trim())
			}
		}
		export default { async fetch(r, env) {
			const path = new URL(r.url).pathname
			if (path === "/passed") return env.ASSETS.fetch(new URL("/a.txt", r.url))
			if (path === "/throw") throw new Error("rare")
			if (path === "/hang") await scheduler.wait(60e3)
			if (path !== "/") return new Response("", { status: 404 })
			` + code + `
			return new Response("ok")
		} }`,
	}
}

func TestDoctorNamesFailingWorkersUntilItsAdviceIsFollowed(t *testing.T) {
	dir := t.TempDir()
	c := startCluster(t, dir, 1, false, "slow")
	deploy := func(name, settings, code string) {
		save(t, dir, ailingSite(name, settings, code))
		c.does("deploy", "--host", name+".test")
	}
	putSecret := func(name string) { c.run(0, plainSecret, "secret", "put", "KEY", "--name", name) }
	deploy("healthy", "", "")
	deploy("keyless", "", "env.KEY.trim()")
	deploy("leaking", "", `throw new Error("x".repeat(186) + env.KEY)`) // it is cut in the secret
	putSecret("leaking")
	deploy("updated", "", "")
	deploy("updated", "", `return new Response("", { status: 502 })`)
	deploy("torn", "", `return new Response(new ReadableStream({ async pull() {
		await scheduler.wait(50)
		throw new Error("midway")
	} }))`)
	deploy("back", "", `throw new Error("typo")`)
	deploy("front", `"services": [{"binding": "BACK", "service": "back"}],`,
		"return env.BACK.fetch(r)")
	deploy("billing", `"workflows": [{"name": "bill", "binding": "BILL", "class_name": "Bill"}],`,
		"await env.BILL.create()")

	_, gateway := c.startGateway()
	get := func(name, path string, timeout time.Duration) {
		q, err := http.NewRequest("GET", "http://"+gateway.Web+path, nil)
		check(t, err)
		q.Host = name + ".test"
		if r, err := (&http.Client{Timeout: timeout}).Do(q); err == nil {
			_, _ = io.Copy(io.Discard, r.Body) // one site breaks it off
			r.Body.Close()
		}
	}
	get("healthy", "/throw", patience)
	for range 4 {
		get("healthy", "/wp-admin", patience)
		get("healthy", "/hang", 100*time.Millisecond)
	}
	get("updated", "/throw", patience)
	for range 4 {
		for name := range strings.FieldsSeq("keyless leaking updated torn front billing") {
			for path := range strings.FieldsSeq("/ /a.txt /passed /wp-admin") {
				get(name, path, patience)
			}
		}
	}

	var last []byte
	defer func() { t.Logf("the last report: %s", last) }()
	awaitProblems := func(want int) {
		t.Helper()
		cmdtest.EventuallyWithin(t, 2*time.Minute, "doctor names each failing Worker", func() bool {
			time.Sleep(time.Second) // each look is a process
			// The exit code follows from the findings.
			out, _ := program(t, dir, "doctor", "--json", "--server", c.Servers()[0]).Output()
			var h ops.Health
			check(t, json.Unmarshal(out, &h))

			got := 0
			for _, x := range h.Findings {
				if x.Cause == "workers-failing" {
					got++
				}
			}
			last = out
			return got == want
		})
	}
	awaitProblems(7)
	report := c.refuses("doctor")
	report.says("4 of the last 4 requests of the Worker keyless .*TypeError", "updated .*status 502",
		"back .*typo", "front .*typo", "runs of the workflow Bill of the Worker billing .*TypeError")
	if strings.Contains(report.out, hush) || strings.Contains(report.out, "Worker healthy") {
		t.Errorf("doctor shows a secret, or blames a healthy Worker:\n%s", report.out)
	}

	deploy("torn", "", "")
	awaitProblems(6)
	putSecret("keyless")
	awaitProblems(5)
	c.does("rollback", "--name", "updated")
	awaitProblems(4)
	c.does("undeploy", "leaking")
	awaitProblems(3)
	deploy("back", "", "")
	awaitProblems(1)
	putSecret("billing")
	awaitProblems(0)
	c.does("doctor")
}
