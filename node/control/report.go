package control

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/transport"
)

const (
	reportLook  = 100 * time.Millisecond // between two checks for news, while the cluster changes
	reportRest  = 500 * time.Millisecond // and when it has not changed for reportCalm
	reportCalm  = 5 * time.Second
	reportPause = time.Second // between two reports without news
)

// report is what a member tells the sequencer: where it is, and what it knows of the groups that it
// leads.
type report struct {
	Node   ring.NodeID   `msgpack:"node"`
	Boot   ring.BootID   `msgpack:"boot"`
	Addr   string        `msgpack:"addr"`
	Gossip string        `msgpack:"gossip"`
	Epoch  ring.Epoch    `msgpack:"epoch"`
	Hash   uint64        `msgpack:"hash,omitempty"` // of the ring
	Groups []group.Facts `msgpack:"groups"`
	// Of the groups, those that are being handed over.
	Moves []ring.GroupID `msgpack:"moves,omitempty"`
	Zone  string         `msgpack:"zone,omitempty"`
	Zones uint64         `msgpack:"zones,omitempty"` // the hash of the sender's zoneTable

	Regressed []ring.ReplicaID `msgpack:"regressed,omitempty"`

	LeavesOnStop bool `msgpack:"leaves_on_stop,omitempty"`
}

// reporter tells the sequencer about this node.
type reporter struct {
	cfg    *Config
	leader *leader
	zones  atomic.Pointer[zoneTable]
	// hasAskedToLeave covers a node without replicas, which may be forgotten before it has seen a
	// ring in which it is leaving.
	hasAskedToLeave atomic.Bool
}

// run reports at once if something has changed, and otherwise once a second.
func (p *reporter) run(ctx context.Context) error {
	t := time.NewTicker(reportLook)
	defer t.Stop()
	var last []byte
	var at, since time.Time // of the last report, and of the newest ring
	var newest *ring.Ring
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-t.C:
		}
		r := p.cfg.Newest.Load()
		if r == nil {
			continue
		}
		if r != newest {
			newest, since = r, time.Now()
			t.Reset(reportLook)
		} else if time.Since(since) > reportCalm && calm(r) {
			t.Reset(reportRest)
		}
		body, err := p.report(ctx, r)
		if err != nil || string(body) == string(last) && time.Since(at) < reportPause {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, leaderTime)
		answer, err := p.leader.ask(asking, requestReport, body)
		cancel()
		switch {
		case err == nil:
			last, at = body, time.Now()
			p.learnZones(answer)
		case transport.CodeOf(err) == transport.CodeNoMember:
			p.removed()
			return nil
		default:
			p.cfg.Logger.Debug("the report to the sequencer failed", "error", err)
		}
	}
}

// calm reports whether all members of a ring are up and all its replicas are voters.
func calm(r *ring.Ring) bool {
	for _, m := range r.Members() {
		if m.State != ring.Up {
			return false
		}
	}
	for g := range ring.GroupID(r.Shards() + 1) {
		a, _ := r.Group(g)
		if len(a.Voters()) != len(a.Replicas) {
			return false
		}
	}
	return true
}

func (p *reporter) report(ctx context.Context, r *ring.Ring) ([]byte, error) {
	groups, err := p.cfg.Groups.Facts(ctx)
	if err != nil {
		return nil, err
	}
	me := p.cfg.Self
	return msgpack.Marshal(report{
		Node:   me.ID,
		Boot:   me.Boot,
		Addr:   me.Addr,
		Gossip: me.GossipAddr,
		Epoch:  r.Epoch(),
		Hash:   r.Hash(),
		Groups: groups,
		Moves:  p.cfg.Moving(),
		Zone:   p.cfg.Zone,
		Zones:  p.knownZones().Hash,

		Regressed:    p.listRegressed(r),
		LeavesOnStop: p.cfg.LeavesOnStop,
	})
}

// listRegressed returns the replicas that the ring places here, and that must never run again.
func (p *reporter) listRegressed(r *ring.Ring) (ids []ring.ReplicaID) {
	for g := range ring.GroupID(r.Shards() + 1) {
		a, _ := r.Group(g)
		rep, here := a.On(p.cfg.Self.ID)
		if !here {
			continue
		}
		if h, _ := p.cfg.Groups.Hint(g); h.Regressed == rep.ID || p.cfg.Engine.MayHaveLost(rep.ID) {
			ids = append(ids, rep.ID)
		}
	}
	return ids
}

// removed stops a node that is no longer a member. If the node was leaving, it stops without an
// error, and a record keeps it from starting again.
func (p *reporter) removed() {
	e, log := p.cfg.Engine, p.cfg.Logger
	if r := p.cfg.Newest.Load(); r != nil {
		if me, _ := r.Member(p.cfg.Self.ID); me.State == ring.Leaving || p.hasAskedToLeave.Load() {
			if err := e.PutRecord(RecordLeft, []byte{1}); err != nil {
				log.Warn("cannot record in the data directory that this node has left",
					"error", err)
			}
			log.Info("this node has left the cluster")
			p.cfg.End(nil)
			return
		}
	}
	p.cfg.End(errLeft(e))
}
