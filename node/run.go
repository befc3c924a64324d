package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/internal/bootstrap"
	"github.com/ringfence/ringfence/node/internal/frontend"
	"github.com/ringfence/ringfence/node/internal/handover"
	"github.com/ringfence/ringfence/node/internal/handover/move"
	"github.com/ringfence/ringfence/node/internal/peers"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client/inner"
	"github.com/ringfence/ringfence/transport/tcp"
)

// quiesceTime is how long a stopping node waits for its callers to disconnect.
const quiesceTime = time.Second

// gatewaysTime is how long gateways may take to subscribe at the next owners of their objects. One
// that is silent counts as gone after 3 s, and then its objects are told.
const gatewaysTime = 5 * time.Second

// Run serves until ctx ends, then stops cleanly and returns nil. An error says why the node cannot
// go on.
func (n *Node) Run(ctx context.Context) error {
	err := n.run(ctx)
	if errors.Is(err, ErrRebuild) && n.cfg.Restart != nil && ctx.Err() == nil {
		n.cfg.Restart()
	}
	return err
}

func (n *Node) run(ctx context.Context) error {
	caller := ctx
	if n.cfg.LeaveOnStop {
		ctx = context.WithoutCancel(ctx) // leaveOnStop ends it
	}
	ctx, n.stop = context.WithCancelCause(ctx)
	defer n.stop(nil)
	context.AfterFunc(ctx, func() { close(n.stopping) })
	draining, drain := context.WithCancel(ctx)
	defer drain()
	defer context.AfterFunc(caller, drain)()
	defer n.engine.Close()
	defer n.refusals.Wait()
	defer n.frontend.Close()
	defer n.client.Close()
	defer n.overlay.Close() // before the others: it ends the calls that they wait for
	g, err := n.startGossip()
	if err != nil {
		n.closeUnusedHost()
		return errors.Join(err, n.closeListeners())
	}
	defer g.Close()
	n.self.GossipAddr = g.Addr()
	defer n.holdPorts()()
	n.known.gossip.Store(g)
	p := peers.New(peers.Config{
		Node:         n.self.ID,
		Boot:         n.self.Boot,
		Members:      n.known,
		ViewOf:       n.known.viewOf,
		Dial:         n.cfg.dialMember(),
		Security:     n.security.connections(),
		Check:        n.known.checkDialed,
		SnapshotRate: n.cfg.SnapshotRate,
		Heard:        n.inbound.Heard,
		Unreachable:  n.noteBrokenLink,
		Logger:       component(n.log, "peers"),
	})
	defer p.Close()
	n.inbound.peers.Store(p)
	n.server.Store(tcp.NewServer(tcp.ServerConfig{
		Handshake: n.handshake,
		Handler:   n.frontend.Handler,
		Security:  n.security.listener(n.tokens.Enrol),
		Admit:     n.tokens.Admit,
		Epoch:     n.known.epoch,
		Logger:    component(n.log, "transport"),
		Relay:     n.relayConfig(p),
	}))

	var wg sync.WaitGroup
	background := func(run func() error) {
		wg.Go(func() {
			if err := run(); err != nil {
				n.end(err)
			}
		})
	}
	// The ports outlive ctx: while shards are handed over, callers must be redirected.
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopServing()
	background(func() error { return n.server.Load().Serve(serving, n.ln) })
	background(func() error { return n.admin.ServeHTTP(serving, n.httpLn, draining.Done()) })
	background(func() error { return n.cfg.awaitPowerLoss(ctx) })
	wg.Go(func() { n.security.watch(serving) })
	wg.Go(func() { n.tokens.Follow(serving) })
	wg.Go(func() { n.saveErrors(serving) })
	wg.Go(func() {
		<-draining.Done()
		if caller.Err() != nil {
			n.announceStop(serving)
		}
		if n.cfg.LeaveOnStop {
			n.leaveOnStop(ctx)
		}
	})
	isNew := n.engine.Identity().Cluster.IsZero() // a restored directory has its ID already
	if err = n.join(ctx); err == nil && ctx.Err() == nil && isNew {
		n.guardFounding(ctx, &wg)
	}
	if err == nil && ctx.Err() == nil {
		n.watchSuccessors(ctx, &wg)
	}
	if err == nil && ctx.Err() == nil {
		err = n.serve(ctx)
	} else {
		n.closeUnusedHost()
	}
	stopServing()
	n.stop(err)
	wg.Wait()
	n.completeClaim(caller)

	refusal := n.failed()
	returns := n.hasLeftBeforeStart() && caller.Err() == nil
	if returns {
		refusal = control.NoMemberError(n.self.ID)
	}
	if transport.CodeOf(refusal) == transport.CodeNoMember {
		if err := n.healer.PrepareReturn(caller, refusal); err != nil {
			return err
		}
		return replacedError{refusal, returns}
	}
	return n.explainEnd(errors.Join(n.failed(), err))
}

