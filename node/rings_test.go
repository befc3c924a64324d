package node

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestWrongRingOfOneMember: one member has a ring that no sequencer has made, and tells it to all
// who ask. Nobody ends, nothing is removed, and a ring that the sequencer makes replaces it if its
// epoch can be true.
func TestWrongRingOfOneMember(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for name, lie := range map[string]func(*ring.Ring, ring.NodeID) *ring.Ring{
		"the next epoch": func(r *ring.Ring, _ ring.NodeID) *ring.Ring {
			return wrongRing(t, r, r.Members(), 1)
		},
		"the same epoch": func(r *ring.Ring, _ ring.NodeID) *ring.Ring {
			return wrongRing(t, r, r.Members(), 0)
		},
		"without the other": func(r *ring.Ring, other ring.NodeID) *ring.Ring {
			return wrongRing(t, r, slices.DeleteFunc(slices.Clone(r.Members()),
				func(m ring.Member) bool { return m.ID == other }), 5)
		},
		"the last epoch": func(r *ring.Ring, _ ring.NodeID) *ring.Ring {
			return r.After(^ring.Epoch(0) - 1)
		},
		"another cluster": func(r *ring.Ring, _ ring.NodeID) *ring.Ring {
			wrong, err := ring.First(ring.ClusterID{1}, r.Members(), r.Shards(), r.Replicas())
			if err != nil {
				t.Fatal(err)
			}
			return wrong.After(r.Epoch() + 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := trio(t, func(_ int, c *Config) { c.DrainTimeout = time.Millisecond })
			waitServing(t, nodes...)
			cl := dialTo(t, nodes...)
			increment(t, cl, "a")
			settledRing(t, nodes...)
			liar := nodes[0]
			for _, n := range nodes {
				if h, _ := n.known.driver.Load().Hint(ring.SystemGroup); !h.Self {
					liar = n
				}
			}
			others := slices.DeleteFunc(slices.Clone(nodes), func(n *running) bool {
				return n == liar
			})
			right := others[0].known.Ring()
			wrong := lie(right, others[0].ID())
			liar.known.ring.Store(wrong)
			for _, n := range others {
				if _, err := n.inbound.control.Load().Fetch(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if right.WhyImplausible(wrong) == "" {
				until(t, "a ring that replaces the wrong one", func() bool {
					return liar.known.Ring() != wrong
				})
				settledRing(t, nodes...)
			}
			for _, n := range others {
				r := n.known.Ring()
				if all, _ := n.elsewhere(t); all > 0 || r.Cluster() != right.Cluster() ||
					r.Replicas() != 3 {
					t.Errorf("node %s believes the wrong ring: %d replicas are elsewhere", n.ID(),
						all)
				}
			}
			increment(t, cl, "a")
			if name == "another cluster" {
				checkAccused(t, others, liar.ID().String())
			}
		})
	}
}

// checkAccused checks that status, metrics and verify show a member that one of nodes has refused.
func checkAccused(t *testing.T, nodes []*running, sender string) {
	t.Helper()
	n := nodes[0]
	refused := status(t, n).Refused
	if !slices.ContainsFunc(refused, func(m ops.RefusedMessages) bool {
		return m.From == sender && m.Refused > 0
	}) {
		t.Errorf("the status does not name node %s: %+v", sender, refused)
	}
	v, err := admin.VerifyCluster(t.Context(), dialTo(t, n), n.Addr(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(v.Wrong, func(w ops.WrongSender) bool { return w.Node == sender }) {
		t.Errorf("verify does not name node %s: %+v", sender, v.Wrong)
	}
	page := httptest.NewRecorder()
	for _, n := range nodes {
		n.admin.Handler(nil).ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	}
	counted := regexp.MustCompile(`(?m)^ringfence_member_messages_refused_total\S* [1-9]`)
	if !counted.Match(page.Body.Bytes()) {
		t.Error("the metrics count no refused message")
	}
}
