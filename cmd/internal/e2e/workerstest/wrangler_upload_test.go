//go:build slow

package workerstest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func configureUpload(keys string) string {
	return `{"name": "app", "compatibility_flags": ["nodejs_compat"], ` + keys + `}`
}

// The old date makes Wrangler add its own process and console.
func TestWranglerUploadsModulesAndAssets(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		dir := t.TempDir()
		const code = `import text from "./a.txt"
			import data from "./b.bin"
			import { join } from "node:path"
			export default { async fetch(request, env) {
				console.log("a line")
				const sizes = []
				for (const path of ["/a.html", "/empty.txt"])
					sizes.push((await (await env.A.fetch(new URL(path, request.url))).text()).length)
				return new Response([text, data.byteLength, join("a", "b"), env.J.z, env.OLD, sizes,
					Buffer.from("a").toString("hex"), typeof process.nextTick].join(" "))
			} }`
		const keys = `"main": "src/index.ts", "compatibility_date": "2025-01-01", "keep_vars": true,
			"upload_source_maps": true, "vars": {"J": {"z": 1}},
			"assets": {"directory": "public", "binding": "A", "html_handling": "none"}`
		save(t, dir, files{"wrangler.json": configureUpload(keys), "src/index.ts": code,
			"src/a.txt": "text", "src/b.bin": "123", "public/a.html": "page", "public/empty.txt": "",
			"public/_redirects": "/old /a.html 200"})
		c := startAPI(t, dir, 1)
		w := c.openWrangler(t, major, c.createToken("ci", "--role=deployer", "--worker=app"))
		w.does("deploy", "--var", "OLD:kept").says("Uploaded 2 files")
		c.answers("app.localhost", "/", "text 3 a/b 1 kept 4,0 61 function")
		save(t, dir, files{"public/a.html": "longer"})
		w.does("deploy").says(`Uploaded 1 file \(1 already uploaded\)`)
		c.answers("app.localhost", "/", "text 3 a/b 1 kept 6,0 61 function")
		save(t, dir, files{"src/index.ts": "export default {}\n\nthrow new Error('broken')"})
		w.refuses("deploy").says("broken", `[ (]src/index.ts:3:`)
	})
}

func TestUploadsHaveTheModulesOfNode(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		dir := t.TempDir()
		check(t, os.Symlink(filepath.Join(*wranglerDir, "node_modules"), dir+"/node_modules"))
		const keys = `"main": "index.js", "compatibility_date": "2026-01-01"`
		store := func(id string) files {
			return files{"wrangler.json": configureUpload(keys +
				`, "kv_namespaces": [{"binding": "KV", "id": "` + id + `"}]`)}
		}
		save(t, dir, store("todo"))
		save(t, dir, files{"index.js": `export default { fetch: () => new Response("first") }`})
		c := startAPI(t, dir, 1)
		w := c.openWrangler(t, major, c.createToken("ci", "--role=deployer", "--worker=app"))
		w.does("deploy")

		save(t, dir, files{"index.js": `import { stringify } from "node:querystring"
			export default { fetch: () => new Response(stringify({ a: 1 })) }`})
		w.does("deploy")
		c.answers("app.localhost", "/", "a=1")
	})
}

// uploader sends what Wrangler would, each request to the next node.
type uploader struct {
	*cluster
	token string
	sent  int
}

type assetSession struct {
	JWT     string
	Buckets [][]string
}

func (u *uploader) send(method, path, bearer, kind string, body io.Reader) (assetSession, string) {
	u.t.Helper()
	u.sent++
	q, err := http.NewRequest(method, u.findAPI(u.sent%len(u.All))+"/accounts/0/workers/"+path, body)
	check(u.t, err)
	q.Header = http.Header{"Authorization": {"Bearer " + bearer}, "Content-Type": {kind}}
	r, err := http.DefaultClient.Do(q)
	check(u.t, err)
	defer r.Body.Close()
	var out struct {
		Result assetSession
		Errors []struct{ Message string }
	}
	check(u.t, json.NewDecoder(r.Body).Decode(&out))
	if len(out.Errors) > 0 {
		return out.Result, out.Errors[0].Message
	}
	return out.Result, ""
}

func encodeForm(parts files) (kind string, body *bytes.Buffer) {
	body = new(bytes.Buffer)
	w := multipart.NewWriter(body)
	for name, content := range parts {
		kind := "application/javascript+module"
		if filepath.Ext(name) == ".wasm" {
			kind = "application/wasm"
		}
		part, _ := w.CreatePart(textproto.MIMEHeader{"Content-Type": {kind},
			"Content-Disposition": {multipart.FileContentDisposition(name, name)}})
		_, _ = io.WriteString(part, content) // a buffer cannot fail
	}
	_ = w.Close()
	return w.FormDataContentType(), body
}

// begin takes each content for its own hash.
func (u *uploader) begin(worker string, assets files) assetSession {
	u.t.Helper()
	manifest := map[string]any{}
	for path, content := range assets {
		manifest[path] = map[string]any{"hash": "h" + content, "size": len(content)}
	}
	body, err := json.Marshal(map[string]any{"manifest": manifest})
	check(u.t, err)
	s, why := u.send("POST", "scripts/"+worker+"/assets-upload-session", u.token, "",
		bytes.NewReader(body))
	u.wantRefusal(why, "")
	return s
}

func (u *uploader) sendBucket(jwt string, hashes ...string) (refusal string) {
	parts := files{}
	for _, hash := range hashes {
		parts[hash] = base64.StdEncoding.EncodeToString([]byte(hash[1:]))
	}
	kind, body := encodeForm(parts)
	_, refusal = u.send("POST", "assets/upload?base64=true", jwt, kind, body)
	return refusal
}

