//go:build slow

package workerstest

import (
	"context"
	"crypto/md5"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

var r2MB = flag.Int64("r2.mb", 35, "the size of the file in TestR2StreamsALargeFile")

func readR2Page(t *testing.T, part string) string {
	page, err := os.ReadFile(manual + "r2.md")
	check(t, err)
	text := strings.TrimSpace(pagetest.FindPart(t, string(page), part))
	return strings.TrimSuffix(strings.TrimPrefix(text, "```js"), "```")
}

// startR2Cluster deploys the manual's Worker, with further paths. A large file exceeds its isolate.
func startR2Cluster(t *testing.T, nodes int) *cluster {
	dir := t.TempDir()
	save(t, dir, files{
		"wrangler.json": `{"name": "site", "main": "index.js", "compatibility_date": "2026-06-01",
			"r2_buckets": [{"binding": "FILES", "bucket_name": "files"}],
			"durable_objects": {"bindings": [{"name": "QUIET", "class_name": "Quiet"}]},
			"migrations": [{"tag": "v1", "new_sqlite_classes": ["Quiet"]}]}`,
		"manual.js": readR2Page(t, "worker"),
		"index.js": `
			import { DurableObject } from "cloudflare:workers"
			import manual from "./manual.js"
			export class Quiet extends DurableObject {
				write() { return this.ctx.storage.put("at", Date.now()) }
			}
			const paths = {
				quiet: ({ QUIET }, key) => QUIET.getByName(key).write(),
				copy: async ({ FILES }, key) => (await FILES.put(key, (await FILES.get("a")).body)).etag,
				whole: async ({ FILES }) => (await FILES.get("a")).bytes().catch(e => e.name),
				huge: ({ FILES }) => FILES.put("a", new FixedLengthStream(2 ** 30 + 1).readable)
					.catch(e => e.message.slice(-15)),
			}
			export default {
				async fetch(request, env) {
					const [, verb, key] = new URL(request.url).pathname.split("/")
					return verb in paths ? new Response(await paths[verb](env, key)) : manual.fetch(request, env)
				},
			}`,
	})
	c := startCluster(t, dir, nodes, false, "slow", func(o *local.Options) {
		o.Flags = append(o.Flags, "--workers-memory", "32MiB")
	})
	c.does("deploy")
	return c
}

func TestR2CommandsWorkAsTheManualSays(t *testing.T) {
	c, picture := startR2Cluster(t, 1), strings.Repeat("\xff\xfe\x1b\x00\r\n", 200_000)
	run := func(code int, line string) ran {
		t.Helper()
		return c.run(code, picture, strings.Fields(line)...)
	}
	save(t, c.project, files{"cat.png": picture, "huge": ""})
	for line := range strings.Lines(readR2Page(t, "commands")) {
		c.does(strings.Fields(line)[1:]...)
	}
	run(1, "r2 object get files/cat.png --file copy.png").says("does not exist")
	run(0, "r2 object put FILES/a/b --pipe --json").says(`"size": ?1200000`)
	run(0, "r2 object get files/a/b")
	for _, name := range []string{"copy.png", "a/b"} {
		if got, err := os.ReadFile(filepath.Join(c.project, name)); string(got) != picture {
			t.Errorf("%s has %d wrong bytes: %v", name, len(got), err)
		}
	}
	if got := run(0, "r2 object get files/a/b --pipe").out; got != picture {
		t.Errorf("the pipe has %d wrong bytes", len(got))
	}
	run(0, "r2 object put files/../up --pipe")
	run(1, "r2 object get files/../up").says("give --file")
	run(0, "r2 object get files/../up --file up")
	check(t, os.Truncate(filepath.Join(c.project, "huge"), 1<<30+1))
	run(1, "r2 object put files/a --file huge").says("1 GiB")
	c.answers("", "/huge", "1 GiB. (100100)")
	run(1, "r2 object delete FILE/a").says("use FILES")
	run(2, "r2 object put files/a").says("either --file or --pipe")
	run(2, "r2 object delete files").says("BUCKET/KEY")
	run(1, "rewind RingfenceR2/files --at 1m --yes").says("several objects")
	run(0, "objects RingfenceBlob --prefix files/").says("files/[0-9a-f]{32}")

	run(0, "r2 object put files-2/a --pipe")
	run(0, "delete RingfenceR2/files --yes")
	if out := run(0, "objects RingfenceBlob").out; strings.Contains(out, "files/") {
		t.Errorf("the deleted bucket has left blobs:\n%s", out)
	}
	if got := run(0, "r2 object get files-2/a --pipe").out; got != picture {
		t.Errorf("the other bucket's file has %d wrong bytes", len(got))
	}
}

func TestR2StreamsALargeFile(t *testing.T) {
	c, size := startR2Cluster(t, 3), *r2MB*1e6
	generate := func(n int64) io.Reader { return io.LimitReader(rand.NewChaCha8([32]byte{}), n) }
	sum := func(r io.Reader) string {
		digest := md5.New()
		_, err := io.Copy(digest, r)
		check(t, err)
		return fmt.Sprintf("%x", digest.Sum(nil))
	}
	request := func(method, path string, body io.Reader) *http.Response {
		q, err := http.NewRequest(method, "http://"+c.All[0].Web+path, body)
		check(t, err)
		r, err := http.DefaultClient.Do(q)
		check(t, err)
		t.Cleanup(func() { r.Body.Close() })
		return r
	}
	want := sum(generate(size))

	measureUse(c, "r2 object put", func() {
		p := program(t, c.project, append(strings.Fields("r2 object put files/a --pipe"), c.flags...)...)
		p.Stdin = generate(size)
		if out, err := p.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	})
	measureUse(c, "copy within the Worker", func() {
		if _, got, err := fetch(c.All[0], "", "/copy/b"); got != want {
			t.Fatalf("the copy's ETag is %q, want %s: %v", got, want, err)
		}
	})
	measureUse(c, "GET", func() {
		if r := request("GET", "/b", nil); r.ContentLength != size || sum(r.Body) != want {
			t.Fatalf("got status %d, and %d wrong bytes", r.StatusCode, r.ContentLength)
		}
	})
	size = min(size, 100e6) // the web port's limit
	want = sum(generate(size))
	measureUse(c, fmt.Sprintf("PUT of %d MB", size/1e6), func() {
		if got, err := io.ReadAll(request("PUT", "/c", generate(size)).Body); string(got) != want {
			t.Fatalf("the ETag is %q, want %s: %v", got, want, err)
		}
	})
	c.answers("", "/whole", "RangeError")
}

// measureUse reports the time and memory of a transfer, during which no other call may fail.
func measureUse(c *cluster, name string, transfer func()) {
	ctx, stop := context.WithCancel(c.t.Context())
	var quiet sync.WaitGroup
	defer quiet.Wait()
	defer stop()
	quiet.Go(func() {
		var slowest time.Duration
		calls := 0
		for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
			calls++
			began := time.Now()
			status, body, err := fetch(c.All[calls%len(c.All)], "", fmt.Sprint("/quiet/", calls%64))
			if status != http.StatusOK {
				c.t.Errorf("%s: a quiet object answered %d %q, %v", name, status, body, err)
			}
			slowest = max(slowest, time.Since(began))
		}
		c.t.Logf("the slowest of %d quiet calls took %v", calls, slowest.Round(time.Millisecond))
	})
	began := time.Now()
	transfer()
	var peaks [][]byte
	for _, n := range c.All {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
		check(c.t, err)
		peaks = append(peaks, regexp.MustCompile(`VmHWM:\s+(\d+)`).FindSubmatch(status)[1])
	}
	c.t.Logf("%s: %v; the nodes' peak RSS so far: %s KiB", name,
		time.Since(began).Round(time.Millisecond), peaks)
}
