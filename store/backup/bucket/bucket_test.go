package bucket

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func mustOpen(t *testing.T, url string) Bucket {
	t.Helper()
	b, err := Open(url)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got the error %v, want one with %q", err, text)
		}
	}
}

// listed returns the names in a directory. Those of directories end in a slash.
func listed(t *testing.T, b Bucket, dir string) string {
	t.Helper()
	entries, err := b.List(t.Context(), dir)
	must(t, err)
	var names []string
	for _, e := range entries {
		if e.Dir {
			e.Name += "/"
		}
		names = append(names, e.Name)
	}
	return strings.Join(names, " ")
}

// TestConformance holds all kinds of bucket to the same rules. The step s3 of .ci/run sets
// RINGFENCE_TEST_S3 to the endpoint of a real server, which has the bucket "test".
func TestConformance(t *testing.T) {
	t.Run("memory", func(t *testing.T) { conform(t, NewMemory(), 20) })
	t.Run("directory", func(t *testing.T) {
		conform(t, mustOpen(t, filepath.Join(t.TempDir(), "not", "yet")), 20)
	})
	t.Run("mock", func(t *testing.T) { conform(t, mustOpen(t, newMockS3(t).url("a b/ü")), 20) })
	t.Run("server", func(t *testing.T) {
		slowtest.Step(t, "s3")
		endpoint := os.Getenv("RINGFENCE_TEST_S3")
		if endpoint == "" {
			t.Skip("needs a server: .ci/run s3")
		}
		query := "?region=us-east-1&endpoint=" + endpoint
		conform(t, mustOpen(t, "s3://test/"+rand.Text()+"/a b+ü"+query), 1100) // two pages
		conformOnContent(t, mustOpen(t, "s3://test/"+rand.Text()+"?endpoint="+endpoint))
		_, err := mustOpen(t, "s3://absent"+query).List(t.Context(), "")
		wantError(t, err, "create the bucket")
		t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
		wantError(t, mustOpen(t, "s3://test"+query).Put(t.Context(), "a", nil),
			"AWS_SECRET_ACCESS_KEY")
	})
}

func conform(t *testing.T, b Bucket, many int) {
	ctx := t.Context()
	if got := listed(t, b, "") + listed(t, b, "no/such"); got != "" {
		t.Errorf("an empty bucket lists %q", got)
	}
	for _, name := range []string{"a/b/file", "a/b/file", "a/b-c", "a/z", "ab"} {
		data := []byte("0123456789")
		must(t, b.Put(ctx, name, data))
		clear(data)
	}
	must(t, b.Put(ctx, "a/empty", nil))
	for dir, want := range map[string]string{"": "a/ ab", "a": "b/ b-c empty z",
		"a/": "b/ b-c empty z", "a/b": "file"} {
		if got := listed(t, b, dir); got != want {
			t.Errorf("%q lists %q, want %q", dir, got, want)
		}
	}
	entries, err := b.List(ctx, "a/b")
	must(t, err)
	if e := entries[0]; e.Size != 10 || time.Since(e.Modified).Abs() > time.Hour {
		t.Errorf("the entry is %+v", e)
	}
	for _, c := range []struct {
		name           string
		offset, length int64
		want           string
	}{
		{"ab", 0, 10, "0123456789"}, {"ab", 0, 1, "0"}, {"ab", 3, 2, "34"}, {"ab", 8, 5, "89"},
		{"ab", 0, 0, ""}, {"ab", 4, 0, ""}, {"ab", 10, 1, ""}, {"ab", 99, 1, ""},
		{"ab", 9, math.MaxInt64, "9"}, {"ab", math.MaxInt64, math.MaxInt64, ""},
		{"a/empty", 0, 5, ""},
	} {
		if got, err := b.Get(ctx, c.name, c.offset, c.length); err != nil || string(got) != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}

	must(t, b.Delete(ctx, "a/z"))
	for _, name := range []string{"a/z", "no/such"} {
		must(t, b.Delete(ctx, name))
		for length := range int64(2) {
			if _, err := b.Get(ctx, name, 0, length); !errors.Is(err, ErrNotFound) {
				t.Errorf("%s: got %v, want ErrNotFound", name, err)
			}
		}
	}

	for _, name := range []string{"", "/a", "a/", "a//b", "../a", "a/../b", ".", "a/.hidden"} {
		_, err := b.Get(ctx, name, 0, 1)
		for _, err := range []error{err, b.Put(ctx, name, nil), b.Delete(ctx, name)} {
			wantError(t, err, "is not the name")
		}
	}
	_, err = b.Get(ctx, "ab", -1, 1)
	wantError(t, err, "offset -1")

	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, getErr := b.Get(ended, "ab", 0, 1)
	_, listErr := b.List(ended, "")
	for _, err := range []error{getErr, listErr, b.Put(ended, "late", nil), b.Delete(ended, "ab")} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("after the end of the context: %v", err)
		}
	}

	large := make([]byte, many<<14) // for the real server, more than it keeps in one piece
	rand.Read(large)
	must(t, b.Put(ctx, "large", large))
	if got, err := b.Get(ctx, "large", 7, math.MaxInt64); !bytes.Equal(got, large[7:]) {
		t.Errorf("a large file came back with %d bytes: %v", len(got), err)
	}

	var names []string
	var wg sync.WaitGroup
	for i := range many {
		name := fmt.Sprintf("%04d", i)
		names = append(names, name)
		wg.Go(func() {
			if err := b.Put(ctx, "many/"+name, []byte(name)); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if got := strings.Fields(listed(t, b, "many")); !slices.Equal(got, names) {
		t.Errorf("%d of %d files are listed, or in another order", len(got), many)
	}
}