func (u *uploader) deployAssets(worker, jwt string) (refusal string) {
	kind, body := encodeForm(files{"metadata": `{"assets": {"jwt": "` + jwt + `"}}`})
	_, refusal = u.send("PUT", "scripts/"+worker, u.token, kind, body)
	return refusal
}

func (u *uploader) wantRefusal(got, want string) {
	u.t.Helper()
	if !strings.Contains(got, want) || want == "" && got != "" {
		u.t.Fatalf("got the refusal %q, want %q", got, want)
	}
}

func TestAPITakesManyAssetsOnAllNodes(t *testing.T) {
	t.Parallel()
	c := startAPI(t, t.TempDir(), 3)
	u := &uploader{cluster: c, token: c.createToken("ci", "--role=deployer", "--worker=app,other")}
	assets := files{"/empty": "", "/twin": "7"}
	for i := range 5000 {
		assets[fmt.Sprint("/", i)] = fmt.Sprint(i)
	}
	began, s := time.Now(), u.begin("app", assets)
	u.wantRefusal(u.deployAssets("app", s.JWT), "some assets were not uploaded")
	u.wantRefusal(u.sendBucket(s.JWT, "hunlisted"), "not as it was listed")
	refusals := make(chan string)
	for i, bucket := range s.Buckets {
		go func() { refusals <- (&uploader{cluster: c, sent: i}).sendBucket(s.JWT, bucket...) }()
	}
	for range s.Buckets {
		u.wantRefusal(<-refusals, "")
	}
	u.wantRefusal(u.deployAssets("other", s.JWT), "ticket is invalid")
	u.wantRefusal(u.deployAssets("app", s.JWT), "")
	t.Logf("the first deployment took %v", time.Since(began))

	assets["/7"], began = "new", time.Now()
	if s = u.begin("app", assets); fmt.Sprint(s.Buckets) != "[[hnew]]" {
		t.Fatalf("it asks for %.200s", fmt.Sprint(s.Buckets))
	}
	u.wantRefusal(u.sendBucket(s.JWT, "hnew"), "")
	u.wantRefusal(u.deployAssets("app", s.JWT), "")
	t.Logf("the second took %v", time.Since(began))
	_, why := u.send("POST", "scripts/app/subdomain", u.token, "",
		strings.NewReader(`{"enabled": true}`))
	u.wantRefusal(why, "")
	for _, path := range []string{"/7", "/twin", "/4999", "/empty"} {
		q, err := http.NewRequest("GET", "http://"+c.All[0].Web+path, nil)
		check(t, err)
		q.Host = "app.localhost"
		r, err := http.DefaultClient.Do(q)
		check(t, err)
		got, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil || r.StatusCode != 200 || string(got) != assets[path] {
			t.Errorf("%s: %s, %q, %v", path, r.Status, got, err)
		}
	}
	if other := u.begin("other", files{"/a": "8"}); len(other.Buckets) != 1 {
		t.Error("a Worker gets the assets of another")
	}
	for range 4 {
		u.begin("app", files{"/a": "8"})
	}
	u.wantRefusal(u.deployAssets("app", s.JWT), "later uploads have replaced it")
}

// slowReader gives 16 KiB for each tick.
type slowReader struct {
	io.Reader
	ticks <-chan time.Time
}

func (r slowReader) Read(p []byte) (int, error) {
	<-r.ticks
	return r.Reader.Read(p[:min(len(p), 16<<10)])
}

func TestAPITakesASlowUploadAndNoHugeOne(t *testing.T) {
	t.Parallel()
	c := startAPI(t, t.TempDir(), 1)
	u := &uploader{cluster: c, token: c.createToken("ci", "--role=deployer", "--worker=app")}
	encode := func(size int) (string, *bytes.Buffer) {
		return encodeForm(files{"metadata": `{"main_module": "a.js"}`,
			"a.js": "export default {} //" + strings.Repeat("x", size)})
	}
	kind, body := encode(64 << 20)
	_, why := u.send("PUT", "scripts/app", u.token, kind, io.MultiReader(body)) // of unknown length
	u.wantRefusal(why, "over 64 MiB")
	kind, body = encode(2 << 20) // 13 s
	slow := slowReader{body, time.Tick(time.Second / 10)}
	_, why = u.send("PUT", "scripts/app", u.token, kind, slow)
	u.wantRefusal(why, "")
}

func TestAPIDeploysWebAssemblyOnV8(t *testing.T) {
	findNodeJS(t)
	c := startAPI(t, t.TempDir(), 1)
	u := &uploader{cluster: c, token: c.createToken("ann", "--role=admin")}
	upload := func(head, word string) {
		kind, body := encodeForm(files{"metadata": `{"main_module": "a.js"}`,
			"seven.wasm": sevenWasm, "a.js": head + `
			export default { fetch: () => new Response(` + word + `) }`})
		_, why := u.send("PUT", "scripts/app", u.token, kind, body)
		u.wantRefusal(why, "")
	}
	upload(importsSeven, callsSeven)
	c.openReleaseAPI(u.token, "app").sendJSON("POST S/subdomain", `{"enabled": true}`, succeeds)
	c.answers("", "/", "7")
	upload("", `WebAssembly.validate(new Uint8Array(1))`) // it would throw on QuickJS
	c.answers("", "/", "false")
}

func TestAPIOutlivesDeeplyNestedCode(t *testing.T) {
	a, _ := startShop(t)
	kind, body := encodeForm(files{"metadata": `{"main_module": "w.js"}`,
		"w.js": "export default " + strings.Repeat("[", 4<<20)})
	a.send("PUT S", kind, body.String(), "cannot bundle the code: it was aborted")
	a.answers("shop.localhost", "/", "good")
	a.sendCode("PUT S", "next", "", succeeds)
}
