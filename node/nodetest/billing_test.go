package nodetest_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

// paymentMock fails the test unless invoices and idempotency keys match one to one.
type paymentMock struct {
	t        *testing.T
	mu       sync.Mutex
	keys     map[string]string // by invoice
	invoices map[string]string // by key
	recent   map[string]bool   // the invoices that were answered since resetRecent
	hangsAt  atomic.Int64      // with so many of those, it charges without answering; 0: never
	requests int
}

func newPaymentMock(t *testing.T) *paymentMock {
	return &paymentMock{t: t, keys: map[string]string{}, invoices: map[string]string{},
		recent: map[string]bool{}}
}

func (p *paymentMock) charge(invoice, key string) (answers bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if old, ok := p.keys[invoice]; ok && old != key && !p.t.Failed() {
		p.t.Errorf("%s is charged under two keys", invoice)
	}
	if old, ok := p.invoices[key]; ok && old != invoice && !p.t.Failed() {
		p.t.Errorf("%s has the key of %s", invoice, old)
	}
	p.keys[invoice], p.invoices[key] = key, invoice
	p.requests++
	if n := int(p.hangsAt.Load()); n != 0 && len(p.recent) >= n {
		return false
	}
	p.recent[invoice] = true
	return true
}

func (p *paymentMock) resetRecent() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.recent)
}

func (p *paymentMock) awaitRecent(want int) {
	p.t.Helper()
	for end := time.Now().Add(5 * time.Minute); ; time.Sleep(time.Millisecond) {
		p.mu.Lock()
		got := len(p.recent)
		p.mu.Unlock()
		if got >= want {
			return
		}
		if time.Now().After(end) {
			p.t.Fatalf("%v: %d invoices are charged, want %d", time.Now().UTC(), got, want)
		}
	}
}

func (p *paymentMock) defineInvoice() actor.Class {
	return flow.Define("Invoice", 1, func(f *flow.Flow, invoice string) error {
		return f.Do("charge", func(ctx context.Context) error {
			if !p.charge(invoice, f.Key("pay")) {
				<-ctx.Done()
			}
			return ctx.Err()
		})
	})
}

var usualCustomers = flag.Int("nodetest.customers", 300,
	"the least number of customers in each month of TestYearOfBilling")

// countCustomers is more than one sender may have messages in the month of the restore. So many in
// every month take minutes.
func countCustomers(month time.Month) int {
	if month == time.March {
		return max(*usualCustomers, post.MaxWaiting+1)
	}
	return *usualCustomers
}

type billingOffice struct{ s *actor.State }

func nameInvoice(customer int, month time.Month) string { return fmt.Sprint(customer, "-", month) }

func (b *billingOffice) Bill(ctx context.Context, _ int) error {
	month := actor.Due(ctx).Month()
	for i := range countCustomers(month) {
		name := nameInvoice(i, month)
		if err := b.s.Send(ctx, actor.ID{Class: "Invoice", Key: name}, "Start", name); err != nil {
			return err
		}
	}
	return nil
}

func defineBilling(cron string, cents int) actor.Class {
	return actor.Define("Billing",
		func(ctx context.Context, s *actor.State) (*billingOffice, error) {
			return &billingOffice{s},
				s.Schedule(ctx, "monthly", actor.Cron(cron, ""), "Bill", cents)
		}, actor.Autostart("main"))
}

func restoreMoment(t *testing.T, from, into bucket.Bucket, moment string,
	classes ...actor.Class) *nodetest.Cluster {
	t.Helper()
	at, err := backup.ParseWhen(moment, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cfg := restore.Config{Bucket: from, At: at, Settings: restore.Settings{Shards: 5}}
	return nodetest.StartRestored(t, cfg, into, classes...)
}

// TestYearOfBilling bills through kills, a release, a restore and a rollback. The node is off
// between the billing days, so each release finds the cron of the one before overdue.
func TestYearOfBilling(t *testing.T) {
	slowtest.Step(t, "large")
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		pay, b := newPaymentMock(t), bucket.NewMemory()
		older := []actor.Class{pay.defineInvoice(), defineBilling("0 3 2 * *", 900)}
		newer := []actor.Class{pay.defineInvoice(), defineBilling("0 1 2 * *", 1000)}
		c := nodetest.StartWithBucket(t, 1, b, older...)
		time.Sleep(5 * time.Second)
		for month := time.January; month <= time.December; month++ {
			customers := countCustomers(month)
			var moment string
			switch month {
			case time.March:
				moment = mustMoment(t, c)
				c.Build(newer...)
			case time.August:
				c.Build(older...)
			}
			c.PowerOff()
			pay.resetRecent()
			killAt := int(month%2) * customers * int(month) / 14 // in every second month
			pay.hangsAt.Store(int64(killAt))
			c.PowerOnAt(time.Date(2000, month, 2, 3, 0, 0, 0, time.UTC))
			if killAt != 0 {
				pay.awaitRecent(killAt)
				c.Kill(0)
				pay.hangsAt.Store(0)
				c.Restart(0)
			}
			pay.awaitRecent(customers)
			if moment != "" { // the release and the whole month's billing happen again
				c.PowerOff()
				time.Sleep(72 * time.Hour)
				pay.resetRecent()
				c = restoreMoment(t, b, nil, moment, newer...)
				pay.awaitRecent(customers)
			}
			time.Sleep(time.Second) // the last runs end
		}
		c.PowerOff()
		for month := time.January; month <= time.December; month++ {
			for i := range countCustomers(month) {
				if name := nameInvoice(i, month); pay.keys[name] == "" {
					t.Fatalf("%s was never charged", name)
				}
			}
		}
		if pay.requests <= len(pay.keys)+countCustomers(time.March) {
			t.Error("no kill has interrupted a charge")
		}
		t.Logf("%d requests with %d keys", pay.requests, len(pay.invoices))
	})
}

// salesDesk starts invoices once it is open. Until then its work waits.
type salesDesk struct {
	s    *actor.State
	open *atomic.Bool
}

func (d *salesDesk) Order(ctx context.Context) (bool, error) {
	return true, errors.Join(d.s.Send(ctx, d.s.ID(), "Bill", "message"),
		d.s.Schedule(ctx, "bill", actor.At(time.Now().Add(time.Second)), "Bill", "schedule"))
}

func (d *salesDesk) Bill(ctx context.Context, name string) error {
	if !d.open.Load() {
		return errors.New("the desk is closed")
	}
	return d.s.Object("Invoice", name).Call(ctx, "Start", name, nil)
}

func TestWaitingWorkKeepsItsCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		pay, b, open := newPaymentMock(t), bucket.NewMemory(), new(atomic.Bool)
		classes := []actor.Class{pay.defineInvoice(), actor.Define("Desk",
			func(_ context.Context, s *actor.State) (*salesDesk, error) {
				return &salesDesk{s, open}, nil
			})}
		finish := func(c *nodetest.Cluster) {
			pay.awaitRecent(2)
			c.PowerOff()
			pay.resetRecent()
		}
		c := nodetest.StartWithBucket(t, 1, b, classes...)
		mustCall[bool](t, c.Client().Object("Desk", "d"), "Order", nil)
		moment, text := mustMoment(t, c), exportText(t, c)
		open.Store(true)
		finish(c)
		finish(restoreMoment(t, b, nil, moment, classes...))
		c = nodetest.Start(t, 1, classes...)
		importText(t, c, text, ops.Refuse, false)
		finish(c)
	})
}
