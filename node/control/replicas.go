package control

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// requestConfiguration asks for the replica.Configuration of the group in the body.
const requestConfiguration = "configuration"

// recordAside is the record of replicas that are kept aside.
const recordAside = "aside"

// Intervals between checks of replicas that the ring does not place here.
const (
	departedLook = time.Second      // while one of them may still belong to its group
	asideLook    = 10 * time.Second // while one is kept aside
)

// replicas runs the replicas of this node.
//
// A replica runs from when a ring places it here until its group has removed it (replica.Departed).
// A ring alone never ends one: a single wrong ring would remove the replicas of all nodes that
// believe it. The data of a departed replica is kept aside for Config.Quarantine. If a ring places
// the replica here again meanwhile, it resumes with that data.
type replicas struct {
	cfg    *Config
	log    *slog.Logger
	system shard.Owner // of the system shard: the sequencer
	news   chan struct{}

	// turn is a lock: it holds a value while a group is started or ended. That waits for the disk,
	// and a goroutine that waited for a mutex meanwhile would stop the virtual time of a test.
	turn  chan struct{}
	aside map[ring.GroupID]keptAside
}

// keptAside is a departed replica. It does not run; its log and state are still in the data
// directory.
type keptAside struct {
	Replica ring.ReplicaID `msgpack:"replica"`
	Since   int64          `msgpack:"since"` // by the wall clock, in milliseconds since 1970
}

func newReplicas(cfg *Config, s *sequencer) (*replicas, error) {
	p := &replicas{
		cfg:    cfg,
		log:    cfg.Logger,
		system: systemOwner{s, cfg.Leads},
		news:   make(chan struct{}, 1),
		turn:   make(chan struct{}, 1),
		aside:  make(map[ring.GroupID]keptAside),
	}
	b, ok, err := cfg.Engine.Record(recordAside)
	if err != nil || !ok {
		return p, err
	}
	if err := transport.DecodeBody(b, &p.aside); err != nil {
		return nil, cfg.Engine.Damaged(fmt.Errorf("record %s: %w", recordAside, err))
	}
	return p, nil
}

// start runs this node's replica of a group, if the ring places one here. If another replica of the
// group is still here, start does nothing; run starts the new one after it has removed the old one.
func (p *replicas) start(ctx context.Context, g ring.GroupID, r *ring.Ring) error {
	p.turn <- struct{}{}
	defer func() { <-p.turn }()
	return p.startLocked(ctx, g, r)
}

func (p *replicas) startLocked(ctx context.Context, g ring.GroupID, r *ring.Ring) error {
	a, _ := r.Group(g)
	rep, here := a.On(p.cfg.Self.ID)
	if !here {
		return nil
	}
	rec, err := p.cfg.Engine.Replica(g)
	switch {
	case err != nil:
		return err
	case rec.Replica != 0 && rec.Replica != rep.ID:
		return nil
	case rec.Replica == 0 && p.cfg.Engine.MayHaveLost(rep.ID):
		return nil // the report asks for another one
	case rep.ID < rec.MinNext && rec.Replica == 0:
		p.log.Error("the ring places a removed replica here",
			"effect", "the group continues without it",
			"group", g, "replica", rep.ID, "epoch", r.Epoch())
		return nil
	}
	if _, ok := p.aside[g]; ok {
		if err := p.put(g, nil); err != nil {
			return err
		}
	}
	spec := replica.GroupSpec{
		Group:    g,
		Epoch:    r.Epoch(),
		Replicas: a.Replicas,
		Owner:    p.cfg.Owner,
		Founders: p.founders(g, rep.ID),
	}
	if g == ring.SystemGroup {
		spec.Owner = p.system
	}
	return p.cfg.Groups.Start(ctx, spec)
}

// founders returns a replica's initial voters. A replica of the first ring begins with that ring's
// voters, however late this node starts it. Every other replica begins with none.
func (p *replicas) founders(g ring.GroupID, id ring.ReplicaID) (out []ring.ReplicaID) {
	if p.cfg.First == nil {
		return nil
	}
	a, _ := p.cfg.First.Group(g)
	if first, ok := a.On(p.cfg.Self.ID); !ok || first.ID != id {
		return nil
	}
	for _, f := range a.Replicas {
		out = append(out, f.ID)
	}
	return out
}

// follow starts the replicas that a newer ring places here, and wakes run to check the others.
func (p *replicas) follow(ctx context.Context, r *ring.Ring) error {
	// A ring that names this process is newer than all that earlier processes have seen.
	if me, _ := r.Member(p.cfg.Self.ID); me.Boot == p.cfg.Self.Boot {
		if err := p.cfg.Engine.AdmitReplicas(r.NextReplica()); err != nil {
			return err
		}
	}
	for g := range ring.GroupID(r.Shards() + 1) {
		if err := p.start(ctx, g, r); err != nil {
			return err
		}
	}
	select {
	case p.news <- struct{}{}:
	default:
	}
	return nil
}

// run ends replicas that have departed, until ctx ends.
func (p *replicas) run(ctx context.Context) error {
	for {
		pause, err := p.endAll(ctx)
		if err != nil {
			return err
		}
		var again <-chan time.Time
		if pause > 0 {
			again = time.After(pause)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-p.news:
		case <-again:
		}
	}
}

