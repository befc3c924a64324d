//go:build slow

package workerstest

import "testing"

func TestAdminAPILeavesNoBlobsWithoutTheirBucket(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"w.js": `export default { async fetch(request, env) {
			await env.LARGE.put("f", new Uint8Array(100_000))
			await env.SMALL.put("f", "text")
			return new Response("ok")
		} }`,
		"wrangler.json": `{"name": "shop", "main": "w.js", "compatibility_date": "2026-06-01",
			"r2_buckets": [{"binding": "LARGE", "bucket_name": "files-large"},
				{"binding": "SMALL", "bucket_name": "files"}]}`})
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy")
	c.answers("", "/", "ok")

	c.postToEditor("delete", map[string]string{"object": "RingfenceR2/files-large"},
		"`delete RingfenceR2/files-large`")
	c.does("storage", "RingfenceR2/files-large").says("file/f")

	c.does("storage", "RingfenceR2/files").says("file/f")
	c.postToEditor("delete", map[string]string{"object": "RingfenceR2/files"}, "{}")
	c.does("delete", "RingfenceR2/files-large", "--yes").says("2 objects deleted")
	c.does("objects", "RingfenceR2").lacks("files")
	c.does("objects", "RingfenceBlob").lacks("files")
}
