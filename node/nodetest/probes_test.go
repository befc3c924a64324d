package nodetest

import (
	"context"
	"log/slog"
	"net"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

const (
	servingProbe = "/readyz?serving"
	ownerless    = "503 cannot reach the owner of any shard"
)

// holdProbe fails the test unless some nodes keep giving an answer for a time.
func (p platform) holdProbe(d time.Duration, path, prefix string, nodes ...int) {
	p.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		for _, i := range nodes {
			if got := p.probe(i, path); !strings.HasPrefix(got, prefix) {
				p.t.Fatalf("%s of node %d: got %q, want %q", path, i, got, prefix)
			}
		}
	}
}

func (p platform) wantProbeWithin(limit time.Duration, i int, path, prefix string) {
	p.t.Helper()
	if !p.answersWithin(limit, i, path, prefix) {
		p.t.Fatalf("%s of node %d after %v: got %q, want %q", path, i, limit, p.probe(i, path),
			prefix)
	}
}

// isolate cuts node i off from the other nodes, but not from the load balancer.
func (p platform) isolate(i int) (heal func()) {
	for _, m := range p.members {
		if m != p.members[i] {
			p.net.Cut(p.members[i].host, m.host)
		}
	}
	return func() {
		for _, m := range p.members {
			p.net.Heal(p.members[i].host, m.host)
		}
	}
}

func (p platform) wantNoVisitorsWhileCutOff(i int, others ...int) {
	p.t.Helper()
	heal := p.isolate(i)
	p.holdProbe(19*time.Second, servingProbe, "200", append(others, i)...)
	p.wantProbeWithin(5*time.Second, i, servingProbe, ownerless)
	p.holdProbe(10*time.Second, servingProbe, ownerless, i)
	p.holdProbe(time.Second, servingProbe, "200", others...)

	heal()
	p.wantProbeWithin(3*time.Second, i, servingProbe, "200")
}

func TestNodeThatReachesNoOwnerTakesNoVisitors(t *testing.T) {
	runPlatform(t, 3, time.Hour, func(_ *testing.T, p platform) {
		p.wantNoVisitorsWhileCutOff(2, 0, 1)

		p.isolate(1)
		p.holdProbe(time.Minute, "/readyz", "200", 0, 1, 2)
		p.awaitProbe(1, servingProbe, ownerless)
	})
}

func TestFailoverCostsNoNodeItsVisitors(t *testing.T) {
	runPlatform(t, 3, time.Hour, func(_ *testing.T, p platform) {
		p.Kill(0)
		p.holdProbe(time.Minute, servingProbe, "200", 1, 2)
	})
}

func TestNewNodeTakesVisitorsWhileItReachesAnOwner(t *testing.T) {
	runPlatform(t, 3, time.Hour, func(_ *testing.T, p platform) {
		p.Kill(0)
		added := p.Add()
		p.awaitProbe(added, servingProbe, "200")
		p.holdProbe(time.Minute, servingProbe, "200", added)

		p.Restart(0)
		p.Settle()
		p.wantNoVisitorsWhileCutOff(added, 0, 1, 2)
	})
}

func TestGatewayThatReachesNoOwnerTakesNoVisitors(t *testing.T) {
	runPlatform(t, 3, time.Hour, func(t *testing.T, p platform) {
		host := p.newHost("10.0.9.1")
		ln, err := host.Listen(host.IP() + ":7422")
		if err != nil {
			t.Fatal(err)
		}
		g := &admin.Gateway{Client: func() *client.Client { return p.client },
			Logger: slog.New(slog.DiscardHandler)}
		ctx, cancel := context.WithCancel(context.Background())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		wg.Go(func() { _ = g.Serve(ctx, ln) }) // the probes would miss it

		// Its probes are asked like those of a member.
		gateway := platform{&Cluster{t: t, outside: p.outside, members: []*member{{}}}}
		gateway.members[0].cfg.HTTP = ln.Addr().String()
		p.isolate(0)
		gateway.holdProbe(time.Minute, servingProbe, "200", 0)

		heal := p.isolate(1) // each node still answers the gateway
		gateway.holdProbe(19*time.Second, servingProbe, "200", 0)
		gateway.wantProbeWithin(5*time.Second, 0, servingProbe, ownerless)
		gateway.holdProbe(time.Second, "/readyz", "200", 0)

		heal()
		gateway.wantProbeWithin(10*time.Second, 0, servingProbe, "200")
	})
}

// firewall drops the connections that arrive while it is shut.
type firewall struct {
	net.Listener
	isShut *atomic.Bool
}

func (f firewall) Accept() (net.Conn, error) {
	for {
		c, err := f.Listener.Accept()
		if err != nil || !f.isShut.Load() {
			return c, err
		}
		c.Close()
	}
}

