//go:build unix

package web

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestTenThousandMissingBodies: more requests than the port has connections announce bodies and
// send none. Other callers get their answers, memory stays bounded, and all these requests end.
func TestTenThousandMissingBodies(t *testing.T) {
	slowtest.Step(t, "large")
	const requests = 10_000
	mostMemory := uint64(512 << 20)
	if slowtest.Instrumented {
		mostMemory = 768 << 20 // the race detector doubles each stack, and adds to the heap
	}
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil ||
		files.Cur < requests+maxConns+500 {
		t.Skipf("a process may open only %d files: %v", files.Cur, err)
	}
	for name, heads := range map[string][]string{
		"read":   {post + "Content-Length: 8000000"},
		"unread": {unsent["no such route"] + "Content-Length: 200000"},
		"mixed":  mixedHeads(),
	} {
		t.Run(name, func(t *testing.T) {
			addr := serveOnLoopback(t)
			quiet := callUntil(t, addr, func(calls int) bool { return calls >= 200 })
			runtime.GC()
			before := memoryInUse()
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				announce(t, addr, heads, requests)
			}()
			peak := before
			busy := callUntil(t, addr, func(int) bool {
				peak = max(peak, memoryInUse())
				select {
				case <-ended:
					return true
				default:
					return false
				}
			})
			t.Logf("%d calls beside them: median %v, 99th percentile %v, longest %v (before: "+
				"median %v); heap and stacks %d MiB, before %d MiB", len(busy), busy[len(busy)/2],
				busy[len(busy)*99/100], busy[len(busy)-1], quiet[len(quiet)/2], peak>>20,
				before>>20)
			if peak-before > mostMemory {
				t.Errorf("they take %d MiB", (peak-before)>>20)
			}
		})
	}
}

func mixedHeads() (heads []string) {
	for _, name := range slices.Sorted(maps.Keys(unsent)) {
		for _, body := range announcements {
			heads = append(heads, unsent[name]+body)
		}
	}
	return heads
}

// serveOnLoopback starts a node and a port with the real limits.
func serveOnLoopback(t *testing.T) (addr string) {
	h, err := NewHandler(Config{Client: nodetest.Start(t, 1, classes()...).Client(), Open: true,
		Pages: http.HandlerFunc(pages)})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	log := slog.New(slog.DiscardHandler)
	go func() { ended <- Serve(t.Context(), ln, nil, h, time.Second, log) }()
	t.Cleanup(func() { <-ended })
	return ln.Addr().String()
}

// announce sends requests without their bodies, and waits until the port has closed them all.
func announce(t *testing.T, addr string, heads []string, requests int) {
	var conns []net.Conn
	defer func() {
		for _, c := range conns {
			c.Close()
		}
	}()
	for i := range requests {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Error(err)
			return
		}
		conns = append(conns, c)
		_, _ = io.WriteString(c, heads[i%len(heads)]+"\r\n\r\n")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 6*stallTime)
	defer cancel()
	last, _ := ctx.Deadline()
	for _, c := range conns {
		_ = c.SetReadDeadline(last)
		_, _ = io.Copy(io.Discard, c)
		if ctx.Err() != nil {
			t.Error("a request without its body keeps its connection")
			return
		}
	}
}

// callUntil makes calls until done says so, and returns their times in order of length. One caller
// keeps its connection, and one makes a new one for each call.
func callUntil(t *testing.T, addr string, done func(calls int) bool) (took []time.Duration) {
	var mu sync.Mutex
	var callers sync.WaitGroup
	failed := 0
	for _, fresh := range []bool{false, true} {
		callers.Go(func() {
			c := &http.Client{Transport: &http.Transport{DisableKeepAlives: fresh}}
			defer c.CloseIdleConnections()
			pace := time.NewTicker(5 * time.Millisecond)
			defer pace.Stop()
			for over := false; !over; <-pace.C {
				began := time.Now()
				res, err := c.Post("http://"+addr+"/v1/objects/Desk/a/Length", "application/json",
					strings.NewReader(`"abc"`))
				if err == nil {
					_, _ = io.Copy(io.Discard, res.Body)
					_ = res.Body.Close()
				}
				mu.Lock()
				if err != nil || res.StatusCode != http.StatusOK {
					if failed++; failed == 1 {
						t.Log("the first failure:", res, err)
					}
				}
				took = append(took, time.Since(began))
				over = done(len(took))
				mu.Unlock()
			}
		})
	}
	callers.Wait()
	if failed > 0 {
		t.Errorf("%d of %d calls have failed", failed, len(took))
	}
	slices.Sort(took)
	return took
}

// memoryInUse returns the bytes of this process's heap and stacks, with garbage.
func memoryInUse() uint64 {
	s := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64() + s[1].Value.Uint64()
}