// endAll ends the departed replicas among those that the ring does not place here. It returns the
// delay until the next check, or 0 to wait for a newer ring.
func (p *replicas) endAll(ctx context.Context) (pause time.Duration, err error) {
	r := p.cfg.Newest.Load()
	if r == nil {
		return 0, nil
	}
	have, err := p.cfg.Engine.Replicas()
	if err != nil {
		return 0, err
	}
	p.turn <- struct{}{}
	aside := maps.Clone(p.aside)
	<-p.turn
	for _, rec := range have {
		a, _ := r.Group(rec.Group)
		if rep, here := a.On(p.cfg.Self.ID); rec.Replica == 0 || here && rep.ID == rec.Replica {
			continue
		}
		if _, ok := aside[rec.Group]; !ok && !p.departed(ctx, rec, a) {
			pause = departedLook
			continue
		}
		kept, err := p.end(ctx, rec)
		if err != nil {
			return 0, err
		}
		if kept && pause == 0 {
			pause = min(asideLook, p.cfg.Quarantine)
		}
	}
	return pause, nil
}

// departed reports whether its group has removed a replica. It asks the replica here, and then the
// others of the group.
func (p *replicas) departed(ctx context.Context, rec store.ReplicaRecord, a ring.Assignment) bool {
	own, ok, err := replica.ReadConfiguration(p.cfg.Engine, rec.Group)
	if err != nil || !ok {
		return false
	}
	said := []replica.Configuration{own}
	if replica.Departed(rec.Replica, said) {
		return true
	}
	answers := make(chan []replica.Configuration, len(a.Replicas))
	for _, rep := range a.Replicas {
		go func() { answers <- p.ask(ctx, rec.Group, rep) }()
	}
	for range a.Replicas {
		said = append(said, <-answers...)
	}
	return replica.Departed(rec.Replica, said)
}

// ask returns the configuration that a replica on another node has applied, or nothing.
func (p *replicas) ask(ctx context.Context, g ring.GroupID,
	rep ring.Replica) []replica.Configuration {
	if rep.Node == p.cfg.Self.ID {
		return nil
	}
	var c replica.Configuration
	b, err := msgpack.Marshal(uint32(g))
	if err == nil {
		b, err = p.cfg.Peers.Ask(ctx, rep.Node, requestConfiguration, b)
	}
	if err == nil {
		err = transport.DecodeBody(b, &c)
	}
	if err != nil || c.Replica != rep.ID {
		p.log.Debug("cannot get the members of a group from a replica", "group", g,
			"peer", rep.Node, "error", err)
		return nil
	}
	return []replica.Configuration{c}
}

// answerConfiguration answers requestConfiguration.
func (p *replicas) answerConfiguration(_ context.Context, body []byte) ([]byte, error) {
	var g uint32
	if err := transport.DecodeBody(body, &g); err != nil {
		return nil, err
	}
	c, ok, err := replica.ReadConfiguration(p.cfg.Engine, ring.GroupID(g))
	if err == nil && !ok {
		err = fmt.Errorf("%s has no replica here", ring.GroupID(g))
	}
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(&c)
}

// end stops a departed replica. It deletes the data after Config.Quarantine, and at once if the
// disk is nearly full or the ring places another replica of the group here: a node stores only one
// replica of a group.
func (p *replicas) end(ctx context.Context, rec store.ReplicaRecord) (kept bool, err error) {
	p.turn <- struct{}{}
	defer func() { <-p.turn }()
	g := rec.Group
	log := p.log.With("group", g, "replica", rec.Replica)
	r := p.cfg.Newest.Load()
	a, _ := r.Group(g)
	rep, here := a.On(p.cfg.Self.ID)
	if here && rep.ID == rec.Replica {
		return false, nil // a newer ring places it here again
	}
	old, ok := p.aside[g]
	if !ok {
		if err := p.cfg.Groups.Stop(ctx, g); err != nil {
			return false, err
		}
		old = keptAside{Replica: rec.Replica, Since: time.Now().UnixMilli()}
		if err := p.put(g, &old); err != nil {
			return false, err
		}
		log.Info("the group has removed its replica here; its data is set aside",
			"for", p.cfg.Quarantine)
	}
	if !here && time.Since(time.UnixMilli(old.Since)) < p.cfg.Quarantine &&
		!p.cfg.Engine.Disk().Low() {
		return true, nil
	}
	if err := p.cfg.Groups.Remove(ctx, g); err != nil {
		return false, err
	}
	log.Info("the data of a removed replica was deleted")
	if err := p.put(g, nil); err != nil {
		return false, err
	}
	return false, p.startLocked(ctx, g, r)
}

// put durably records that a group's replica is kept aside, or clears that entry if k is nil. The
// caller holds the lock.
func (p *replicas) put(g ring.GroupID, k *keptAside) error {
	if k == nil {
		delete(p.aside, g)
	} else {
		p.aside[g] = *k
	}
	b, err := msgpack.Marshal(p.aside)
	if err != nil {
		return err
	}
	return p.cfg.Engine.PutRecord(recordAside, b)
}

// systemOwner is the sequencer, and tells Config.Leads of its tenures.
type systemOwner struct {
	*sequencer
	leads func(shard.Lease)
}

func (o systemOwner) Opened(l shard.Lease) {
	o.sequencer.Opened(l)
	if o.leads != nil {
		o.leads(l)
	}
}

func (o systemOwner) Lost(s ring.ShardID, t shard.Token, why *shard.MovedError) {
	o.sequencer.Lost(s, t, why)
	if o.leads != nil {
		o.leads(nil)
	}
}
