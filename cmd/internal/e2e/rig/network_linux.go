package rig

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

// devices numbers the bridges and ports, because parallel subtests share the test's namespace.
var devices atomic.Uint32

// Network is a bridge that connects the test and some hosts.
type Network struct {
	Self Host // the test

	t    *testing.T
	bits string // the length of the subnet's prefix
}

// NewNetwork makes a network that lasts until the test ends. The test gets the address, such as
// 10.0.0.1/24, whose prefix is the subnet. Call [cmdtest.Isolate] first.
func NewNetwork(t *testing.T, address string) *Network {
	t.Helper()
	if !cmdtest.IsIsolated() {
		t.Fatal("cannot add a bridge to the machine's own network; call cmdtest.Isolate first")
	}
	number := devices.Add(1)
	bridge := fmt.Sprint("lan", number)
	ip, bits, _ := strings.Cut(address, "/")
	n := &Network{Self: Host{IP: ip, Device: bridge}, t: t, bits: bits}

	// Without a MAC address of its own, a bridge changes it when it gets a port.
	mac := fmt.Sprintf("02:00:00:01:%02x:%02x", byte(number>>8), byte(number))
	n.Self.Shell(t, "ip link add "+bridge+" up address "+mac+" type bridge",
		"ip addr add "+address+" dev "+bridge)
	t.Cleanup(func() { n.Self.Shell(t, "ip link delete "+bridge) })
	return n
}

// AddHost makes a host on the network.
func (n *Network) AddHost(ip string) Host {
	n.t.Helper()
	return n.Connect(NewHost(n.t), ip)
}

// Connect gives a host the device eth0 on the network, and returns the host with its address.
func (n *Network) Connect(h Host, ip string) Host {
	n.t.Helper()
	port := fmt.Sprint("port", devices.Add(1))
	n.Self.Shell(n.t, "ip link add "+port+" type veth peer name eth0 netns "+h.PID,
		"ip link set "+port+" master "+n.Self.Device+" up")
	h.Shell(n.t, "ip addr add "+ip+"/"+n.bits+" dev eth0", "ip link set eth0 up")
	return Host{PID: h.PID, IP: ip, Device: "eth0"}
}
