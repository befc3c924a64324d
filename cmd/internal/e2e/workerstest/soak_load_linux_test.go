//go:build slow

package workerstest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

// soakCallers is how many calls to the many small objects are in flight at most.
const soakCallers = 64

var errAlarmLost = errors.New("its alarm is lost")

// soak is the visitors of testdata/soak.js.
type soak struct {
	*cluster
	breaks  *breakLog
	client  *http.Client
	tenants []*tenant
	running sync.WaitGroup

	mu       sync.Mutex
	answered map[string]int // by operation
	failures []failure
}

type request struct {
	operation string
	body      []byte
	prefix    []byte // of the answer, before the count
}

// tenant is an object with one writer, which repeats one request.
type tenant struct {
	request
	key    string
	count  int // in the last answer
	unsure int // failed writes that may still count
}

type failure struct {
	span
	key, operation string
	err            error
}

func newSoak(c *cluster, breaks *breakLog) *soak {
	s := &soak{cluster: c, breaks: breaks, answered: map[string]int{},
		client: &http.Client{Timeout: patience,
			Transport: &http.Transport{MaxIdleConnsPerHost: 256, IdleConnTimeout: time.Minute}}}
	c.t.Cleanup(s.running.Wait)
	return s
}

// start begins the load. Requests that are in flight when ctx ends still finish.
func (s *soak) start(ctx context.Context, objects int, period time.Duration) {
	for i := range objects {
		o := s.add(fmt.Sprint("small", i), request{operation: "write"})
		if i%10 == 0 {
			o.operation = "arm"
		}
	}
	// Each object is called once in each period if the machine keeps up, and at least once.
	for share := range divide(s.tenants) {
		s.repeat(ctx, period/time.Duration(len(share)), func(turn int) bool {
			s.write(share[turn%len(share)])
			return turn+1 < len(share)
		})
	}
	visit := func(name string, visitors int, every time.Duration, r request) {
		for i := range visitors {
			o := s.add(fmt.Sprint(name, i), r)
			s.repeat(ctx, every, func(int) bool { s.write(o); return false })
		}
	}
	upload := func(size int) request {
		return request{"upload", make([]byte, size), fmt.Appendf(nil, "%d ", size)}
	}
	stream := request{operation: "stream"}
	for i := range byte(40) {
		stream.prefix = append(stream.prefix, bytes.Repeat([]byte{i}, 16<<10)...)
	}
	visit("photo", 40, 30*time.Second, upload(4_500_000))
	visit("video", 1, period, upload(100_000_000))
	visit("feed", 30, 10*time.Second, stream)
	visit("quiet", 100, 20*time.Second, request{operation: "poll"})
	const rooms = 20
	visit("room", rooms, 7*time.Second, request{operation: "notify"})
	for i := range rooms {
		s.repeat(ctx, time.Second, func(int) bool {
			s.call(fmt.Sprint("room", i), request{operation: "listen"})
			return false
		})
	}

	for _, c := range s.breaks.culprits {
		s.startCulprit(ctx, c, period)
	}
}

// startCulprit lets a culprit offend, and do so again when it is known. On a slow machine, that
// takes longer than the load. A known leaker may never break its own isolate: under pressure it is
// evicted first, which frees the leak. So it only has to leak twice the limit.
func (s *soak) startCulprit(ctx context.Context, c culprit, period time.Duration) {
	o, every, repeats := s.add(c.key, request{operation: c.operation}), 10*time.Second, 1
	if c.leaks {
		every, repeats = period/600, 256 // of 1 MiB
	}

	limit := time.Now().Add(patience)
	s.repeat(ctx, every, func(int) bool {
		if len(s.breaks.find(o.key)) > 0 {
			repeats--
		}
		s.write(o)
		if repeats > 0 && time.Now().After(limit) {
			s.t.Errorf("the %s never offended twice, so the run shows nothing", c.key)
			repeats = 0
		}
		return repeats > 0
	})
}

func (s *soak) add(key string, r request) *tenant {
	o := &tenant{request: r, key: key}
	s.tenants = append(s.tenants, o)
	return o
}

// divide gives each caller its share of the objects.
func divide(all []*tenant) iter.Seq[[]*tenant] { return slices.Chunk(all, len(all)/soakCallers+1) }

// repeat calls f at a steady rate until ctx has ended and f needs no further turn.
func (s *soak) repeat(ctx context.Context, every time.Duration, f func(turn int) (more bool)) {
	s.running.Go(func() {
		next, limit := time.Now().Add(rand.N(every)), s.t.Context()
		for turn := 0; waitUntil(limit, next); turn++ {
			next, limit = next.Add(every), ctx
			if f(turn) {
				limit = s.t.Context()
			}
		}
	})
}

// waitUntil reports whether a time has come before the end of ctx.
func waitUntil(ctx context.Context, t time.Time) bool {
	select {
	case <-time.After(time.Until(t)):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func (s *soak) write(o *tenant) {
	n, ok := s.call(o.key, o.request)
	if !ok {
		o.unsure++
		return
	}
	o.count++
	if err := o.checkCount(n); err != nil {
		s.t.Errorf("%s: %v", o.key, err)
	}
	o.count, o.unsure = n, max(0, o.count+o.unsure-n)
}

func (o *tenant) checkCount(n int) error {
	if n < o.count || n > o.count+o.unsure {
		return fmt.Errorf("it counts %d writes, want %d to %d", n, o.count, o.count+o.unsure)
	}
	return nil
}

// call is ask, and records the outcome.
func (s *soak) call(key string, r request) (count int, ok bool) {
	began := time.Now()
	count, err := s.ask(key, r)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.failures = append(s.failures, failure{span{began, time.Now()}, key, r.operation, err})
		return 0, false
	}
	s.answered[r.operation]++
	return count, true
}

// ask sends a request to any node, once, and returns the number that ends the answer.
func (s *soak) ask(key string, r request) (int, error) {
	url := fmt.Sprintf("http://%s/%s/%s", s.All[rand.N(len(s.All))].Web, key, r.operation)
	q, err := http.NewRequestWithContext(s.t.Context(), "POST", url, bytes.NewReader(r.body))
	if err != nil {
		return 0, err
	}
	answer, err := s.client.Do(q)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err
	}
	count, ok := bytes.CutPrefix(body, r.prefix)
	if !ok || answer.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("status %d: %.200q", answer.StatusCode, body)
	}
	return strconv.Atoi(string(count))
}
