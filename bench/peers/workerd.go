package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/ring/util/freeport"
)

const workerdName = "workerd"

// workerdVersion is the version of the npm package.
const workerdVersion = "1.20261117.1"

//go:embed workerd/worker.js
var workerJS []byte

//go:embed workerd/config.capnp
var workerdConfig string

func workerdSystem() *system {
	return &system{
		name: workerdName, version: workerdVersion, nodes: 1, conns: 256,
		settings: "the fastest of --workerd-processes, no replication; Durable Objects with " +
			"SQLite on local disk, the output gate waits for the disk; HTTP/1.1",
		start:  startWorkerdPool,
		copies: 1, synced: 1, extraWarmups: 2,
		unlike: []string{"hot", "spread", "http", "lone", "lone-spread", "fresh", "read", "echo",
			"room"},
		does: map[string][]string{
			"hot": {""}, "spread": {""}, "http": {""}, "js": {""}, "lone": {""},
			"lone-spread": {""}, "fresh": {""}, "read": {""}, "echo": {""},
			"sql": {""}, "sql-read": {""}, "room": {""},
			"sql-scan": {""}, "sql-index": {""}, "sql-many": {""}, "sql-many-cold": {""},
			"js-lone": {""}, "js-room": {""},
		},
	}
}

type workerd struct {
	processes
	addrs  []string
	host   string // the Host header; empty: the address
	client *http.Client
	fresh  int // number of drives with objects of their own
	orders int // rows in the large database

	databases []int64 // the counts in the databases of sql-many
}

// newWorkerd returns a client of worker.js at some addresses.
func newWorkerd(addrs ...string) *workerd {
	return &workerd{addrs: addrs, client: &http.Client{
		Transport: &http.Transport{
			MaxIdleConnsPerHost: 1024,
			DisableCompression:  true,
			DialContext:         (&net.Dialer{}).DialContext,
		},
	}}
}

// addrOf returns the address of the one server that has an object.
func (w *workerd) addrOf(key string) string {
	return w.addrs[crc32.ChecksumIEEE([]byte(key))%uint32(len(w.addrs))]
}

func installWorkerd(ctx context.Context, e env) (binary string, err error) {
	_, binary, err = fromNPM(ctx, e, "workerd", workerdVersion,
		"@cloudflare/workerd-*/bin/workerd", "workerd@"+workerdVersion)
	return binary, err
}

func serveInWorkerd(ctx context.Context, e env, template string, code []byte,
	flags ...string) (*workerd, error) {
	binary, err := installWorkerd(ctx, e)
	if err != nil {
		return nil, err
	}
	data := filepath.Join(e.dir, "data")
	if err := os.MkdirAll(data, 0o755); err != nil {
		return nil, err
	}
	addr, err := freeport.Addr()
	if err != nil {
		return nil, err
	}
	config := filepath.Join(e.dir, "config.capnp")
	text := strings.NewReplacer("DATA", data, "ADDRESS", addr).Replace(template)
	if err := errors.Join(os.WriteFile(config, []byte(text), 0o644),
		os.WriteFile(filepath.Join(e.dir, "worker.js"), code, 0o644)); err != nil {
		return nil, err
	}
	p, err := e.family.start("workerd", "", e.log, binary,
		append([]string{"serve", config}, flags...)...)
	if err != nil {
		return nil, err
	}
	w := newWorkerd(addr)
	w.processes = processes{p}
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	err = again(ctx, func(ctx context.Context) error {
		select {
		case <-p.ended:
			giveUp()
			return fmt.Errorf("workerd ended before it served: %w", p.howEnded())
		default:
		}
		_, err := w.call(ctx, "probe", "echo", nil)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, w.close())
	}
	return w, nil
}

// call posts to one object.
func (w *workerd) call(ctx context.Context, key, method string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost,
		"http://"+w.addrOf(key)+"/"+key+"/"+method, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Host = w.host
	res, err := w.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		return nil, err
	}
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the Worker answers %s: %.200q", res.Status, b)
	}
	return b, nil
}