func (n *Node) startGossip() (*gossip.Gossip, error) {
	return n.openGossip(gossip.Config{
		Node:      n.self.ID,
		Advertise: n.cfg.AdvertiseGossip,
		Seeds:     n.cfg.Join,
		Known:     n.known.gossipAddrs,
		Refused:   n.overlaps.RecordGossip,
		TimeOfDay: n.cfg.findTimeOfDay(),
		Meta: gossip.Meta{
			Boot:     n.self.Boot,
			Cluster:  n.engine.Identity().Cluster,
			Listen:   n.self.Addr,
			Version:  Version,
			Formats:  ownFormat,
			Floor:    n.known.floor(),
			Expect:   n.cfg.BootstrapExpect,
			Shards:   n.cfg.Shards,
			Replicas: n.cfg.Replicas,
			Timing:   n.cfg.Timing,

			ClusterName: n.cfg.ClusterName,
		},
	})
}

// openGossip starts gossip on the node's port.
func (n *Node) openGossip(c gossip.Config) (_ *gossip.Gossip, err error) {
	c.Bind = n.cfg.Gossip
	c.Logger = component(n.log, "gossip")
	if n.cfg.wired().Switch != nil {
		c.Gate = n.cfg.wired().Switch
	}
	if n.cfg.checksUsers() {
		c.Guard = ownUser{}
	}
	if c.Transport, err = n.security.gossip(); err != nil {
		return nil, err
	}
	return gossip.Start(c)
}

func (n *Node) handshake(h transport.Hello) transport.HelloReply {
	n.overlaps.RecordHello(h)
	r := frontend.Handshake(n.self, n.engine.Identity().Cluster, h)
	if err := n.known.checkHello(h); err != nil && r.Error == "" {
		r.Error = err.Error()
	}
	return r
}

// serve runs the node's groups until ctx ends, and hands them over.
func (n *Node) serve(ctx context.Context) error {
	t, err := timing(n.engine.Identity().Timing)
	if err != nil {
		return err
	}
	d := replica.NewDriver(replica.DriverConfig{
		Engine:  n.engine,
		Node:    n.self.ID,
		Boot:    n.self.Boot,
		Timing:  t,
		Clock:   n.cfg.Lease == LeaseClock,
		Now:     n.cfg.clock(),
		Network: n.inbound.peers.Load(),
		Logger:  component(n.log, "replica"),
		Refused: n.refusals.Refuse,
		Synced:  n.times.Fsync,
		Alive:   n.known.alive,
		End:     n.end,

		ClockIsWrong: n.known.clockIsWrong,
		LacksEngine:  n.workers.LacksEngine,
		KeepLogs:     n.backup.Bucket() != nil,
	})
	h := handover.New(handover.Config{
		Node:         n.self.ID,
		Ring:         n.known.Ring,
		Groups:       d,
		Host:         n.host,
		Redirect:     n.frontend.Redirect,
		DrainTimeout: n.cfg.DrainTimeout,
		Heartbeat:    time.Duration(t.HeartbeatTicks) * t.Tick,
		LeavesOnStop: n.cfg.LeaveOnStop,
		MovePause:    n.cfg.MovePause,
		OldestEvent:  n.findOldestEvent,
		ClockIsWrong: n.known.clockIsWrong,
		Deadlines:    n.host.CheckDeadlines,
		Build:        n.build,
		Work:         n.work,
		Ask:          n.inbound.peers.Load().Ask,
		Logger:       component(n.log, "handover"),
	})
	c, err := n.newControl(d, h)
	if err != nil {
		return err
	}
	driving, stopDriver := context.WithCancel(context.WithoutCancel(ctx)) // the hand-over needs it
	defer stopDriver()
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := d.Run(driving); err != nil {
			n.end(err)
		}
	})
	n.known.driver.Store(d)
	n.handover.Store(h)
	n.inbound.control.Store(c)
	wg.Go(func() { c.Run(ctx) })
	wg.Go(func() { h.Run(ctx) })
	wg.Go(func() { n.admin.CatchUp(ctx) })
	wg.Go(func() { n.admin.Watch(ctx) })
	wg.Go(func() { n.engine.Reclaim(ctx) })
	wg.Go(func() { n.engine.Scrub(ctx, n.cfg.ScrubEvery) })
	wg.Go(func() { n.heal(ctx) })
	wg.Go(func() { n.awaitUpgrade(ctx) })
	wg.Go(func() { n.rewinds.Run(driving) })
	wg.Go(func() { n.workers.Follow(driving) })
	wg.Go(func() { n.workers.KeepDay(driving, n.engine, component(n.log, "node")) })
	wg.Go(func() { n.runBackup(driving, d) })
	<-ctx.Done()
	n.leave(context.WithoutCancel(ctx), h)
	stopDriver()
	wg.Wait()
	return nil
}

