package node

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/internal/heal"
	"github.com/ringfence/ringfence/node/internal/peers"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
)

// ErrRebuild is returned by New and Run when the data directory is damaged, or the cluster has
// replaced the node after Config.ReplaceAfter. The next node on the directory rebuilds it from the
// other members, if they have a sound majority.
var ErrRebuild = errors.New("the data directory is damaged, and the next start rebuilds it")

// memberRecords are the records that a rebuilt directory keeps. Without the tokens, it would admit
// revoked certificates until it has read their list again.
var memberRecords = []string{control.RecordRing, "left", "founding", "restored", "tokens",
	markRecord, control.RecordNew}

// openEngine opens the data directory, and rebuilds it if it is damaged and may be.
func (n *Node) openEngine() (err error) {
	o := n.cfg.store(component(n.log, "store"))
	o.Rescue.Records = memberRecords
	n.engine, err = heal.Open(n.cfg.Data, o, heal.OpenConfig{
		Connect:      n.connectSalvaged,
		CheckReturn:  n.checkReturn,
		LeavesOnStop: n.cfg.returnsAfterLeave(),
		Logger:       component(n.log, "node"),
	})
	n.wasDamaged = err == nil && n.engine.KnownDamage() != ""
	return err
}

// connectSalvaged is a heal.ConnectFunc.
func (n *Node) connectSalvaged(self ring.NodeID, r *ring.Ring) (heal.AskFunc, func()) {
	p := peers.New(peers.Config{Node: self, Boot: n.self.Boot, Members: salvaged{r},
		Dial: n.cfg.dialMember(), Security: n.security.connections(), Heard: func(ring.Epoch) {},
		Unreachable: func(ring.NodeID) {}, Logger: component(n.log, "peers")})
	ask := func(ctx context.Context, to ring.Member, body []byte) ([]byte, error) {
		return p.AskAt(ctx, to.Addr, to.ID, heal.Request, body)
	}
	return ask, p.Close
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
			p := n.inbound.peers.Load()
			if p.Address(to.ID) == "" { // only a newer ring has it
				return p.AskAt(ctx, to.Addr, to.ID, heal.Request, body)
			}
			return p.AskOften(ctx, to.ID, heal.Request, body)
		},
		Visible:      n.known.visibleMembers,
		Ready:        n.Ready,
		CheckReturn:  n.checkReturn,
		LeavesOnStop: n.cfg.returnsAfterLeave(),
		Quarantine:   n.cfg.Quarantine,
		ScrubEvery:   n.cfg.ScrubEvery,
		Logger:       component(n.log, "node"),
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
	if n.engine.NoteDamage(err) && !n.wasDamaged || n.isCurable.Load() {
		return errors.Join(err, ErrRebuild)
	}
	return err
}

// replacedError ends a node whose next start joins as a new one.
type replacedError struct {
	refusal error
	hasLeft bool
}

func (e replacedError) Error() string {
	if e.hasLeft {
		return "this node has left the cluster; its next start sets the data aside, and joins as " +
			"a new node"
	}
	return "the cluster has replaced this node; its next start sets the data aside, and joins " +
		"again by itself (otherwise: " + e.refusal.Error() + ")"
}

func (e replacedError) Unwrap() []error { return []error{e.refusal, ErrRebuild} }
