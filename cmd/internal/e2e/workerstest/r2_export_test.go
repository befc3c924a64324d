//go:build slow

package workerstest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// A file's body repeats its custom field "seed".
const archiveWorker = `
const SIZE = 70_000, fill = (seed, size) => new Uint8Array(size).fill(seed)
const paths = {
  async write(bucket, n) {
    const key = "f" + n % 23, seed = n % 251, options = { customMetadata: { seed } }
    if (n % 7 === 6) return bucket.delete(key)
    if (n % 7 !== 3) return bucket.put(key, fill(seed, n % 61 ? SIZE : 2_500_000), options)
    const upload = await bucket.createMultipartUpload(key, options)
    await upload.complete([await upload.uploadPart(1, fill(seed, SIZE))])
  },
  async begin(bucket) {
    const upload = await bucket.createMultipartUpload("open", { customMetadata: { seed: 7 } })
    const part = await upload.uploadPart(1, fill(7, 5 << 20))
    await bucket.put("plan", JSON.stringify([upload.uploadId, part]))
  },
  async finish(bucket) {
    const [id, part] = await (await bucket.get("plan")).json()
    const upload = bucket.resumeMultipartUpload("open", id)
    await upload.complete([part, await upload.uploadPart(2, fill(7, 1))])
  },
  async abort(bucket) {
    const [id] = await (await bucket.get("plan")).json()
    await bucket.resumeMultipartUpload("open", id).abort()
  },
  async check(bucket) {
    const { objects } = await bucket.list(), broken = []
    for (const { key } of objects.filter(({ key }) => key !== "plan")) {
      const file = await bucket.get(key), seed = +file.customMetadata.seed
      const body = await file.bytes().catch(() => [])
      if (body.length !== file.size || body[0] !== seed || body.at(-1) !== seed) broken.push(key)
    }
    return objects.length ? "broken: " + broken : "empty"
  },
}
export default { async fetch(request, env) {
  const [, verb, bucket, n] = new URL(request.url).pathname.split("/")
  const result = await paths[verb](env[bucket], +n)
  return new Response(typeof result === "string" ? result : "ok")
} }`

// startArchives returns clusters that run archiveWorker, and share a directory.
func startArchives(t *testing.T, n int) (all []*cluster) {
	dir := t.TempDir()
	save(t, dir, files{"index.js": archiveWorker, "wrangler.json": `{"name": "archive",
		"main": "index.js", "compatibility_date": "2026-06-01", "r2_buckets": [
		{"binding": "A", "bucket_name": "a"}, {"binding": "B", "bucket_name": "b"}]}`})
	for range n {
		all = append(all, startCluster(t, dir, 1, false, "slow"))
	}
	all[0].does("deploy")
	return all
}

func TestExportDuringWritesHasEveryFile(t *testing.T) {
	t.Parallel()
	all := startArchives(t, 2)
	from, to := all[0], all[1]
	from.answers("", "/begin/A", "ok")
	var writes atomic.Int64
	write := func() {
		n := writes.Add(1)
		path := fmt.Sprintf("/write/%c/%d", "AB"[n%2], n)
		if _, got, err := fetch(from.All[0], "", path); got != "ok" {
			t.Errorf("%s: %s, %v", path, got, err)
		}
	}
	for range 46 {
		write()
	}
	export := func(args ...string) string {
		ctx, stop := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		defer writers.Wait()
		defer stop()
		for range 2 {
			writers.Go(func() { // not without end, or a slow machine would fall further behind
				for i := 0; i < 100 && ctx.Err() == nil; i++ {
					write()
				}
			})
		}
		return from.does(append([]string{"export"}, args...)...).out
	}
	export("--out", "all.jsonl")
	export("RingfenceR2", "--out", "class.jsonl.gz")
	one := export("RingfenceR2/a")
	t.Logf("%d writes", writes.Load())
	if strings.Contains(one, "RingfenceBlob/b/") {
		t.Error("the export of a bucket has blobs of another")
	}
	save(t, from.project, files{"one.jsonl": one})

	for _, file := range []string{"all.jsonl", "class.jsonl.gz", "one.jsonl"} {
		if r := to.does("import", file); strings.Contains(r.errors, "blob") {
			t.Errorf("%s: %s", file, r.errors)
		}
		to.does("deploy")
		to.answers("", "/finish/A", "ok")
		to.answers("", "/check/A", "broken: ")
		if file != "one.jsonl" {
			to.answers("", "/check/B", "broken: ")
		}
		to.does("delete", "RingfenceR2/a", "--yes")
		to.does("delete", "RingfenceR2/b", "--yes")
	}

	// The source has the blobs already, and a newer bucket.
	from.answers("", "/write/A/1", "ok")
	from.refuses("import", "one.jsonl").says("RingfenceR2/a", "--replace")
	from.does("import", "one.jsonl", "--skip-existing").says("1 skipped")
	from.answers("", "/check/A", "broken: ")
	from.does("import", "one.jsonl", "--replace")
	from.answers("", "/finish/A", "ok")
	from.answers("", "/check/A", "broken: ")
}

func TestFilesWithoutBlobsAreNamed(t *testing.T) {
	c := startArchives(t, 1)[0]
	for _, path := range []string{"/begin/A", "/write/A/1", "/write/A/2"} {
		c.answers("", path, "ok")
	}
	c.does("export", "RingfenceR2/a", "--out", "good.jsonl").says("4 objects")
	good, err := os.ReadFile(filepath.Join(c.project, "good.jsonl"))
	check(t, err)
	bare := string(regexp.MustCompile(`.*"object":"RingfenceR2/a".*\n`).Find(good)) // as of 0.3.0
	importBare := func(code int) ran { return c.run(code, bare, "import", "-", "--json") }
	expectNoWarning := func(r ran) {
		t.Helper()
		if strings.Contains(r.errors, "blob") {
			t.Errorf("%s: %s", r.args, r.errors)
		}
	}
	expectNoWarning(importBare(0)) // the cluster has the blobs

	c.does("delete", "RingfenceR2/a", "--yes")
	importBare(1).says(`file "f1" of bucket "a" lacks`, `file "f2"`, "multipart upload", "--replace",
		`"unreadable_files": ?3`)
	for _, what := range [][]string{{"RingfenceR2/a"}, {"RingfenceR2"}, {}} {
		c.refuses(append([]string{"export", "--out", "good.jsonl"}, what...)...).says(`file "f1"`,
			"put the file again or delete it", "abort the upload", "lacks 3 objects", "not written")
	}
	c.refuses("export", "RingfenceR2/a").says(`file "f2"`)
	expectNoWarning(c.does("import", "good.jsonl", "--replace"))
	c.answers("", "/check/A", "broken: ")

	c.does("delete", "RingfenceR2/a", "--yes")
	importBare(1)
	c.answers("", "/write/A/1", "ok")
	c.does("r2", "object", "delete", "a/f2")
	c.answers("", "/abort/A", "ok")
	(&process{t: t}).until("the sweep of the upload", func() bool {
		return !strings.Contains(c.does("storage", "RingfenceR2/a").out, "part/")
	})
	c.does("export", "RingfenceR2/a", "--out", "good.jsonl").says("2 objects")
}