func (n *Node) newControl(d *replica.Driver, h *handover.Handover) (*control.Control, error) {
	first, err := n.bootstrap.FirstRing()
	if err != nil {
		return nil, err
	}
	// A restored node is a cluster of its own on purpose, even if --join names the old one.
	restored, err := bootstrap.WasRestored(n.engine)
	if err != nil {
		return nil, err
	}
	g, p := n.known.gossip.Load(), n.inbound.peers.Load()
	return control.New(control.Config{
		Self:           n.self,
		Zone:           n.cfg.Zone,
		Engine:         n.engine,
		Groups:         d,
		Peers:          controlPeers{p},
		Gossip:         g,
		Owner:          n.frontend.Owner(n.host),
		First:          first,
		Newest:         &n.known.ring,
		Serving:        n.serving,
		Leads:          n.backup.Lead,
		Seeds:          len(n.cfg.Join) > 0 && !restored,
		Moving:         h.Groups,
		Refuse:         n.refusals.Refuse,
		End:            n.endMembership,
		ReplaceAfter:   n.cfg.ReplaceAfter,
		Quarantine:     n.cfg.Quarantine,
		Plan:           n.cfg.plan,
		Visible:        n.known.visibleMembers,
		CheckName:      n.checkName,
		CheckAdmission: n.known.checkAdmission,
		LeavesOnStop:   n.cfg.LeaveOnStop,
		Delivered:      p.DeliveredBytes,
		Logger:         component(n.log, "control"),
		Followers: []func(old, r *ring.Ring){
			// The driver is first: a token that a replica acquires because of the ring carries the
			// ring's epoch.
			func(_, r *ring.Ring) { d.SetEpoch(r.Epoch()) },
			func(_, r *ring.Ring) { n.known.atStart.CompareAndSwap(nil, r) },
			func(_, _ *ring.Ring) { _ = n.raiseFloor() }, // awaitUpgrade tries again
			h.FollowRing,
			n.admin.FollowRing,
			// The links and the client learn the members' new addresses before anything is sent
			// because of the ring.
			p.FollowRing,
			func(_, r *ring.Ring) {
				if err := inner.Of(n.client).SetRing(r); err != nil {
					component(n.log, "node").Error("the node's own client refuses the ring",
						"epoch", uint64(r.Epoch()), "error", err)
				}
			},
			// Gossip is last: other nodes begin to ask this one for the ring when they hear its
			// epoch.
			func(_, r *ring.Ring) { g.SetEpoch(r.Epoch()) },
		},
	})
}

// endMembership stops a node that is no longer a member. err is nil if it has left as it was told.
func (n *Node) endMembership(err error) {
	if err == nil && n.cfg.wired().Linger != nil {
		select {
		case <-n.cfg.wired().Linger():
		case <-n.stopping:
		}
	}
	n.end(err)
}

// leave stops the node gracefully: it hands its shards over, then asks its callers to disconnect.
// In shards that could not move, running events have move.Pause to end. A node that has failed
// hands nothing over, and waits for neither gateways nor callers.
func (n *Node) leave(ctx context.Context, h *handover.Handover) {
	failed := n.failed() != nil
	finishBackup := n.backup.BeginStop(n.cfg.DrainTimeout)
	n.host.NoteStop()
	if n.noteStop != nil {
		n.noteStop()
	}
	if !failed {
		if err := h.Stop(ctx); err != nil {
			component(n.log, "node").Warn("some shards were not handed over",
				"effect", "their callers wait for an election", "error", err)
		}
	}
	n.frontend.Stop()
	if !failed {
		gateways, cancel := context.WithTimeout(ctx, gatewaysTime)
		defer cancel()
		n.host.AwaitGateways(gateways)
	}
	closing, cancel := context.WithTimeout(ctx, move.Pause)
	defer cancel()
	if err := n.host.Close(closing); err != nil {
		component(n.log, "node").Warn("some events were still running when the node stopped",
			"error", err)
	}
	if failed {
		return
	}
	finishBackup(ctx)
	quiet, cancel := context.WithTimeout(ctx, quiesceTime)
	defer cancel()
	if err := n.server.Load().Quiesce(quiet); err != nil {
		component(n.log, "node").Debug("some callers were still connected when the node stopped",
			"error", err)
	}
}
