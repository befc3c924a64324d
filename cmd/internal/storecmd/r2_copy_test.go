//go:build slow

package storecmd

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/cmd/internal/workers/r2folder"
	"github.com/ringfence/ringfence/transport/client/inner"
)

func (c bulkCluster) openR2(name string) r2.Client {
	return r2.Client{Objects: c.Client(), Bucket: name}
}

func (c bulkCluster) listR2Readers(name string) []r2Reader {
	return []r2Reader{c.openR2(name),
		storedR2{c.records, actor.ID{Class: binding.ClassR2, Key: name}}}
}

// putR2 keeps the ETag of f, if it has one.
func (c bulkCluster) putR2(name string, f r2.File, body string) {
	c.t.Helper()
	sum := fmt.Sprintf("%x", md5.Sum([]byte(body)))
	_, err := c.openR2(name).PutCopy(c.t.Context(), f, sum, strings.NewReader(body))
	c.check(err)
}

// readR2 returns all that a Worker can see of each file, but for its version and its time.
func (c bulkCluster) readR2(name string) map[string]string {
	c.t.Helper()
	all, bucket := map[string]string{}, c.openR2(name)
	for f, err := range bucket.List(c.t.Context(), "", "") {
		c.check(err)
		found, err := bucket.Get(c.t.Context(), f.Key)
		c.check(err)
		digest := md5.New()
		c.check(bucket.Copy(c.t.Context(), digest, found))
		all[f.Key] = fmt.Sprintf("%x %d %s %v %q %v %s", digest.Sum(nil), f.Size, f.ETag, f.HTTP,
			f.Custom, f.Checksums, f.StorageClass)
		if f.Expires != nil {
			all[f.Key] += fmt.Sprint(" ", *f.Expires)
		}
	}
	return all
}

// testCopy records what a copy says. during runs whenever the copy shows progress.
type testCopy struct {
	r2Copy
	mu       sync.Mutex
	warnings string
	during   func()
}

func newTestCopy(concurrency int) *testCopy {
	x := &testCopy{r2Copy: r2Copy{verb: "copy", concurrency: concurrency}, during: func() {}}
	x.show = func(string, ...any) { x.during() }
	x.warn = func(format string, args ...any) {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.warnings += fmt.Sprintf(format+"\n", args...)
	}
	return x
}

func (x *testCopy) download(ctx context.Context, from r2Reader, start, dir string) error {
	folder, err := r2folder.Create(dir)
	if err != nil {
		return err
	}
	defer folder.Close()
	return x.runJobs(ctx, r2Download{&x.r2Copy, from, folder, start}.listJobs(ctx, ""))
}

func (x *testCopy) upload(ctx context.Context, to r2.Client, start, dir string) error {
	folder, err := r2folder.Open(dir)
	if err != nil {
		return err
	}
	defer folder.Close()
	return x.runJobs(ctx, r2Upload{&x.r2Copy, to, start, r2.File{}}.listFolderJobs(folder))
}

func (x *testCopy) expect(t *testing.T, copied, equal, skipped, failed int64) {
	t.Helper()
	got := [4]int64{x.copied.Swap(0), x.equal.Swap(0), x.skipped.Swap(0), x.failed.Swap(0)}
	if want := [4]int64{copied, equal, skipped, failed}; got != want {
		t.Errorf("copied, equal, skipped and failed are %d, want %d:\n%s", got, want, x.warnings)
	}
}

func TestBucketReturnsFromAFolderUnchanged(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		for _, key := range []string{"", "../x", "/etc/x", "a", "a/", "a/b", "A", "\x00",
			"page.html", r2folder.MetadataDir + "/files/A.json"} {
			c.putR2("from", r2.File{Key: key}, key)
		}
		c.putR2("from", r2.File{Key: "full", HTTP: map[string]string{"cacheControl": "no-store"},
			Expires: new(int64(0)), Custom: [][2]string{{"z", "é"}, {"a", ""}},
			StorageClass: "InfrequentAccess", ETag: "of-parts-2",
			Checksums: map[string]string{"sha1": "ab"}}, strings.Repeat("abc", 1<<20))
		for i, from := range c.listR2Readers("from") {
			x, dir, to := newTestCopy(4), t.TempDir(), fmt.Sprint("to", i)
			c.check(x.download(t.Context(), from, "", dir))
			x.expect(t, 11, 0, 0, 0)
			c.check(x.upload(t.Context(), c.openR2(to), "", dir))
			x.expect(t, 11, 0, 0, 0)
			if got, want := c.readR2(to), c.readR2("from"); !reflect.DeepEqual(got, want) {
				t.Errorf("got\n%q, want\n%q", got, want)
			}
			if text, err := os.ReadFile(filepath.Join(dir, "a", "b")); string(text) != "a/b" {
				t.Errorf("a/b is not under its name: %v", err)
			}
			c.check(errors.Join(x.download(t.Context(), from, "", dir),
				x.upload(t.Context(), c.openR2(to), "", dir)))
			x.expect(t, 0, 22, 0, 0)
		}
	})
}

