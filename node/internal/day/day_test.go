package day

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/transport"
)

// Package node/nodetest has the test with a cluster.

func oneRequest(worker string) map[string]Events {
	return map[string]Events{worker: {Requests: traffic.Counts{Events: 1}}}
}

// describe returns "WORKER@STEP:REQUESTS+OTHERS" for each row.
func describe(rows []Row) string {
	var all []string
	for _, r := range rows {
		all = append(all, fmt.Sprintf("%s@%d:%d+%d", r.Worker, r.Step, r.Events.Requests.Events,
			r.Events.Others.Events))
	}
	return strings.Join(all, " ")
}

func TestAWrongClockErasesNothing(t *testing.T) {
	const now, year = 6_000_000, 365 * Slots
	var h history
	for n := now - 3*Slots; n < now; n++ {
		h.add(n, oneRequest("a"))
	}
	for _, wrong := range []int64{now + year, now + year + 1, 0, now - year, now + Slots} {
		h.add(wrong, oneRequest("a"))
	}
	if got := describe(h.list(Query{From: now - Slots, Step: Slots})); got != "a@0:288+0" {
		t.Errorf("the day has %s", got)
	}
	for n := int64(now); n < now+maxSlots; n++ {
		h.add(n, oneRequest("a"))
	}
	if got := h.list(Query{From: now + year, Step: 1}); len(got) != 0 || int64(len(h)) != maxSlots {
		t.Errorf("%d slots are kept, and the future has %s", len(h), describe(got))
	}
}

func TestASlotHasBoundedWorkers(t *testing.T) {
	var h history
	for i := range 2 * maxWorkers {
		h.add(1, oneRequest(fmt.Sprint(i)))
	}
	h.add(1, oneRequest("0"))
	got := describe(h.list(Query{Worker: "0", Step: 1}))
	if got != "0@1:2+0" || len(h[0].Workers) != maxWorkers {
		t.Errorf("the slot has %d Workers, and %s", len(h[0].Workers), got)
	}
}

// disk implements Records.
type disk struct {
	mu      sync.Mutex
	records map[string][]byte
	writes  int
	broken  bool
}

func (d *disk) Record(name string) ([]byte, bool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	b, ok := d.records[name]
	return b, ok, nil
}

func (d *disk) PutRecords(records map[string][]byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.broken {
		return errors.New("the disk is broken")
	}
	d.writes += len(records)
	maps.Copy(d.records, records)
	return nil
}

// crash returns what a crash would leave now.
func (d *disk) crash() *disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	return &disk{records: maps.Clone(d.records)}
}

func (d *disk) setBroken(is bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken = is
}

func newDisk() *disk { return &disk{records: map[string][]byte{}} }

// run runs f until stop is called, or the test ends.
func run(t *testing.T, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { f(ctx) })
	synctest.Wait()
	t.Cleanup(wg.Wait)
	return func() {
		cancel()
		wg.Wait()
	}
}

func startKeeper(t *testing.T, d *disk, m *traffic.Meter) (_ *Keeper, stop func()) {
	k := NewKeeper()
	return k, run(t, func(ctx context.Context) { k.Run(ctx, d, m, slog.New(slog.DiscardHandler)) })
}

func wantRows(t *testing.T, k *Keeper, from time.Time, want string) {
	t.Helper()
	synctest.Wait()
	sum, err := k.list(&readRequest{Query: Query{From: SlotAt(from), Step: 1}})
	if err != nil {
		t.Fatal(err)
	}
	if got := describe(sum.Rows); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func count(m *traffic.Meter, version string, kinds ...string) {
	for _, kind := range kinds {
		m.Count(&program.Program{Worker: "a", Version: version}, kind, time.Millisecond, false)
	}
}

func TestAStopLosesNothingAndACrashOneMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, m, began := newDisk(), new(traffic.Meter), time.Now()
		_, stop := startKeeper(t, d, m)
		count(m, "1", traffic.Request, traffic.Call, traffic.Alarm)
		count(m, "2", traffic.Request)
		time.Sleep(saveTime + 2*takeTime)
		crashed, _ := startKeeper(t, d.crash(), nil)
		wantRows(t, crashed, began, "a@0:2+2")

		time.Sleep(time.Hour)
		count(m, "2", traffic.Request)
		stop()
		if d.writes != 4 {
			t.Errorf("two changes, each of a slot and of an hour, took %d writes", d.writes)
		}
		k, _ := startKeeper(t, d, m)
		count(m, "2", traffic.Queue)
		time.Sleep(takeTime)
		wantRows(t, k, began, "a@0:2+2 a@12:1+1")
	})
}

func TestFaultsOfTheDiskCostLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, m, began := newDisk(), new(traffic.Meter), time.Now()
		_, stop := startKeeper(t, d, m)
		for i := range 3 {
			d.setBroken(i == 1)
			count(m, "1", traffic.Request)
			time.Sleep(SlotTime)
		}
		stop()
		d.records[recordPrefix+"0"] = []byte("damaged")
		k, _ := startKeeper(t, d, nil)
		wantRows(t, k, began, "a@1:1+0 a@2:1+0")
	})
}

// link carries the requests of a gateway to a Keeper.
type link struct {
	mu       sync.Mutex
	to       *Keeper
	node     string
	before   error // the request is not counted
	after    error // the response is lost, if the request has events
	requests int
}

func (l *link) Request(ctx context.Context, _, _ string, body []byte) ([]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests++
	if err := errors.Join(ctx.Err(), l.before); err != nil {
		return nil, err
	}
	if b, err := decode[batch](body); err != nil || len(b.Workers)+len(b.Visits) == 0 {
		return nil, err
	}
	return nil, errors.Join(l.to.Count(body), l.after)
}

func (l *link) pick() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.node
}

func (l *link) set(node string, before, after error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.node, l.before, l.after = node, before, after
}

func TestAGatewaysEventsCountOnceAndAtTheirTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, began := new(traffic.Meter), time.Now()
		k, _ := startKeeper(t, newDisk(), nil)
		l := &link{to: k, node: "n"}
		stop := run(t, func(ctx context.Context) { Forward(ctx, m, l, l.pick) })
		time.Sleep(SlotTime / 2)
		synctest.Wait()
		if l.requests != 0 {
			t.Errorf("an idle gateway has sent %d requests", l.requests)
		}
		serve := func() {
			count(m, "1", traffic.Request)
			time.Sleep(SlotTime)
			synctest.Wait()
		}
		l.set("", nil, nil) // no node answers
		serve()
		l.set("old", transport.Refuse(transport.CodeOther, "the request is not known here"), nil)
		serve()
		l.set("dead", errors.New("the connection is refused"), nil) // before a poll has noticed
		serve()
		wantRows(t, k, began, "")
		l.set("slow", nil, context.DeadlineExceeded)
		serve()
		l.set("", nil, nil) // as when the stop has cut off a poll
		count(m, "1", traffic.Request)
		stop()
		wantRows(t, k, began, "a@0:1+0 a@1:1+0 a@2:1+0 a@3:1+0 a@4:1+0")
	})
}

func TestAKeeperThatCannotSaveRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		body, _ := actor.Marshal(&batch{Workers: oneRequest("a")})
		stopped, stop := startKeeper(t, newDisk(), nil)
		stop()
		for _, k := range []*Keeper{NewKeeper(), stopped} {
			if err := k.Count(body); transport.CodeOf(err) != transport.CodeBusy {
				t.Errorf("got %v", err)
			}
		}
	})
}

// FuzzCount checks that no batch stores what the console or the next start cannot read.
func FuzzCount(f *testing.F) {
	for _, b := range []batch{{Workers: oneRequest("a")}, {Age: -1, Workers: oneRequest("a")},
		{Workers: oneRequest(strings.Repeat("a", maxName+1))},
		{Workers: map[string]Events{"a": {Others: traffic.Counts{Seconds: math.NaN()}}}}} {
		body, _ := actor.Marshal(&b)
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		k, d, log := NewKeeper(), newDisk(), slog.New(slog.DiscardHandler)
		k.open = true
		if k.Count(body) != nil {
			return
		}
		k.save(d, log)
		k.day.load(d, log)
		for _, s := range k.day.slots {
			b := batch{Age: SlotAt(time.Now()) - s.Number, Workers: s.Workers}
			b.Age = min(b.Age, Slots-1)
			if !b.isValid() || len(s.Workers) == 0 {
				t.Errorf("it has stored %+v", s)
			}
		}
	})
}

func TestLongPassesOfWorkflowsStayOutOfTheDay(t *testing.T) {
	got := byWorker([]traffic.Row{
		{Worker: "shop", Kind: traffic.Call, Counts: traffic.Counts{Events: 1, Seconds: 1}},
		{Worker: "shop", Kind: traffic.Workflow, Counts: traffic.Counts{Events: 1, Seconds: 3600}}})
	if c := got["shop"].Others; c.Events != 1 || c.Seconds != 1 {
		t.Errorf("got %+v, want only the call", c)
	}
}
