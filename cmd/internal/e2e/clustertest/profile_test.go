package clustertest

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
)

func TestProfileIsOfTheChosenNode(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	nodes := cmdtest.StartNodes(t, 3, "--shards", "4", "--timing", "slow")
	take := func(d time.Duration, args ...string) (node string) {
		t.Helper()
		var got struct{ Node, CPU, Heap string }
		cmdtest.Run(t, append([]string{"profile", "--json", "--out", t.TempDir() + "/new",
			"--duration", d.String()}, args...)...).Decode(t, &got)
		wantProfile(t, got.CPU, "nanoseconds")
		wantProfile(t, got.Heap, "inuse_space")
		return got.Node
	}

	first := take(time.Millisecond, "--server", nodes[0].Listen)
	second := take(time.Millisecond, "--server", nodes[1].Listen+","+nodes[0].Listen)
	byID := take(transport.MinAttemptTimeout+time.Second, second, "--server", nodes[0].Listen)
	if first == second || byID != second {
		t.Errorf("the profiles are of %s, %s and %s", first, second, byID)
	}

	server := "--server=" + nodes[0].Listen
	cmdtest.Run(t, "profile", "0000000000000001", server).Want(t, shell.ExitError)
	for _, bad := range []string{"nobody", "--duration=0s", "--duration=1h", "--out="} {
		cmdtest.Run(t, "profile", bad, server).Want(t, shell.ExitUsage)
	}
}

// wantProfile checks that a file is compressed, and names a unit or a type of samples.
func wantProfile(t *testing.T, path, name string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}

	if b, err = io.ReadAll(r); err != nil || !bytes.Contains(b, []byte(name)) {
		t.Errorf("%s lacks %s: %v", path, name, err)
	}
}

// Without a token, the HTTP port trusts this machine, on which Workers run too.
func TestProfileIsNotServedOverHTTP(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	n := cmdtest.StartNodes(t, 1, "--shards", "4", "--timing", "slow")[0]

	for path, want := range map[string]int{"/v1/admin/status": http.StatusOK,
		"/v1/admin/profile": http.StatusNotFound, "/debug/pprof/heap": http.StatusNotFound} {
		resp, err := http.Post("http://"+n.Args[slices.Index(n.Args, "--http")+1]+path,
			"application/json", strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: %s", path, resp.Status)
		}
	}

	// This program links a node, as those of users do.
	r, err := http.NewRequest(http.MethodGet, "/debug/pprof/heap", nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, pattern := http.DefaultServeMux.Handler(r); pattern != "" {
		t.Errorf("the default mux serves %s", pattern)
	}
}
