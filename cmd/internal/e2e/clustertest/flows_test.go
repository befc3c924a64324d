package clustertest

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var flowCount = flag.Int("flows.count", slowtest.Pick(200, 1000),
	"how many flows TestFlowsUnderFaults runs")

// saleVersion is the variable that gives the tests' program the class Sale, in that version.
const saleVersion = "RINGFENCE_TEST_SALE_VERSION"

func saleClasses() []actor.Class {
	version, _ := strconv.Atoi(os.Getenv(saleVersion))
	if version == 0 {
		return nil
	}
	return []actor.Class{flow.Define("Sale", version, sell)}
}

type sale struct {
	Number int
	Mock   string // its URL
}

func (s sale) cents() int64   { return int64(100 + s.Number) }
func (s sale) declined() bool { return s.Number%10 == 3 }
func (s sale) lost() bool     { return s.Number%10 == 7 } // its parcel

// sell has five steps, two of them at objects. It reports which requests gave it its results.
func sell(f *flow.Flow, s sale) error {
	results := map[string]int{}
	ask := func(step, key string) error {
		n, err := flow.Step(f, step, func(ctx context.Context) (int, error) {
			return s.request(ctx, step, f.Key(key))
		})
		if err == nil {
			results[step] = n
		}
		return err
	}
	report := func() error {
		text, _ := json.Marshal(results)
		return f.Call("report", actor.ID{Class: "Map", Key: "results"}, "Put",
			map[string]string{strconv.Itoa(s.Number): string(text)}, nil)
	}
	seller := actor.ID{Class: "Counter", Key: fmt.Sprint("seller", s.Number%7)}
	f.Undo(report)
	f.Undo(func() error { return ask("release", "stock") })
	if err := ask("reserve", "stock"); err != nil {
		return err
	}
	f.Undo(func() error { return ask("refund", "pay") })
	if err := ask("charge", "pay"); err != nil {
		return err
	}
	if err := f.Call("credit", seller, "Increment", s.cents(), nil); err != nil {
		return err
	}
	f.Undo(func() error { return f.Call("revoke", seller, "Increment", -s.cents(), nil) })
	if err := ask([]string{1: "ship", 2: "send"}[f.Version()], "parcel"); err != nil {
		return err
	}
	return report()
}

// request returns the number that the mock has given to the request.
func (s sale) request(ctx context.Context, step, key string) (int, error) {
	query := url.Values{"sale": {strconv.Itoa(s.Number)}, "step": {step}, "key": {key},
		"began": {strconv.FormatInt(time.Now().UnixNano(), 10)}}
	req, err := http.NewRequestWithContext(ctx, "POST", s.Mock+"?"+query.Encode(), nil)
	if err != nil {
		return 0, err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	switch {
	case err != nil:
		return 0, err
	case res.StatusCode == http.StatusConflict:
		return 0, actor.Fail("refused", "%s was refused", step)
	case res.StatusCode != http.StatusOK:
		return 0, fmt.Errorf("status %d", res.StatusCode)
	}
	return strconv.Atoi(string(body))
}

// services stands for stock, payments and parcels. It fails before and after its effects.
type services struct {
	mu       sync.Mutex
	requests []serviceRequest
	failed   int
	cut      int                      // the caller went away
	held     map[string]map[int]int64 // by idempotency key and sale: what is reserved or charged
}

type serviceRequest struct {
	sale  int
	step  string
	began int64 // when its attempt began
}

func (m *services) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	number, _ := strconv.Atoi(r.FormValue("sale"))
	began, _ := strconv.ParseInt(r.FormValue("began"), 10, 64)
	s := sale{Number: number}
	step := r.FormValue("step")
	key := r.FormValue("key")
	luck := rand.IntN(10)
	status, isParcel := http.StatusOK, step == "ship" || step == "send"
	m.mu.Lock()
	m.requests = append(m.requests, serviceRequest{number, step, began})
	n := len(m.requests) - 1
	switch {
	case luck == 0:
	case step == "charge" && s.declined(), isParcel && s.lost():
		status = http.StatusConflict
	case step == "release" || step == "refund":
		m.held[key] = map[int]int64{}
	case m.held[key] == nil:
		m.held[key] = map[int]int64{number: s.cents()}
	}
	m.mu.Unlock()
	time.Sleep(rand.N(800 * time.Millisecond))
	m.mu.Lock()
	defer m.mu.Unlock()
	if r.Context().Err() != nil {
		m.cut++
	} else if luck < 2 {
		status = http.StatusInternalServerError
		m.failed++
	}
	w.WriteHeader(status)
	fmt.Fprint(w, n)
}

func (m *services) count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.requests)
}

// untilNil calls fn until it returns nil.
func untilNil(t *testing.T, fn func() error) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		if err := fn(); err == nil {
			return
		} else if time.Since(began) > 10*time.Minute {
			t.Fatal(err)
		}
	}
}

