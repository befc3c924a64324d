package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/internal/heal"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/peers"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store"
)

// ErrRebuild is returned by New and Run when the data directory is damaged. The next node on it
// rebuilds it from the other members, if they have a sound majority.
var ErrRebuild = errors.New("the data directory is damaged, and the next start rebuilds it")

// memberRecords are the records that a rebuilt directory keeps. Without the tokens, it would admit
// revoked certificates until it has read their list again.
var memberRecords = []string{control.RecordRing, "left", "founding", "restored", "tokens",
	allReadRecord, markRecord}

// openEngine opens the data directory, and rebuilds it if it is damaged and may be.
func (n *Node) openEngine() error {
	var obstacle string
	var opened atomic.Pointer[store.Engine] // unless it has known damage
	o := n.cfg.store(component(n.log, "store"))
	o.Rescue = store.Rescue{Records: memberRecords, Approve: func(s store.Salvage) bool {
		obstacle = n.findObstacle(s)
		return obstacle == ""
	}}
	if n.cfg.Restart != nil {
		o.Fatal = func(string) {
			if e := opened.Load(); e != nil && e.KnownDamage() != "" {
				o.Logger.Error("the data directory is damaged; the node starts again", "dir", e.Dir(),
					"error", e.KnownDamage())
				n.cfg.Restart()
			}
		}
	}

	var err error
	n.engine, err = store.Open(n.cfg.Data, o)
	switch cause := store.Damage(err); {
	case cause != nil && obstacle != "":
		return fmt.Errorf("data directory %s is damaged: %w; %s", n.cfg.Data, cause,
			health.AdviseOnDamage(obstacle))
	case err == nil && n.engine.KnownDamage() == "":
		opened.Store(n.engine)
	}
	return err
}

// findObstacle asks the other members, before the node runs. See heal.Approve.
func (n *Node) findObstacle(s store.Salvage) string {
	r, err := ring.Decode(s.Records[control.RecordRing])
	if err != nil { // it has never been a member
		return ops.NoSoundMajority
	}

	p := peers.New(peers.Config{Node: s.Identity.Node, Boot: n.self.Boot, Members: salvaged{r},
		Dial: n.cfg.dial(), Security: n.security.connections(), Heard: func(ring.Epoch) {},
		Unreachable: func(ring.NodeID) {}, Logger: component(n.log, "peers")})
	defer p.Close()
	ask := func(ctx context.Context, to ring.Member, body []byte) ([]byte, error) {
		return p.AskAt(ctx, to.Addr, to.ID, heal.Request, body)
	}
	return heal.Approve(s, r, ask, component(n.log, "node"))
}

// salvaged implements peers.Members without a database.
type salvaged struct{ ring *ring.Ring }

func (s salvaged) Cluster() ring.ClusterID { return s.ring.Cluster() }
func (s salvaged) Ring() *ring.Ring        { return s.ring }
func (salvaged) View() gossip.View         { return gossip.View{} }
func (salvaged) Founders() []ring.Member   { return nil }

func (n *Node) newHealer() *heal.Healer {
	return heal.New(heal.Config{
		Engine: n.engine,
		Ring:   n.known.Ring,
		Hint:   n.known.Hint,
		Ask: func(ctx context.Context, to ring.Member, body []byte) ([]byte, error) {
			return n.inbound.peers.Load().AskOften(ctx, to.ID, heal.Request, body)
		},
		Ready:      n.Ready,
		Quarantine: n.cfg.Quarantine,
		ScrubEvery: n.cfg.ScrubEvery,
		Logger:     component(n.log, "node"),
	})
}

// heal stops the node, as a signal would, when it may rebuild its directory.
func (n *Node) heal(ctx context.Context) {
	if n.healer.Run(ctx) {
		n.isCurable.Store(true)
		n.end(nil)
	}
}

// explainEnd remembers damage that ends the node. It adds ErrRebuild if a start should follow at
// once, which is not so for damage that the last start has found no cure for.
func (n *Node) explainEnd(err error) error {
	wasKnown := n.engine.KnownDamage() != ""
	if n.engine.NoteDamage(err) && !wasKnown || n.isCurable.Load() {
		return errors.Join(err, ErrRebuild)
	}
	return err
}
