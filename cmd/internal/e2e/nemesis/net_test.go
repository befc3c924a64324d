//go:build linux && slow

package nemesis

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

const (
	subnet   = "10.199.1."
	clientIP = subnet + "100"
	maxNodes = 7
)

// net is the network of the current scenario.
var net network

// network has a host for each node. The test itself is the client.
type network struct {
	*rig.Network
	nodes    []rig.Host
	minority rig.Host // for a client that is cut off from most nodes
}

func newNetwork(t *testing.T) network {
	n := network{Network: rig.NewNetwork(t, clientIP+"/24")}
	for i := range maxNodes {
		n.nodes = append(n.nodes, n.AddHost(nodeIP(i+1)))
	}
	n.minority = n.AddHost(subnet + "101")
	return n
}

// nodeIP returns the address of a node. Numbers start at 1.
func nodeIP(number int) string { return fmt.Sprint(subnet, 10+number) }

func (p *process) host() rig.Host { return net.nodes[p.number-1] }

func (p *process) filter(t *testing.T, r rig.Rules) {
	t.Helper()
	p.host().Filter(t, r)
}