// TestFlowsUnderFaults runs flows against a mock that fails, while their nodes are killed one by
// one and all at once, and are updated. The books must be exact, and no step may run again after
// its result was stored.
func TestFlowsUnderFaults(t *testing.T) {
	slowtest.Step(t, "flows")
	t.Setenv(saleVersion, "1")
	m := &services{held: map[string]map[int]int64{}}
	server := httptest.NewServer(m)
	defer server.Close()
	nodes := cmdtest.StartNodes(t, 3, "--timing", "slow")
	cl, err := client.Dial(t.Context(),
		[]string{nodes[0].Listen, nodes[1].Listen, nodes[2].Listen}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	restart := func(nodes ...*cmdtest.Node) {
		for _, n := range nodes {
			n.Start(t)
		}
		for _, n := range nodes {
			n.WaitServing(t)
		}
	}
	var faults []func()
	for _, victims := range [][]*cmdtest.Node{nodes[:1], nodes[1:2], nodes[2:], nodes, nodes[:1]} {
		faults = append(faults, func() {
			for _, n := range victims {
				n.Kill(t)
			}
			restart(victims...)
		})
	}
	for _, n := range nodes {
		faults = append(faults, func() {
			t.Setenv(saleVersion, "2")
			began := time.Now()
			n.Terminate(t)
			t.Logf("node %d stopped in %v", n.Number, time.Since(began).Round(time.Millisecond))
			restart(n)
		})
	}
	began, started := time.Now(), 0
	for i, fault := range faults { // each meets new runs in the middle of their steps
		from, before := started, m.count()
		for ; started < *flowCount*(i+1)/len(faults); started++ {
			run := cl.Object("Sale", strconv.Itoa(started))
			untilNil(t, func() error {
				return run.Call(t.Context(), "Start", sale{started, server.URL}, nil)
			})
		}
		untilNil(t, func() error {
			if m.count() < before+(started-from)*3/2 {
				return fmt.Errorf("the runs do not go on before fault %d", i+1)
			}
			return nil
		})
		fault()
	}
	ended := map[string]int{}
	for i := range *flowCount {
		s := awaitRun(t, cl.Object("Sale", strconv.Itoa(i)))
		ended[fmt.Sprintf("%s in version %d", s.State, s.Version)]++
		if one := (sale{Number: i}); (s.State == "failed") != (one.declined() || one.lost()) {
			t.Errorf("sale %d: %+v", i, s)
		}
	}
	took := time.Since(began)
	m.check(t, cl)
	quarantines := 0
	for _, n := range nodes {
		quarantines += strings.Count(n.Err.String(), "may end the process")
		if strings.Contains(n.Err.String(), "panic") {
			t.Errorf("node %d: stderr:\n%s", n.Number, n.Err)
		}
	}
	t.Logf("after %v: %v; %d requests, of which %d failed and %d were cut off; %d quarantines",
		took.Round(time.Second), ended, len(m.requests), m.failed, m.cut, quarantines)
}

func awaitRun(t *testing.T, run actor.Ref) (s flow.Status) {
	untilNil(t, func() (err error) {
		s, err = actor.Call[flow.Status](t.Context(), run, "Status", nil)
		if s.State == "stuck" {
			t.Fatalf("%v: %+v", run.ID(), s)
		}
		if s.State != "done" && s.State != "failed" {
			return cmp.Or(err, fmt.Errorf("%v does not end: %+v", run.ID(), s))
		}
		return nil
	})
	return s
}

// check compares the books of the mock and of the sellers with the sales.
func (m *services) check(t *testing.T, cl *client.Client) {
	m.mu.Lock()
	defer m.mu.Unlock()
	held, results := map[int]int64{}, make([]map[string]int, *flowCount)
	for _, bySale := range m.held {
		for number, cents := range bySale {
			held[number] += cents
		}
	}
	var earned [7]int64
	for i := range results {
		s, want := sale{Number: i}, int64(0)
		if !s.declined() && !s.lost() {
			want = s.cents()
		}
		earned[i%7] += want
		if held[i] != 3*want {
			t.Errorf("sale %d: stock, payment and parcel add up to %d; want %d", i, held[i], 3*want)
		}
		var got map[string]string
		untilNil(t, func() error {
			return cl.Object("Map", "results").Call(t.Context(), "Get",
				[]string{strconv.Itoa(i)}, &got)
		})
		if err := json.Unmarshal([]byte(got[strconv.Itoa(i)]), &results[i]); err != nil ||
			len(results[i]) < 3 {
			t.Fatalf("sale %d has reported %v: %v", i, got, err)
		}
	}
	for i, want := range earned {
		var got int64
		untilNil(t, func() error {
			return cl.Object("Counter", fmt.Sprint("seller", i)).Call(t.Context(), "Get", nil, &got)
		})
		if got != want {
			t.Errorf("seller %d has %d; want %d", i, got, want)
		}
	}
	// A result is stored before any later step begins. So the request that gave it is the last of
	// its step, and no request of an earlier step begins after one of a later step.
	order := map[string]int{"reserve": 1, "charge": 2, "ship": 3, "send": 3, "refund": 4,
		"release": 5}
	bySale := map[int][]serviceRequest{}
	for _, r := range m.requests {
		if n, ok := results[r.sale][r.step]; ok && r.began > m.requests[n].began {
			t.Errorf("sale %d: %s ran again after the request that gave its result", r.sale, r.step)
		}
		for _, o := range bySale[r.sale] {
			if r.step != o.step &&
				cmp.Compare(order[r.step], order[o.step]) != cmp.Compare(r.began, o.began) {
				t.Errorf("sale %d: %+v and %+v are out of order", r.sale, r, o)
			}
		}
		bySale[r.sale] = append(bySale[r.sale], r)
	}
}
