package node

import (
	"net"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
)

// TestDiskShows: /readyz, /metrics and what a node says for status tell of a disk that is nearly
// full, and of one that hangs.
func TestDiskShows(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	mem, hang := vfs.NewMem(), make(chan struct{})
	var slow atomic.Bool
	fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(o errorfs.Op) error {
		if slow.Load() && strings.HasSuffix(o.Path, ".log") && (o.Kind == errorfs.OpFileSync ||
			o.Kind == errorfs.OpFileSyncData) {
			<-hang
		}
		return nil
	}))
	cfg := quietConfig(t, "/data")
	cfg.wired().Machine = &wiring.Machine{Listen: func(addr string) (net.Listener, error) {
		return net.Listen("tcp", addr)
	}, Store: store.Options{FS: fs}}
	n, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	close(n.serving)
	web := n.admin.Handler(nil)
	want := func(path string, code int, words string) {
		t.Helper()
		r := httptest.NewRecorder()
		web.ServeHTTP(r, httptest.NewRequest("GET", path, nil))
		if r.Code != code ||
			!strings.Contains(r.Body.String(), words) {
			t.Errorf("%s answers %d: %.300s; want %d and %q", path, r.Code, r.Body, code, words)
		}
	}
	want("/readyz", 200, "ready\n")
	mem.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 4e6, TotalBytes: 100e6})
	want("/readyz", 200, "ready, but the disk is nearly full")
	want("/metrics", 200, "ringfence_store_disk_free_bytes 4e+06")
	if b, err := n.admin.Requests()["self"](t.Context(), nil); err != nil ||
		!strings.Contains(string(b), "nearly full") {
		t.Errorf("for status the node says %q, %v", b, err)
	}
	slow.Store(true)
	done := make(chan error, 1)
	go func() { done <- n.engine.PutRecord("r", nil) }()
	for n.engine.Disk().Stalled < 5*time.Second {
		time.Sleep(10 * time.Millisecond)
	}
	want("/readyz", 503, "the disk has not finished a write for")
	slow.Store(false)
	close(hang)
	if err := <-done; err != nil {
		t.Error(err)
	}
	want("/readyz", 200, "ready, but")
	if err := n.Close(); err != nil {
		t.Error(err)
	}
}
