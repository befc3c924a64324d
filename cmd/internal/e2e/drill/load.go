//go:build linux

package drill

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/client"
)

const (
	callTime   = 6 * time.Second
	roundPause = 2 * time.Second
	// slotRounds is how many rounds overwrite a slot. Then it rests, or later writes would hide a
	// wrong value from the checks.
	slotRounds = 4
)

// load is the users of the cluster. Each of their writes adds a new key to a set. Those
// to a Map also overwrite a slot with that key.
type load struct {
	maps   []string // the key of a Map in each shard
	serial atomic.Int64
	client atomic.Pointer[client.Client]
	ports  atomic.Pointer[[]string]
	rounds atomic.Int64
	ledger ledger
	visits visits
}

func newLoad() *load {
	l := &load{visits: visits{failing: map[string]failures{}}}
	for i := 0; len(l.maps) < shards; i++ {
		if key := strconv.Itoa(i); int(ring.ShardOf("Map", key, shards)) == len(l.maps) {
			l.maps = append(l.maps, key)
		}
	}
	return l
}

func (l *load) setPorts(ports []string) { l.ports.Store(&ports) }

// connect restarts the Go client, as the manual says after a restore.
func (l *load) connect(addrs ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), startTime)
	defer cancel()
	cl, err := client.Dial(ctx, addrs, nil)
	if err != nil {
		return err
	}

	if old := l.client.Swap(cl); old != nil {
		old.Close()
	}
	return nil
}

// start runs a round whenever the checks have run none for a while, until stop is called.
func (l *load) start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for seen := int64(0); sleep.For(ctx, roundPause) == nil; seen = l.rounds.Load() {
			if l.rounds.Load() == seen {
				_ = l.round() // calls may fail during a draw
			}
		}
	})

	return func() {
		cancel()
		wg.Wait()
		l.client.Load().Close()
	}
}

// round writes to each shard and through each web port, and waits for an alarm and a run.
func (l *load) round() error {
	ctx, cancel := context.WithTimeout(context.Background(), callTime)
	defer cancel()
	number := int(l.rounds.Add(1))
	ports := *l.ports.Load()
	if len(ports) == 0 {
		return errors.New("no node runs")
	}

	calls := []func() error{
		func() error { return l.replaceLargeValue(ctx, number) },
		func() error { return l.addByWorker(ctx, ports[number%len(ports)], "alarm") },
		func() error { return l.addByWorker(ctx, ports[number%len(ports)], "run") },
	}
	for _, name := range l.maps {
		calls = append(calls, func() error { return l.addToMap(ctx, name, number) })
	}
	for _, port := range ports {
		calls = append(calls, func() error { return l.visit(ctx, port) })
	}

	errs := make([]error, len(calls))
	var wg sync.WaitGroup
	for i, call := range calls {
		wg.Go(func() { errs[i] = call() })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (l *load) newKey() string { return "k" + strconv.FormatInt(l.serial.Add(1), 10) }

// addToMap writes twice in quick succession, so that the nodes have writes to merge.
func (l *load) addToMap(ctx context.Context, name string, round int) error {
	ref := stock.NewMapRef(l.client.Load(), name)
	slot := fmt.Sprintf("slot/%s/%d", name, round/slotRounds)
	for range 2 {
		w := write{key: l.newKey(), slot: slot, began: time.Now()}
		if _, err := ref.Put(ctx, map[string]any{w.key: true, slot: w.key}); err != nil {
			return fmt.Errorf("cannot write Map/%s: %w", name, err)
		}
		l.ledger.add(w)
	}
	return nil
}

func (l *load) visit(ctx context.Context, port string) error {
	err := l.addByWorker(ctx, port, "request")
	l.visits.record(port, err)
	return err
}

// replaceLargeValue gives the nodes blob files, and garbage in them.
func (l *load) replaceLargeValue(ctx context.Context, round int) error {
	value := make([]byte, 40<<10)
	rand.Read(value)
	ref := stock.NewMapRef(l.client.Load(), "large")
	_, err := ref.Put(ctx, map[string]any{strconv.Itoa(round % 32): value})
	return err
}

// addByWorker adds a key by a request, an alarm or a run, and waits for the last two.
func (l *load) addByWorker(ctx context.Context, port, kind string) error {
	key := l.newKey()
	if _, err := get(ctx, port, "add", kind, key); err != nil {
		return err
	}
	l.ledger.add(write{key: key})
	if kind == "request" {
		return nil
	}

	for pause := 100 * time.Millisecond; sleep.For(ctx, pause) == nil; pause *= 2 {
		state, err := get(ctx, port, "state", kind, key)
		if err != nil || state == "complete" {
			return err
		}
		if state == "errored" {
			break
		}
	}
	return fmt.Errorf("the %s %s does not complete", kind, key)
}

// storedKeys reads all data, and returns the keys of all sets, and the slots with their values.
func (l *load) storedKeys() (map[string]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*callTime)
	defer cancel()

	keys := map[string]string{}
	for _, name := range append([]string{"large"}, l.maps...) {
		request := stock.ListRequest{Limit: 1000}
		for more := true; more; more = request.After != "" {
			page, err := stock.NewMapRef(l.client.Load(), name).List(ctx, request)
			if err != nil {
				return nil, err
			}
			for _, e := range page.Entries {
				value, _ := e.Value.(string)
				keys[e.Key] = value
			}
			request.After = page.Next
		}
	}

	for _, kind := range []string{"request", "alarm", "run"} {
		list, err := get(ctx, (*l.ports.Load())[0], "keys", kind)
		if err != nil {
			return nil, err
		}
		for key := range strings.SplitSeq(list, ",") {
			keys[key] = ""
		}
	}
	return keys, nil
}

func get(ctx context.Context, addr string, path ...string) (string, error) {
	return send(ctx, http.MethodGet, "http://"+addr+"/"+strings.Join(path, "/"), nil)
}

func send(ctx context.Context, method, url string, content io.Reader) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, content)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	text := strings.TrimSpace(string(body))
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s: %.300s", url, response.Status, text)
	}
	return text, err
}
