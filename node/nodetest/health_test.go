package nodetest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/secure"
)

// patient has a method for each harm that a class can do.
type patient struct{ s *actor.State }

func (*patient) Nap(context.Context) error {
	time.Sleep(time.Second)
	return nil
}

func (p *patient) Wake(ctx context.Context) error { return p.s.Storage().SetAlarm(ctx, time.Now()) }

func (*patient) Alarm(context.Context, actor.AlarmInfo) error { return errors.New("not today") }

// watched is a cluster whose node 0 has the HTTP port, and a certificate for browsers.
type watched struct {
	*Cluster
	t           *testing.T
	url         string
	certificate atomic.Pointer[secure.State]
}

func watch(t *testing.T, more ...actor.Class) *watched {
	class := actor.Define("Patient",
		func(_ context.Context, s *actor.State) (*patient, error) { return &patient{s}, nil },
		actor.MailboxLimit(2))
	w := &watched{Cluster: Start(t, 3, append(more, stock.Counter(), class)...), t: t}
	w.certificate.Store(&secure.State{Kind: secure.KindWeb})
	w.Stop(0)
	cfg := &w.members[0].cfg
	cfg.HTTP = w.Host(0).IP() + ":7422"
	wiring.ConfigOf(cfg).Certificates = func() []secure.State {
		return []secure.State{*w.certificate.Load()}
	}
	w.url = "http://" + cfg.HTTP
	w.Restart(0)
	w.Settle()
	return w
}

// scrape returns the metrics of node 0.
func (w *watched) scrape() string {
	w.t.Helper()
	began := time.Now()
	res, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			return w.outside.Dial(ctx, addr)
		}}}).Get(w.url + "/metrics")
	if err != nil {
		w.t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil || time.Since(began) > 1600*time.Millisecond {
		w.t.Fatalf("a scrape after %v: %v", time.Since(began), err)
	}
	return string(b)
}

// TestMonitorSeesWhatDoctorSees harms nodes 1 and 2 where it can, and watches node 0.
func TestMonitorSeesWhatDoctorSees(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for cause, c := range map[string]struct {
		harm   func(*watched)
		metric string // beside ringfence_problems
		text   string // of the finding
	}{
		"dropped-alarm": {func(w *watched) {
			if err := w.Client().Object("Patient", "x").Call(w.t.Context(), "Wake", nil,
				nil); err != nil {
				w.t.Fatal(err)
			}
			time.Sleep(4 * time.Minute)
		}, "alarms_dropped_recently 1", "the alarm of Patient/x failed at"},
		"node-down":   {harm: func(w *watched) { w.Cut(1) }, metric: "members_silent 1"},
		"no-majority": {harm: func(w *watched) { w.Kill(1); w.Kill(2) }, metric: "tolerates 0"},
		"one-way": {harm: func(w *watched) { w.Network().CutOneWay(w.Host(1), w.Host(2)) },
			metric: "members_silent 0"},
		"disk": {harm: func(w *watched) {
			w.members[1].disk.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 4e6, TotalBytes: 1e8})
		}, text: "nearly full"},
		"certificate": {func(w *watched) {
			w.certificate.Store(&secure.State{Kind: secure.KindWeb, NotAfter: time.Now()})
		}, `certificate_expiring{kind="web"} 1`, "--web-tls expired"},
		"renewal": {func(w *watched) {
			w.certificate.Store(&secure.State{Kind: secure.KindWeb, Failed: "no key"})
		}, `certificate_renewal_failed{kind="web"} 1`, "--web-tls: no key"},
		"mixed-builds": {harm: func(w *watched) { w.Update(1, stock.Counter()) },
			text: "still run the older one"},
		"hot-object": {harm: func(w *watched) {
			for range 30 {
				go func() {
					_ = w.Client().Object("Patient", "x").Call(w.t.Context(), "Nap", nil, nil)
				}()
			}
		}, text: "Patient/x"},
		"import": {harm: func(w *watched) {
			line, _ := ops.ParseLine(1, fmt.Appendf(nil, `{"object":"Patient/x","alarm":{"at":%q}}`,
				time.Now().Add(time.Hour).Format(time.RFC3339)))
			file := func(yield func(ops.Line, error) bool) { yield(line, nil) }
			o := ops.New(w.Client(), []string{w.Node(1).Addr()}, time.Minute)
			_, err := o.Import(w.t.Context(), file, ops.ImportOptions{})
			if err = errors.Join(err, o.Pause(w.t.Context(), file, nil)); err != nil {
				w.t.Fatal(err)
			}
		}, text: "Patient/x"},
		"unchecked": {harm: func(w *watched) { // a new node whose cluster does not answer
			m := w.newMember()
			m.cfg.Join, m.cfg.HTTP = []string{"10.0.0.99:7421"}, m.host.IP()+":7422"
			w.run(m)
			w.url = "http://" + m.cfg.HTTP
		}, metric: "serving 0"},
	} {
		t.Run(cause, func(t *testing.T) {
			if cause != "node-down" {
				slowtest.Only(t)
			}
			synctest.Test(t, func(t *testing.T) {
				w := watch(t)
				series := fmt.Sprintf("\nringfence_problems{cause=%q} ", cause)
				if before := w.scrape(); !strings.Contains(before, series+"0\n") ||
					!strings.Contains(before, "\nringfence_tolerates 1\n") {
					t.Fatalf("before the harm:\n%s", before)
				}
				c.harm(w)
				time.Sleep(15 * time.Second) // until the nodes know
				if after := w.scrape(); !strings.Contains(after, series) ||
					strings.Contains(after, series+"0\n") ||
					!strings.Contains(after, "\nringfence_"+c.metric) {
					t.Errorf("after the harm:\n%s", after)
				}
				if cause == "unchecked" {
					return
				}
				h, err := ops.At(w.Client(), w.Node(0).Addr()).Health(t.Context())
				if err != nil || h.OK || !slices.ContainsFunc(h.Findings, func(x ops.Finding) bool {
					return x.Cause == cause && strings.Contains(x.Problem, c.text)
				}) {
					t.Errorf("%+v, %v; want %q", h, err, c.text)
				}
			})
		})
	}
}
