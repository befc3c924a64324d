//go:build slow

package workerstest

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var (
	bulkKeys = flag.Int("bulk.keys", slowtest.Pick(12_000, 100_000),
		"the number of keys in TestManyKeysReturnFromADump")
	bulkFiles = flag.Int("bulk.files", slowtest.Pick(1200, 10_000),
		"the number of files in TestManyFilesReturnFromAFolder")
)

// startBulkCluster has a Worker that fills the stores FROM and FILES, and compares the copies.
func startBulkCluster(t *testing.T, tls bool) *cluster {
	dir := t.TempDir()
	save(t, dir, files{
		"wrangler.json": `{"name": "site", "main": "index.js", "compatibility_date": "2026-06-01",
			"kv_namespaces": [{"binding": "FROM"}, {"binding": "TO"}],
			"r2_buckets": [{"binding": "FILES", "bucket_name": "files"},
				{"binding": "COPY", "bucket_name": "copy"}]}`,
		"index.js": `
			const forms = ["d/%/f.txt", "d/%", "../%", "%//", "f%.png", "F%.PNG",
				"\0%", "e/%", "e/%!", "%"]
			const putFile = (bucket, i) => bucket.put(forms[i % 10].replace("%", i / 10 | 0),
				String(i).repeat(i % 100 ? i % 50 : 40_000), i % 3 == 0 ? {} : {
					httpMetadata: { contentType: "a/b", cacheExpiry: new Date(i) },
					customMetadata: { z: "é" + i, a: "" },
					storageClass: i % 2 ? "Standard" : "InfrequentAccess" })
			const describe = async (file) => JSON.stringify(file && [file.etag, file.httpMetadata,
				file.customMetadata, file.storageClass, file.checksums, await file.text()])
			const paths = {
				async fill({ FILES }, from) {
					const puts = Array.from({ length: 100 }, (_, i) => putFile(FILES, +from + i))
					await Promise.all(puts)
				},
				async parts({ FILES }) {
					const upload = await FILES.createMultipartUpload("parts")
					await upload.complete([await upload.uploadPart(1, "x".repeat(5 << 20)),
						await upload.uploadPart(2, "y")])
				},
				async compare({ FILES, COPY }, cursor) {
					const page = await FILES.list({ cursor, limit: 100 })
					await Promise.all(page.objects.map(async ({ key }) => {
						const [a, b] = await Promise.all([FILES.get(key).then(describe),
							COPY.get(key).then(describe)])
						if (a !== b) throw new Error(key + " differs: " + b.slice(0, 300))
					}))
					return page.cursor
				},
			}
			export default { async fetch(request, env) {
				const [, verb, arg] = new URL(request.url).pathname.split("/")
				return new Response(await paths[verb](env, arg))
			} }`,
	})
	c := startCluster(t, dir, 1, tls, "slow")
	c.does("deploy")
	return c
}

// measure runs a command, and logs its time and its memory.
func (c *cluster) measure(line string) ran {
	c.t.Helper()
	p, began := program(c.t, c.project, append(strings.Fields(line), c.flags...)...), time.Now()
	p.Stderr = c.t.Output()
	out, err := p.Output()
	check(c.t, err)
	c.t.Logf("%s: %v, peak RSS %d MiB", line, time.Since(began).Round(time.Millisecond),
		p.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10)
	return ran{t: c.t, out: string(out)}
}

// sumFile streams, because the peak RSS of a command begins at that of the test.
func (c *cluster) sumFile(name string) string {
	c.t.Helper()
	file, err := os.Open(filepath.Join(c.project, name))
	check(c.t, err)
	digest := sha256.New()
	_, err = io.Copy(digest, file)
	check(c.t, errors.Join(err, file.Close()))
	return string(digest.Sum(nil))
}

func TestManyKeysReturnFromADump(t *testing.T) {
	t.Parallel()
	c := startBulkCluster(t, false)
	file, err := os.Create(filepath.Join(c.project, "keys.json"))
	check(t, err)
	w, separator := bufio.NewWriter(file), "["
	for i := range *bulkKeys {
		fmt.Fprintf(w, "%s\n  "+`{"key": "k%09d", "value": "%s%096d"%s, "expiration": %d, `+
			`"metadata": {"n":%d}}`, separator, i, []string{"é", "////"}[i%2], i,
			[]string{"", `, "base64": true`}[i%2], time.Now().Unix()+86400+int64(i), i)
		separator = ","
	}
	w.WriteString("\n]\n")
	check(t, errors.Join(w.Flush(), file.Close()))
	all := fmt.Sprintf(" %d keys", *bulkKeys)
	c.measure("kv bulk put keys.json --binding FROM").says("Wrote" + all)
	c.measure("kv bulk dump --binding FROM --output dump.json.gz").says("Dumped" + all)
	c.measure("kv bulk put dump.json.gz --binding TO").says("Wrote" + all)
	c.measure("kv bulk put dump.json.gz --binding TO --json").
		says(fmt.Sprint(`"unchanged": `, *bulkKeys))
	c.measure("kv bulk dump --binding TO --output again.json")
	if c.sumFile("keys.json") != c.sumFile("again.json") {
		t.Error("the keys have changed on their way")
	}
	c.run(2, "", "kv", "bulk", "delete", "again.json", "--binding", "TO").says("pass --yes")
	c.measure("kv bulk delete again.json --binding TO --yes").says("Deleted" + all)
	c.measure("kv key list --binding TO").says(`^\[\]\n$`)
}

