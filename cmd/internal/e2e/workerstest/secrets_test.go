//go:build slow

package workerstest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	_ "github.com/ringfence/ringfence/cmd/otel"
)

// Each secret has this text near its start, where no encoding changes it and a cut leaves it.
const hush = "hush"

const (
	plainSecret = "k-hush-7"
	oddSecret   = `k-hush a+b/c"d\é%41&` + "0123456789"
	laterSecret = "k-hush-later"
)

var leaky = files{
	"front/wrangler.json": `{"name": "front", "main": "w.js", "compatibility_date": "2026-06-01",
	"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box", "script_name": "back"}]},
	"services": [{"binding": "BACK", "service": "back"}], "assets": {"directory": "public"},
	"d1_databases": [{"binding": "DB", "database_name": "db"}],
	"kv_namespaces": [{"binding": "KV"}], "r2_buckets": [{"binding": "R2", "bucket_name": "files"}],
	"queues": {"producers": [{"binding": "JOBS", "queue": "jobs"}]}}`,
	"front/public/a.txt": "asset",
	"front/w.js": `const leaks = {
		thrown() { throw new Error("bad update") },
		fine() {},
		missing: () => new Response("", { status: 404 }),
		line: (env, s, r) => console.error(s, { s }, r.url, [...r.headers], encodeURI(s),
			new URLSearchParams({ s }).toString(), JSON.stringify(JSON.stringify(s))),
		d1: (env, s) => env.DB.prepare("SELECT * FROM [" + s + "]").all(),
		kv: (env, s) => env.KV.list({ cursor: s }),
		r2: (env, s) => env.R2.resumeMultipartUpload(s, s).complete([]),
		queue: (env, s) => env.JOBS.send(s),
		fetch: (env, s) => fetch("nowhere/" + encodeURIComponent(s)),
		service: (env, s) => env.BACK.fetch("http://back/" + encodeURIComponent(s)),
		entrypoint: (env, s) => env.BACK[s](),
		object: (env, s) => env.BOX.getByName(s).query(s),
		method: (env, s) => env.BOX.getByName("a")[s](),
		async caught(env, s) {
			return new Response(await leaks.d1(env, s).catch(e => e.message))
		},
	}
	export default { async fetch(r, env) {
		const secret = r.headers.has("odd") ? env.ODD : env.KEY
		const got = await leaks[r.url.split("/")[3]](env, secret, r)
		return got instanceof Response ? got : new Response(r.url)
	} }`,
	"back/wrangler.json": `{"name": "back", "main": "w.js", "compatibility_date": "2026-06-01",
	"durable_objects": {"bindings": [{"name": "BOX", "class_name": "Box"}]},
	"migrations": [{"tag": "1", "new_sqlite_classes": ["Box"]}]}`,
	"back/w.js": `import { DurableObject } from "cloudflare:workers"
	export class Box extends DurableObject {
		query(s) {
			console.log(encodeURIComponent(s))
			this.ctx.storage.sql.exec("DROP TABLE [" + s + "]")
		}
	}
	export default { fetch(r) { throw new Error("cannot serve " + r.url) } }`,
	// Only the queue connects this Worker to the one with the secrets.
	"jobs/wrangler.json": `{"name": "jobs", "main": "w.js", "compatibility_date": "2026-06-01",
	"queues": {"consumers": [{"queue": "jobs", "max_batch_timeout": 0, "retry_delay": 600}]}}`,
	"jobs/w.js": `export default { queue({ messages: [{ body }] }) {
		console.log("the job", body)
		throw new Error("x".repeat(285) + body)
	} }`,
}

// visit sends a request with the secrets in its query and headers, and returns the response's body.
func visit(t *testing.T, method, address string, odd bool) string {
	t.Helper()
	q, err := http.NewRequest(method, address+"?key="+url.QueryEscape(oddSecret), nil)
	check(t, err)
	q.Host = "front.test"
	q.Header.Set("Authorization", "Bearer "+plainSecret)
	q.Header.Set("Traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	q.Header.Set("Tracestate", "key="+plainSecret)
	if odd {
		q.Header.Set("Odd", "yes")
	}
	r, err := (&http.Client{Timeout: patience}).Do(q)
	check(t, err)
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	check(t, err)
	return string(body)
}

// plantSecrets makes each kind of event through a web port.
func plantSecrets(t *testing.T, web string) {
	for odd, secret := range map[bool]string{false: plainSecret, true: oddSecret} {
		inPath := url.PathEscape(secret)
		for leak := range strings.FieldsSeq("thrown fine missing line d1 kv r2 queue fetch " +
			"service entrypoint object method") {
			visit(t, "POST", web+"/"+leak+"/"+inPath, odd)
		}
		visit(t, "GET", web+"/thrown/"+strings.Repeat("x", 242)+inPath, odd) // cut at 256 bytes
		visit(t, "GET", web+"/a.txt", odd)
		visit(t, "POST", web+"/v1/objects/Box/"+inPath+"/"+inPath, odd)
		if got := visit(t, "GET", web+"/fine/"+inPath, odd); !strings.Contains(got, inPath) {
			t.Errorf("the Worker got the URL %s", got)
		}
		if got := visit(t, "GET", web+"/caught/", odd); !strings.Contains(got, secret) {
			t.Errorf("the Worker caught %q", got)
		}
	}
	visit(t, plainSecret, web+"/thrown/", false) // as the method
}

// collectSpans makes all processes of the test export their spans, and returns what arrives.
func collectSpans(t *testing.T) *cmdtest.Output {
	spans := cmdtest.NewOutput()
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test misses what is lost
		_, _ = spans.Write(body)
	}))
	t.Cleanup(collector.Close)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL)
	t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json")
	t.Setenv("OTEL_TRACES_SAMPLER", "always_on")
	return spans
}