func (w *workerd) number(ctx context.Context, key, method string) (int64, error) {
	b, err := w.call(ctx, key, method, nil)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(b), 10, 64)
}

func (w *workerd) close() error {
	w.client.CloseIdleConnections()
	w.end()
	return nil
}

// openTarget makes the objects of a workload with fixed objects. The first increment of an object
// makes its file, which costs several fsyncs. Later drives use the same objects again.
func (w *workerd) openTarget(ctx context.Context, wl *workload,
	restart func(context.Context) error) (_ bench.Target, err error) {
	if wl.name == "sql-many" || wl.isCold() {
		return w.openDatabases(ctx, wl, restart)
	}
	if wl.op == scan || wl.op == find {
		return w.openOrders(ctx, wl)
	}
	if wl.op == say {
		w.fresh++
		key := fmt.Sprint("room", w.fresh)
		return openRoom(ctx, wl.load.Objects,
			func(ctx context.Context, text string) error {
				_, err := w.call(ctx, key, "say", []byte(text))
				return err
			},
			overWebSocket(func(int) string {
				return "ws://" + w.addrOf(key) + "/" + key + "/listen"
			}))
	}
	t := &workerdTarget{w: w, op: wl.op, increment: "increment", get: "get",
		payload: bytes.Repeat([]byte{'e'}, wl.load.Payload)}
	if wl.isSQL() {
		t.increment, t.get = "update", "select"
	}
	if wl.load.Fresh {
		w.fresh++
		t.keys = newKeys(fmt.Sprintf("fresh%d-", w.fresh), wl.load)
		return t, nil
	}
	t.keys = newKeys("object-", wl.load)
	t.before, err = w.incrementAll(ctx, t.keys, t.increment)
	return t, err
}

// incrementAll calls a method of each object, and returns their counts. It outlasts a change of
// owner on a busy machine. A repeated call does no harm, because its reply has the count.
func (w *workerd) incrementAll(ctx context.Context, k *keys, method string) ([]int64, error) {
	counts := make([]int64, len(k.names))
	err := parallel.Do(ctx, workers, len(counts), func(ctx context.Context, i int) error {
		ctx, cancel := context.WithTimeout(ctx, startTime)
		defer cancel()
		return again(ctx, func(ctx context.Context) (err error) {
			counts[i], err = w.number(ctx, k.name(i), method)
			return err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("cannot create the objects: %w", err)
	}
	return counts, nil
}

type workerdTarget struct {
	w       *workerd
	op      op
	keys    *keys
	payload []byte

	increment, get string  // methods of the worker
	before         []int64 // each object's count before the drive; nil if the objects are new
	replies
}

func (t *workerdTarget) Do(ctx context.Context, o bench.Op) error {
	key := t.keys.name(o.Object)
	switch t.op {
	case read:
		n, err := t.w.number(ctx, key, t.get)
		t.expect(err != nil || n == t.before[o.Object])
		return err
	case echo:
		b, err := t.w.call(ctx, key, "echo", t.payload)
		t.expect(err != nil || bytes.Equal(b, t.payload))
		return err
	}
	n, err := t.w.number(ctx, key, t.increment)
	t.expect(err != nil || n > t.at(o.Object))
	return err
}

func (t *workerdTarget) at(object int) int64 {
	if t.before == nil {
		return 0
	}
	return t.before[object]
}

func (t *workerdTarget) Verify(ctx context.Context, told *bench.Tally) (*bench.Check, error) {
	if t.op != increment {
		return t.check("every reply was correct"), nil
	}
	return checkCounts(ctx, told, "the counters add up",
		func(ctx context.Context, i int) (int64, error) {
			n, err := t.w.number(ctx, t.keys.name(i), t.get)
			return n - t.at(i), err
		})
}

func (t *workerdTarget) Close() error { return nil }