func TestManyFilesReturnFromAFolder(t *testing.T) {
	t.Parallel()
	c := startBulkCluster(t, false)
	for i := 0; i < *bulkFiles; i += 100 {
		c.answers("", fmt.Sprint("/fill/", i), "")
	}
	c.answers("", "/parts", "")
	total := *bulkFiles + 1

	killed := program(t, c.project, append(strings.Fields("r2 bulk get files backup"),
		c.flags...)...)
	check(t, killed.Start())
	for end, tick := time.Now().Add(patience), time.Tick(time.Millisecond); ; <-tick {
		if _, err := os.Stat(filepath.Join(c.project, "backup/F0.PNG")); err == nil {
			break
		} else if time.Now().After(end) {
			t.Fatal(err)
		}
	}
	_, _ = killed.Process.Kill(), killed.Wait() // it may have finished
	c.measure("r2 bulk get files backup").says(`; \d+ already equal`)
	c.measure("r2 bulk put COPY backup").says(fmt.Sprintf("Uploaded %d files", total))
	for _, line := range []string{"r2 bulk get files backup", "r2 bulk put copy backup"} {
		c.measure(line).says(fmt.Sprintf(" 0 files .*; %d already equal", total))
	}
	if got := strings.Count(c.measure("r2 object list copy").out, "\n"); got != total {
		t.Errorf("the copy has %d files", got)
	}
	for cursor, first := "", true; first || cursor != ""; first = false {
		status, body, err := fetch(c.All[0], "", "/compare/"+cursor)
		cursor = body
		if status != 200 {
			t.Fatalf("got %d %s, %v", status, body, err)
		}
	}
}

func TestReaderCopiesStoresOutButNotIn(t *testing.T) {
	c := startBulkCluster(t, true)
	c.answers("", "/fill/0", "")
	c.does("kv", "key", "put", "a", strings.Repeat("v", 5000), "--binding", "FROM")
	save(t, c.project, files{"keys.json": `["a"]`})
	authority := filepath.Join(c.flags[1], "../../..")
	check(t, program(t, authority, "cert", "issue", "reader", "x", "--out", "reader").Run())
	reader := &cluster{t: t, project: c.project,
		flags: []string{"--tls", filepath.Join(authority, "reader"), "--server", c.Servers()[0]}}
	for _, line := range []string{"kv bulk dump --binding FROM", "kv key list --binding FROM",
		"kv key get a --binding FROM", "kv bulk get keys.json --binding FROM",
		"r2 object list files --json", "r2 object list files/d/ --delimiter /",
		"r2 object get files/d/0/f.txt --pipe"} {
		args := strings.Fields(line)
		if got, want := reader.does(args...).out, c.does(args...).out; got != want {
			t.Errorf("%s: got %.300s, want %.300s", line, got, want)
		}
	}
	reader.does("r2", "bulk", "get", "files", "backup").says("Downloaded 100 files")
	reader.does("r2", "bulk", "get", "files/typo", "backup").says("no such files", " 0 files")
	reader.does("r2", "bulk", "get", "files/d/0", "part").lacks("no such files")
	reader.does("kv", "key", "get", "--preview", "false", "a", "--binding", "FROM",
		"--persist-to", "x")
	reader.run(2, "", "kv", "key", "list", "--binding", "FROM", "--preview").says("--local")
	c.does("r2", "object", "put", "other/e\u0301", "--file", "keys.json")
	reader.does("r2", "object", "get", "other/\u00e9", "--file", "found.json")
	reader.refuses("r2", "bulk", "put", "copy", "backup").says("role")
	reader.refuses("kv", "bulk", "delete", "keys.json", "--force", "--binding", "FROM").says("role")
	c.does("r2", "bulk", "put", "copy", "backup")
	c.answers("", "/compare", "")
}

func TestTerminalsNeverGetTheControlCodesOfAValue(t *testing.T) {
	const value = "\x1b]0;title\a\xff"
	c := startBulkCluster(t, false)
	c.does("kv", "key", "put", "a", value, "--binding", "FROM")
	c.run(0, value, "r2", "object", "put", "files/a", "--pipe")
	for _, line := range []string{"kv key get a --binding FROM", "r2 object get files/a --pipe"} {
		if got := c.does(strings.Fields(line)...).out; got != value {
			t.Errorf("%s: a pipe got %q", line, got)
		}
		screen, terminal := openTerminal(t)
		p := program(t, c.project, slices.Concat(strings.Fields(line), c.flags)...)
		p.Stdout = terminal
		check(t, errors.Join(p.Run(), terminal.Close()))
		if got, _ := io.ReadAll(screen); string(got) != `\u001b]0;title\u0007\xff` {
			t.Errorf("%s: a terminal got %q", line, got)
		}
	}
}

func openTerminal(t *testing.T) (screen, terminal *os.File) {
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	check(t, err)
	t.Cleanup(func() { screen.Close() })
	check(t, unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN)
	check(t, err)
	terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	check(t, err)
	return screen, terminal
}
