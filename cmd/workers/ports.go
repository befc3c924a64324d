package workers

import (
	"cmp"
	"context"
	"errors"
	"net/netip"

	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/ports"
)

func (p *process) AvoidCluster(c *client.Client) {
	if c != nil {
		p.copied.Store(ports.NewCluster(c))
	}
}

// isOwnPort implements js.Config.IsOwnPort.
func (p *process) isOwnPort(ctx context.Context, to netip.AddrPort) (bool, error) {
	if p.cfg.Parent != nil { // a preview's node has no real ports, and the parent is asked too
		return false, nil
	}
	if ports.IsHeld(to) {
		return true, nil
	}
	if p.own.Load() == nil {
		c := cmp.Or(p.node.Load(), p.client.Load())
		if c == nil {
			return false, errors.New("the process has not reached its cluster yet")
		}
		p.own.CompareAndSwap(nil, ports.NewCluster(c))
	}
	found, err := p.own.Load().Has(ctx, to)
	if copied := p.copied.Load(); copied != nil && !found && err == nil {
		return copied.Has(ctx, to)
	}
	return found, err
}