func TestNoRecordOfAnEventShowsASecret(t *testing.T) {
	dir, spans := t.TempDir(), collectSpans(t)
	save(t, dir, leaky)
	at, err := local.FreeAddrs(2)
	check(t, err)
	check(t, program(t, dir, "cert", "init", "shop").Run())
	for _, role := range []string{"node", "gateway", "admin", "reader"} {
		check(t, program(t, dir, "cert", "issue", role, "x", "--out", role).Run())
	}
	const serves = " --workers --web 127.0.0.1:0 --web-open --log-level debug"
	node := start(t, dir, append(strings.Fields("node --shards 2 --timing slow --tls node"+serves),
		"--data", t.TempDir(), "--listen", at[0].Listen, "--gossip", at[0].Gossip,
		"--http", at[0].HTTP)...)
	node.wait("serving at")
	node.url = "http://" + at[0].HTTP
	with := func(role, args string) []string {
		return append(strings.Fields(args), "--server", at[0].Listen, "--tls", role)
	}
	run := func(role, args, input string) string {
		t.Helper()
		c := program(t, dir, with(role, args)...)
		c.Stdin = strings.NewReader(input)
		out, err := c.CombinedOutput()
		if err != nil && !strings.HasPrefix(args, "doctor") { // its findings vary
			t.Fatalf("%s: %v\n%s", args, err, out)
		}
		return string(out)
	}
	run("admin", "deploy back --host back.test", "")
	run("admin", "deploy jobs --host jobs.test", "")
	run("admin", "secret put KEY --name front", plainSecret)
	run("admin", "secret put ODD --name front", oddSecret)
	run("admin", "deploy front --host front.test", "")
	gateway := start(t, dir, with("gateway", "gateway"+serves)...)
	gateway.find("switched to a table")
	web := "http://" + node.find(`web port at (\S+)\n`)

	// An error is kept from before its text became a secret, and one comes after it was replaced.
	visit(t, "GET", web+"/thrown/early/"+laterSecret, false)
	shown := map[string]string{}
	tails := map[string]*process{}
	for _, args := range []string{"tail", "tail --json", "tail Box/" + plainSecret} {
		tails[args] = start(t, dir, with("reader", args)...)
		tails[args].find("following")
	}
	plantSecrets(t, web)
	plantSecrets(t, "http://"+gateway.find(`web port at (\S+)\n`))
	node.until("the queue's error", func() bool {
		return strings.Contains(node.get("/v1/admin/checkup"), "xxxxx")
	})
	search := start(t, dir, with("reader", "tail --since 10m --search "+hush)...)
	search.find("following")
	run("admin", "secret put KEY --name front", laterSecret)
	visit(t, "GET", web+"/thrown/late/"+plainSecret, false)
	tails["tail --since"] = start(t, dir, with("reader", "tail --json --since 10m")...)
	for name, tail := range tails {
		if strings.Contains(name, "Box/") {
			tail.find(`Box/.* query`)
		} else {
			tail.find(`thrown/late/`)
		}
		shown[name] = tail.output()
	}
	if out := search.output(); strings.Contains(out, "secret") {
		t.Errorf("a search finds a part of a secret:\n%s", out)
	}
	for _, args := range []string{"doctor", "doctor --json", "status --json",
		"inspect RingfenceD1/db", "inspect RingfenceQueue/jobs --json",
		"objects RingfenceD1 --long"} {
		shown[args] = run("reader", args, "")
	}
	shown["inspect Box"] = strings.Replace(run("reader", "inspect --json Box/"+plainSecret, ""),
		plainSecret, "", 1) // the reader has named the object
	for _, path := range []string{"failing", "health", "checkup", "status", "worker-list",
		"worker-traffic", "inspect?object=RingfenceD1/db", "inspect?object=RingfenceKV/front.KV",
		"inspect?object=RingfenceR2/files", "inspect?object=Box/a"} {
		shown[path] = node.get("/v1/admin/" + path)
	}
	shown["metrics"] = node.get("/metrics")
	gateway.stop() // each process sends its spans before it ends
	node.stop()
	shown["the gateway's log"], shown["spans"] = gateway.output(), spans.String()
	// Nobody can take back the line that was written before the value was a secret.
	shown["the node's log"] = strings.ReplaceAll(node.output(), "early/"+laterSecret, "")

	for name, text := range shown {
		for line := range strings.Lines(text) {
			if i := strings.Index(line, hush); i >= 0 {
				t.Errorf("%s shows a secret: %.300s", name, line[max(0, i-200):])
				break
			}
		}
	}
	for name, texts := range map[string][]string{
		"the node's log": {"/thrown/[secret KEY]", "/thrown/[secret ODD]",
			"the job [secret ODD]"},
		"the gateway's log": {"/thrown/[secret ODD]", "/fine/[secret KEY]",
			"a call over HTTP failed"},
		"tail": {"fine/[secret ODD]", "missing/[secret KEY]", "late/[secret KEY]",
			"no such table: [secret ODD]", "cannot serve http://back/[secret ODD of front]"},
		"tail --since":                  {"early/[secret KEY]", "Box", "[secret ODD]"},
		"failing":                       {"front/thrown/[secret KEY]", "RingfenceD1/db"},
		"inspect?object=RingfenceD1/db": {"no such table: [secret "},
		"inspect Box":                   {"[Box/[secret KEY]"},
		"spans":                         {"POST front", "Box.[secret KEY]", "RingfenceD1."},
	} {
		for _, text := range texts {
			if !strings.Contains(shown[name], text) {
				t.Errorf("%s lacks %q", name, text)
			}
		}
	}
}
