package admin

import (
	"context"
	"math"

	"github.com/ringfence/ringfence/actor/sqlite/resources"
	"github.com/ringfence/ringfence/node/ops"
)

// listServers is the operation behind the console's tables of disks, memory and certificates. Only
// HTTP serves it.
const listServers = "servers"

type server struct {
	Node         string            `json:"node"`
	Addr         string            `json:"addr"`
	Usage        ops.Usage         `json:"usage,omitzero"`
	Certificates []ops.Certificate `json:"certificates,omitempty"`
}

func (a *Admin) readUsage() ops.Usage {
	d := a.cfg.Data.Disk()
	u := ops.Usage{DiskFree: d.Free, DiskTotal: d.Total, DiskIsLow: d.Total > 0 && d.Low(),
		Memory: resources.ReadResident()}
	if _, limit := resources.ReadMemoryLimits(); limit != math.MaxInt64 {
		u.MemoryLimit = limit
	}
	return u
}

// answerServers shares the survey of the findings, so it costs the members nothing more.
func (a *Admin) answerServers(ctx context.Context, _ []byte) ([]byte, error) {
	facts := a.healthFacts(ctx)
	addrs := map[string]string{}
	for _, n := range facts.Status.Nodes {
		addrs[n.ID] = n.Addr
	}

	servers := []server{}
	for _, c := range facts.Checkups {
		servers = append(servers, server{c.Node, addrs[c.Node], c.Usage, c.Certificates})
	}
	return encodeJSON(map[string][]server{"servers": servers})
}