func TestSecondCopyTakesOnlyWhatHasChanged(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		x, dir, bucket := newTestCopy(4), t.TempDir(), c.openR2("files")
		for _, key := range []string{"p/same", "p/body", "p/label", "p/damaged", "p2"} {
			c.putR2("files", r2.File{Key: key, Custom: [][2]string{{"n", "1"}}}, "one")
		}
		c.check(x.download(t.Context(), bucket, "p/", dir))
		x.expect(t, 4, 0, 0, 0)
		c.putR2("files", r2.File{Key: "p/body"}, "two")
		c.putR2("files", r2.File{Key: "p/label", Custom: [][2]string{{"n", "2"}}}, "one")
		c.check(os.WriteFile(filepath.Join(dir, "damaged"), []byte("0ne"), 0o666))
		c.check(x.download(t.Context(), bucket, "p/", dir))
		x.expect(t, 2, 2, 0, 0)

		c.putR2("files", r2.File{Key: "p/label"}, "one")
		c.check(os.WriteFile(filepath.Join(dir, "same"), []byte("new"), 0o666))
		c.check(x.upload(t.Context(), bucket, "p/", dir))
		x.expect(t, 2, 2, 0, 0)
		all, sum := c.readR2("files"), fmt.Sprintf("%x", md5.Sum([]byte("new")))
		if !strings.Contains(all["p/label"], `"n" "2"`) ||
			!strings.HasPrefix(all["p/same"], sum+" 3 "+sum+` map[] [["n" "1"]]`) {
			t.Errorf("got %q", all)
		}
	})
}

func TestPlainFolderGetsTypesAndReportsWhatItLeavesOut(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		x, dir, secret := newTestCopy(4), t.TempDir(), filepath.Join(t.TempDir(), "secret")
		for _, name := range []string{"a.PNG", ".hidden", "stored.txt", "huge"} {
			c.check(os.WriteFile(filepath.Join(dir, name), []byte("<html>"), 0o666))
		}
		c.check(errors.Join(os.WriteFile(secret, nil, 0o666),
			os.Truncate(filepath.Join(dir, "huge"), r2.MaxFile+1)))
		if err := os.Symlink(secret, filepath.Join(dir, "out")); err != nil {
			t.Skipf("this system has no links: %v", err)
		}
		c.check(errors.Join(os.Symlink(".", filepath.Join(dir, "loop")),
			os.Symlink("a.PNG", filepath.Join(dir, "in.woff2"))))
		c.putR2("files", r2.File{Key: "stored.txt", Custom: [][2]string{{"by", "ann"}}}, "<html>")
		c.check(x.upload(t.Context(), c.openR2("files"), "", dir))
		x.expect(t, 3, 1, 2, 1)
		all := c.readR2("files")
		for key, want := range map[string]string{"a.PNG": "image/png", "in.woff2": "font/woff2",
			".hidden": "application/octet-stream", "stored.txt": "ann"} {
			if !strings.Contains(all[key], want) || len(all) != 4 {
				t.Errorf("%s lacks %s in %q", key, want, all)
			}
		}
	})
}

func TestUploadNeverStoresAMixOfTwoVersions(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		x, dir := newTestCopy(1), t.TempDir()
		path, size, changes := filepath.Join(dir, "log"), 100_000, 1
		c.check(os.WriteFile(path, make([]byte, size), 0o666))
		x.during = func() {
			if changes--; changes >= 0 {
				size++
				c.check(os.WriteFile(path, bytes.Repeat([]byte("n"), size), 0o666))
			}
		}
		c.check(x.upload(t.Context(), c.openR2("files"), "", dir))
		x.expect(t, 1, 0, 0, 0)
		want := fmt.Sprintf("%x ", md5.Sum(bytes.Repeat([]byte("n"), size)))

		changes = 1 << 30
		x.during()
		c.check(x.upload(t.Context(), c.openR2("files"), "", dir))
		x.expect(t, 0, 0, 0, 1)
		if got := c.readR2("files")["log"]; !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestCopiesSkipFilesThatVanish(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		x, dir, bucket := newTestCopy(1), t.TempDir(), c.openR2("files")
		c.putR2("files", r2.File{Key: "a"}, "a")
		c.putR2("files", r2.File{Key: "b"}, "b")
		x.during = func() { c.check(bucket.Delete(t.Context(), "a", "b")) }
		c.check(x.download(t.Context(), bucket, "", dir))
		x.expect(t, 1, 0, 1, 0)
		c.check(os.WriteFile(filepath.Join(dir, "b"), []byte("b"), 0o666))
		x.during = func() {
			_, _ = os.Remove(filepath.Join(dir, "a")), os.Remove(filepath.Join(dir, "b"))
		}
		c.check(x.upload(t.Context(), bucket, "", dir))
		x.expect(t, 1, 0, 1, 0)
	})
}

