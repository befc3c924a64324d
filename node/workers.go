package node

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/ports"
)

// holdPorts keeps the sockets of Workers away from the node's ports: see package ports.
func (n *Node) holdPorts() (release func()) {
	if n.cfg.wired().Machine != nil {
		return func() {}
	}
	addrs := []string{n.ln.Addr().String(), n.cfg.Gossip, n.self.GossipAddr}
	if n.httpLn != nil {
		addrs = append(addrs, n.httpLn.Addr().String())
	}
	return ports.Hold(addrs...)
}

// isFamily reports whether a class serves those of Workers, and not its own name.
func isFamily(c actor.Class) bool {
	return c.Err() == nil && hosting.ClassOf(c).Options().Family != nil
}

// newWorkers returns the service that stores deployments.
func (n *Node) newWorkers(classes []actor.Class) *deploy.Service {
	var inGo, reserved []string
	for _, c := range classes {
		if isFamily(c) || binding.IsStoreClass(c.Name()) || c.Name() == binding.ClassWorkflow {
			reserved = append(reserved, c.Name())
		} else {
			inGo = append(inGo, c.Name())
		}
	}
	return deploy.NewService(forWorkers{wiredNode{n}}, n.cfg.wired().Workers, inGo, reserved)
}

// codeOf returns host.Options.Code for a program with these classes. workers may be nil.
func codeOf(classes []actor.Class, workers *deploy.Follower) func(actor.ID) host.Code {
	inGo := map[string]bool{}
	for _, c := range classes {
		inGo[c.Name()] = !binding.IsStoreClass(c.Name())
	}

	return func(id actor.ID) host.Code {
		isTrigger := id.Class == binding.ClassQueue || id.Class == binding.ClassCron
		switch {
		case inGo[id.Class]:
			return host.Code{}
		case workers == nil, binding.IsStoreClass(id.Class) && !isTrigger:
			return host.Code{Builtin: true}
		}
		return host.Code{Deployed: true, Version: workers.VersionOf(id)}
	}
}

// forWorkers implements deploy.Node.
type forWorkers struct{ wiredNode }

func (w forWorkers) Alive() []ring.NodeID { return w.known.alive() }

func (w forWorkers) Ask(ctx context.Context, id ring.NodeID, name string,
	body []byte) ([]byte, error) {
	p := w.inbound.peers.Load()
	if p == nil {
		return nil, errors.New("the node does not run yet")
	}
	return p.AskOften(ctx, id, name, body)
}

func (w forWorkers) AtOwner(ctx context.Context, body []byte) ([]byte, error) {
	return w.admin.Objects().AtWorkersOwner(ctx, body)
}

func (w forWorkers) Stored(s ring.ShardID) (shard.Reader, shard.Token, bool) {
	return w.host.Stored(s)
}

func (w forWorkers) Record(name string) ([]byte, bool, error) { return w.engine.Record(name) }

func (w forWorkers) PutRecord(name string, b []byte) error { return w.engine.PutRecord(name, b) }

func (w forWorkers) Deliver(s ring.ShardID, c *host.Call) { w.host.Deliver(s, c) }
