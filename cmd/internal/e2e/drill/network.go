//go:build linux

package drill

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// linkTime is how long links stay broken, unless the advice makes the operator repair them.
const linkTime = 70 * time.Second

// subnets counts the networks, because seeds run side by side in the test's namespace.
var subnets atomic.Uint32

// network is a bridge between the hosts of one seed. The drill is on it too, as the users, the
// load balancer, the operator and the Worker's upstream. It always reaches every host.
type network struct {
	lan      *rig.Network
	subnet   uint8
	hosts    int
	upstream string // an IP address

	cut      []*host // those that lack a link
	brokenAt time.Time
}

// host is a network namespace with an address. Machines may have it one after another, and then
// inherit its faults.
type host struct {
	rig.Host
	local.Addrs

	unreached     []*host
	lacksUpstream bool
}

func (n *network) address(number int) string {
	return fmt.Sprintf("10.%d.%d.%d", n.subnet, number/256, number%256)
}

func (w *world) createNetwork() {
	w.subnet = uint8(subnets.Add(1))
	w.upstream = w.address(2)
	w.hosts = 2

	w.lan = rig.NewNetwork(w.t, w.address(1)+"/16")
	w.lan.Self.Shell(w.t, "ip addr add "+w.upstream+"/16 dev "+w.lan.Self.Device)

	l, err := net.Listen("tcp", w.upstream+":80")
	w.must(err)
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	go server.Serve(l)
	w.t.Cleanup(func() { server.Close() })
}

func (w *world) newHost() *host {
	w.hosts++
	ip := w.address(w.hosts)
	return &host{Host: w.lan.AddHost(ip), Addrs: local.Addrs{Listen: ip + ":7420",
		Gossip: ip + ":7421", HTTP: ip + ":7422", Web: ip + ":7423"}}
}

// breakLink breaks one direction of a link.
func (w *world) breakLink(from, to *host) {
	if slices.Contains(from.unreached, to) {
		return
	}
	from.Blackhole(w.t, to.IP)
	from.unreached = append(from.unreached, to)
	w.cut = append(w.cut, from, to)
	w.brokenAt = time.Now()
}

func (w *world) repairLinks() {
	for _, from := range w.cut {
		for _, to := range from.unreached {
			from.Reconnect(w.t, to.IP)
		}
		from.unreached = nil
	}
	w.cut = nil
	w.logf("the links work again")
}

func (w *world) isCut(m *machine) bool { return slices.Contains(w.cut, m.host) }

func (w *world) blockUpstream(h *host, isSilent bool) {
	if isSilent {
		h.Blackhole(w.t, w.upstream)
	} else {
		h.Shell(w.t, "ip route replace unreachable "+w.upstream)
	}
	h.lacksUpstream = true
}

func (w *world) repairUpstream(m *machine) {
	m.host.Shell(w.t, "ip route flush type unreachable")
	m.host.Reconnect(w.t, w.upstream)
	m.host.lacksUpstream = false
}