func TestCopyOutlivesANodeAndContinuesAfterAnInterruption(t *testing.T) {
	runOnCluster(t, 3, func(t *testing.T, c bulkCluster) {
		x, dir, bucket := newTestCopy(4), t.TempDir(), c.openR2("files")
		for i := range 30 {
			c.check(os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), make([]byte, i*4000), 0o666))
		}
		ctx, interrupt := context.WithCancel(t.Context())
		var killed atomic.Bool
		x.during = func() {
			if x.copied.Load() >= 20 {
				interrupt()
			}
			if x.copied.Load() >= 5 && !killed.Swap(true) {
				owner := inner.Of(c.Client()).Owner(actor.ID{Class: binding.ClassR2, Key: "files"}, 0)
				for i := range c.Len() {
					if c.Node(i).ID() == owner {
						c.Kill(i)
					}
				}
			}
		}
		if err := x.upload(ctx, bucket, "", dir); !errors.Is(err, context.Canceled) {
			t.Fatalf("got %v", err)
		}
		x, done := newTestCopy(4), int64(len(c.readR2("files")))
		c.check(x.upload(t.Context(), bucket, "", dir))
		if x.equal.Load() < done || x.equal.Load()+x.copied.Load() != 30 || done < 20 {
			t.Errorf("after %d files, %d are equal and %d copied", done, x.equal.Load(),
				x.copied.Load())
		}
	})
}

func TestListGroupsKeysAcrossPages(t *testing.T) {
	runOnCluster(t, 1, func(t *testing.T, c bulkCluster) {
		want := `"prefix":"d/a/"},{"key":"d/a0"`
		for i := range 120 {
			c.putR2("files", r2.File{Key: fmt.Sprint("d/a/", i)}, "")
			c.putR2("files", r2.File{Key: fmt.Sprint("d/a", i)}, "")
		}
		c.putR2("files", r2.File{Key: "e\n\x1b[2J"}, "abc")
		for _, r := range c.listR2Readers("files") {
			print := func(write func(io.Writer, iter.Seq2[r2.File, error]) error,
				prefix string) string {
				var out strings.Builder
				c.check(write(&out, r.List(t.Context(), prefix, "/")))
				return out.String()
			}
			got := strings.Join(strings.Fields(print(writeR2JSON, "d/")), "")
			if !strings.HasPrefix(got, "[{"+want) || strings.Count(got, `"key"`) != 120 ||
				strings.Count(got, `"prefix"`) != 1 {
				t.Errorf("got %.300s", got)
			}
			lines := strings.Split(print(writeR2Lines, ""), "\n")
			if len(lines) != 3 || !strings.HasSuffix(lines[0], "folder  d/") ||
				!strings.HasSuffix(lines[1], `3  e\n\u001b[2J`) {
				t.Errorf("got %q", lines)
			}
		}
	})
}

func TestKeyAsAFileNameStaysInTheDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Symlink(t.TempDir(), "out"); err != nil {
		t.Skipf("this system has no links: %v", err)
	}
	for key, want := range map[string]bool{"new/x": true, "../x": false, "out/x": false,
		"new/../out/x": false, "out": false} {
		if staysInDirectory(key) != want {
			t.Errorf("%s: want %v", key, want)
		}
	}
}

func FuzzR2List(f *testing.F) {
	f.Add("[" + namedExample + "]")
	f.Add(`[{"key": "a"}, `)
	f.Fuzz(func(t *testing.T, text string) {
		_ = decodeR2List(strings.NewReader(text), func(item namedFile, _ error) bool {
			if item.Key == "" || item.File == "" {
				t.Errorf("got %q", item)
			}
			return true
		})
	})
}
