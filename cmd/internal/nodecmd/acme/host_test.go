package acme

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/vault"
)

const day = 24 * time.Hour

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

var failedChallenge = protocol.Problem{Status: 403, Type: protocol.ProblemTypeUnauthorized,
	Resource: protocol.Authorization{}}

func issueAt(at time.Time) *record {
	return &record{version: uint64(at.UnixNano()), pair: &tls.Certificate{
		Leaf: &x509.Certificate{Raw: []byte(at.String()), NotBefore: at,
			NotAfter: at.Add(90 * day)}}}
}

func TestRenewalBeginsInTheLastThird(t *testing.T) {
	var h host
	h.adopt(issueAt(epoch), epoch)
	if h.isDue(epoch.Add(59*day)) || !h.isDue(epoch.Add(60*day)) {
		t.Error("the renewal is not due after 60 of 90 days")
	}
	wrong := epoch.Add(80 * day)
	h.adopt(issueAt(epoch.Add(time.Hour)), wrong)
	if h.isDue(wrong.Add(day)) {
		t.Error("a clock that is ahead renews again and again")
	}
}

func TestFailedOrdersBackOff(t *testing.T) {
	for _, c := range []struct {
		err         error
		least, most int // orders in a day
	}{
		{errors.New("connection refused"), 140, 160},
		{protocol.Problem{Status: 503}, 140, 160},
		{failedChallenge, 12, 16},
		{protocol.Problem{Status: 429, Type: protocol.ProblemTypeRateLimited}, 24, 24},
	} {
		h, orders, now := host{record: new(record)}, 0, epoch
		for ; now.Before(epoch.Add(day)); now = now.Add(time.Second) {
			if h.isDue(now) {
				orders++
				r := h.record.addFailure(c.err, noSign)
				r.version = uint64(orders)
				h.adopt(r, now)
			}
		}
		if orders < c.least || orders > c.most {
			t.Errorf("%v: %d orders in a day", c.err, orders)
		}
	}
}

// The bucket is Let's Encrypt's: it holds five failures, and gains one every 12 minutes.
func TestVisitorsLeaveAFailureForTheMoveOfDNS(t *testing.T) {
	const refill = 12 * time.Minute
	refused := failedChallenge
	h, credit := host{record: new(record)}, 5*refill
	for now := epoch; now.Before(epoch.Add(day)); now = now.Add(time.Second) {
		credit = min(credit+time.Second, 5*refill)
		h.noteVisitor(now)
		if h.isDue(now) {
			r := h.record.addFailure(refused, h.sign)
			r.version, credit = uint64(now.Unix()), credit-2*refill
			h.adopt(r, now)
		}

		moved := h
		moved.sign = signProbe
		if credit < refill || !moved.isDue(now) {
			t.Fatalf("after %v, with a credit of %v, a probe is in vain", now.Sub(epoch), credit)
		}
	}
}

func TestAdviceRenewsOnce(t *testing.T) {
	var h host
	h.adopt(issueAt(epoch), epoch)
	now := epoch.Add(day)
	h.advice = advice{end: epoch.Add(61 * day), at: epoch.Add(59 * day)}
	if h.isDue(now) {
		t.Error("the usual window is due")
	}

	revoked := advice{end: now, at: now.Add(-time.Hour)}
	h.advice = revoked
	if !h.isDue(now) {
		t.Error("a revoked certificate stays")
	}
	h.adopt(issueAt(now), now)
	h.advice = revoked
	if h.isDue(now.Add(time.Minute)) || !h.isDue(now.Add(advisedPause)) {
		t.Error("a CA that always advises a renewal gets no pause, or no renewal")
	}
}

// After weeks of failed challenges, Let's Encrypt pauses a name until somebody follows a link.
func TestLinkOfTheCAStaysWhole(t *testing.T) {
	detail := "Please visit: https://ca.test/unpause?jwt=" + strings.Repeat("x", 900)
	r := new(record).addFailure(protocol.Problem{Status: 429, Detail: detail,
		Type: protocol.ProblemTypeRateLimited}, noSign)
	if reason, _ := r.Failure.explain(); !strings.HasSuffix(reason, detail) {
		t.Errorf("got %s", reason)
	}
}

func TestOnlyPublicNamesAreWanted(t *testing.T) {
	worker := func(number uint64, hosts ...string) *plan.Worker {
		return &plan.Worker{Hosts: hosts, Split: plan.Split{Stable: "v"},
			History: []plan.Deployment{{Number: number}}}
	}
	table := plan.Table{Head: plan.Head{Number: 9}, Workers: map[string]*plan.Worker{
		"a": worker(3, "*", "*/api/*", "localhost", "a.localhost", "*.localhost/*", "10.0.0.1",
			"[::1]", "db.internal", "shop", "a.test", "b.test/x", "own.test", "*.own.test/*"),
		"b": worker(5, "https://b.test/*", "*c.test/*", "*.d.test/*", "*.e.test/*"),
	}}
	c := Config{Hosts: []string{"x.e.test"}, ConsoleHost: "ops.test"}
	wanted, uncovered := c.listWanted(table.ListSites(),
		func(name string) bool { return name == "own.test" || name == "*.own.test" })
	want := map[string]bool{"a.test": true, "b.test": true, "c.test": true, "x.e.test": true,
		"ops.test": true}
	if !maps.Equal(wanted, want) || !slices.Equal(uncovered, []string{"*.c.test", "*.d.test"}) {
		t.Errorf("got %v, and %v uncovered", wanted, uncovered)
	}
}

func FuzzRecord(f *testing.F) {
	f.Add([]byte(`{"pem": "AAAA", "failure": {"cause": "down", "count": -3}}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		var h host
		h.adopt(decodeRecord(&vault.Entry{Value: value, Version: 1}), epoch)
		if h.record.pair == nil && !h.isDue(epoch.Add(day)) {
			t.Error("a record without a certificate is never replaced")
		}
	})
}
