//go:build linux

package drill

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// linkTime is how long links stay broken, unless the advice makes the operator repair them.
const linkTime = 70 * time.Second

// subnets counts the networks, because seeds run side by side in the test's namespace.
var subnets atomic.Uint32

// network is a bridge between the hosts of one seed. The drill is on it too, as the users, the
// load balancer, the operator and the Worker's upstream. It always reaches every host.
type network struct {
	subnet   uint8
	hosts    int
	upstream string // an IP address

	cut      []*host // those that lack a link
	brokenAt time.Time
}

// host is a network namespace with an address. Machines may have it one after another, and then
// inherit its faults.
type host struct {
	cmdtest.Host
	local.Addrs
	ip string

	unreached     []*host
	lacksUpstream bool
}

func (n *network) bridge() string { return fmt.Sprint("lan", n.subnet) }

func (n *network) address(number int) string {
	return fmt.Sprintf("10.%d.%d.%d", n.subnet, number/256, number%256)
}

func (w *world) createNetwork() {
	w.subnet = uint8(subnets.Add(1))
	w.upstream = w.address(2)
	w.hosts = 2

	// Without a MAC address of its own, a bridge changes it when it gets a port.
	cmdtest.Host{}.Shell(w.t,
		fmt.Sprintf("ip link add %s up address 02:00:00:00:01:%02x type bridge", w.bridge(), w.subnet),
		fmt.Sprintf("ip addr add %s/16 dev %s", w.address(1), w.bridge()),
		fmt.Sprintf("ip addr add %s/16 dev %s", w.upstream, w.bridge()))
	w.t.Cleanup(func() { w.system("ip", "link", "delete", w.bridge()) })

	l, err := net.Listen("tcp", w.upstream+":80")
	w.must(err)
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	go server.Serve(l)
	w.t.Cleanup(func() { server.Close() })
}

func (w *world) newHost() *host {
	w.hosts++
	ip := w.address(w.hosts)
	h := &host{Host: cmdtest.NewHost(w.t), ip: ip, Addrs: local.Addrs{Listen: ip + ":7420",
		Gossip: ip + ":7421", HTTP: ip + ":7422", Web: ip + ":7423"}}

	port := fmt.Sprintf("%s-%d", w.bridge(), w.hosts)
	cmdtest.Host{}.Shell(w.t,
		fmt.Sprintf("ip link add %s type veth peer eth0 netns %s", port, h.PID),
		fmt.Sprintf("ip link set %s master %s up", port, w.bridge()))
	h.Shell(w.t, "ip addr add "+ip+"/16 dev eth0", "ip link set eth0 up")
	return h
}

// drop makes the packets from a host to an address vanish: they go to an unused MAC address.
func (w *world) drop(from *host, ip string) {
	from.Shell(w.t, "ip neigh replace "+ip+" lladdr 02:00:00:00:00:01 dev eth0 nud permanent")
}

// breakLink breaks one direction of a link.
func (w *world) breakLink(from, to *host) {
	if slices.Contains(from.unreached, to) {
		return
	}
	w.drop(from, to.ip)
	from.unreached = append(from.unreached, to)
	w.cut = append(w.cut, from, to)
	w.brokenAt = time.Now()
}

func (w *world) repairLinks() {
	for _, from := range w.cut {
		for _, to := range from.unreached {
			from.Shell(w.t, "ip neigh delete "+to.ip+" dev eth0")
		}
		from.unreached = nil
	}
	w.cut = nil
	w.logf("the links work again")
}

func (w *world) isCut(m *machine) bool { return slices.Contains(w.cut, m.host) }

func (w *world) blockUpstream(h *host, isSilent bool) {
	if isSilent {
		w.drop(h, w.upstream)
	} else {
		h.Shell(w.t, "ip route replace unreachable "+w.upstream)
	}
	h.lacksUpstream = true
}

func (w *world) repairUpstream(m *machine) {
	m.host.Shell(w.t, "ip route flush type unreachable",
		"ip neigh flush to "+w.upstream+" nud permanent")
	m.host.lacksUpstream = false
}
