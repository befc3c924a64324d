package nodetest

import (
	"log/slog"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/inmem"
)

// StartRestored starts a cluster of one node on what cfg restores. Its backup goes into b.
func StartRestored(t *testing.T, cfg restore.Config, b bucket.Bucket,
	classes ...actor.Class) *Cluster {
	t.Helper()
	return (&Cluster{t: t, classes: classes, bucket: b}).startRestored(t, cfg)
}

func (c *Cluster) startRestored(t *testing.T, cfg restore.Config) *Cluster {
	t.Helper()
	c.net = inmem.New(1)
	c.outside = c.newHost("10.0.1.1")
	m := c.newMember()
	cfg.Data, cfg.Store = m.cfg.Data, m.nodeMachine().Store
	cfg.Store.Logger = slog.New(slog.DiscardHandler)
	if _, err := restore.Run(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	return c.startAlone(m)
}

// StartSession starts a session of dev --from on the objects of c.
func (c *Cluster) StartSession(from overlay.Config, classes ...actor.Class) *Cluster {
	c.t.Helper()
	s := &Cluster{t: c.t, classes: classes, net: c.net, prepare: c.prepare}
	s.outside = s.newHost("10.0.3.1")
	m := &member{machine: newMachine(s.newHost("10.0.2.1"))}
	from.Servers = []string{c.Node(0).Addr()}
	m.cfg = node.Config{Data: "/data", Listen: m.listen(), Gossip: m.gossip(), Shards: 2,
		Logger: slog.New(slog.NewTextHandler(m.log, nil))}
	m.wired().From = &from
	s.members = append(s.members, m)
	return s.startAlone(m)
}

func (c *Cluster) startAlone(m *member) *Cluster {
	c.t.Helper()
	c.t.Cleanup(c.close)
	c.run(m)
	c.await(0)
	c.client = c.dial()
	c.gateway = gateway.New(c.client)
	return c
}