// addFirewall puts one before the --listen port of m, from its next start on.
func (p platform) addFirewall(m *member) (isShut *atomic.Bool) {
	isShut = new(atomic.Bool)
	prepare := p.prepare
	p.prepare = func(starting *member) []actor.Class {
		starting.wired().Machine.Listen = func(addr string) (net.Listener, error) {
			ln, err := starting.host.Listen(addr)
			if err == nil && addr == m.listen() {
				ln = firewall{ln, isShut}
			}
			return ln, err
		}
		return prepare(starting)
	}
	return isShut
}

func TestAdviceOnAMemberThatReportsButDoesNotAnswerHeals(t *testing.T) {
	const wrong = "10.0.0.99:7420"
	for name, c := range map[string]struct {
		advertised, advice string // without an address, a firewall is in the way
		follow             func(p platform, i int, subject string, isShut *atomic.Bool)
	}{
		"the right address": {wrong, `restart the node with the right (--advertise-listen)`,
			func(p platform, i int, _ string, _ *atomic.Bool) {
				p.Stop(i)
				p.members[i].cfg.AdvertiseListen = ""
				p.Restart(i)
				p.awaitProbe(i, "/readyz", "200")
			}},
		"giving it up": {wrong, `stop it, and then run remove (\w+)`,
			func(p platform, i int, id string, _ *atomic.Bool) {
				p.Stop(i)
				p.waitFor(10*time.Second, "remove refuses", func() string {
					err := ops.At(p.client, p.Node(0).Addr()).Remove(p.t.Context(), id)
					if err != nil {
						return err.Error()
					}
					return ""
				})
			}},
		"the firewall": {"", `open (\S+) and the node's --gossip port in the firewall`,
			func(p platform, i int, _ string, isShut *atomic.Bool) {
				isShut.Store(false)
				p.awaitProbe(i, "/readyz", "200")
			}},
	} {
		t.Run(name, func(t *testing.T) {
			runPlatform(t, 3, 10*time.Second, func(t *testing.T, p platform) {
				m := p.newMember()
				m.cfg.AdvertiseListen = c.advertised
				isShut := p.addFirewall(m)
				isShut.Store(c.advertised == "")
				p.startEmpty(m)
				addr, id := m.n.Addr(), m.n.ID().String()
				p.awaitDiagnosis(0, "node-down: node "+id+" at "+regexp.QuoteMeta(addr)+
					" does not answer, although it runs")
				sound := p.launch()
				p.awaitProbe(sound, "/readyz", "503 this new node serves, but no other may go "+
					"yet: waiting for node "+id+", which runs, but does not answer at "+addr)

				err := ops.At(p.client, p.Node(0).Addr()).Remove(t.Context(), id)
				if err == nil {
					t.Fatal("a node that runs was removed")
				}
				for _, text := range []string{p.diagnose(1), p.probe(sound, "/readyz"), err.Error(),
					m.log.String()} {
					for _, want := range []string{addr, "firewall", "--advertise-listen"} {
						if !strings.Contains(text, want) {
							t.Errorf("%q is missing in: %s", want, text)
						}
					}
				}

				c.follow(p, 3, p.awaitDiagnosis(0, c.advice), isShut)
				p.awaitProbe(sound, "/readyz", "200")
				p.awaitDiagnosis(0, "ok: true")
			})
		})
	}
}

func TestMemberThatReturnsBehindAFirewallIsNotTakenForDead(t *testing.T) {
	runPlatform(t, 3, time.Hour, func(t *testing.T, p platform) {
		isShut := p.addFirewall(p.members[2])
		isShut.Store(true)
		p.Stop(2)
		p.run(p.members[2])          // Restart would wait until it serves
		time.Sleep(10 * time.Second) // the first report must be right, so nobody asks before
		if text := p.diagnose(0); !strings.Contains(text, "although it runs") {
			t.Error(text)
		}

		isShut.Store(false)
		p.awaitDiagnosis(0, "ok: true")
	})
}

func TestDeadMemberIsNeverTakenForAnUnreachableOne(t *testing.T) {
	runPlatform(t, 3, time.Hour, func(t *testing.T, p platform) {
		for i := range 3 { // one of them runs the sequencer
			p.Kill(i)
			for end := time.Now().Add(15 * time.Second); time.Now().Before(end); {
				if text := p.diagnose((i + 1) % 3); strings.Contains(text, "although it runs") {
					t.Fatal(text)
				}
				time.Sleep(time.Second) // a node repeats its answer for so long
			}
			p.Restart(i)
			p.awaitProbe(i, "/readyz", "200")
		}
	})
}
