package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/bootstrap/founding"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
)

const (
	beat = 200 * time.Millisecond // between two polls of gossip if nothing changes
	// seedsTime is how long a node waits for silent seeds before it joins the cluster of the
	// others.
	seedsTime = time.Second
	// nameTime is how long a node with a name waits for silent seeds before it forms a cluster, or
	// joins one without a name. A slow seed may belong to a better one.
	nameTime = 5 * time.Second

	logPause  = time.Second     // between two log lines about what the node waits for
	logRepeat = 2 * time.Minute // between two equal ones
)

// Gossip shows the other nodes.
type Gossip interface {
	View() gossip.View
	Changed() <-chan struct{}
	SeedsTried() <-chan struct{}
	JoinError() error
	Foreign() error
}

// Ask sends a request to the node id, which listens at addr.
type Ask = func(ctx context.Context, addr string, id ring.NodeID, name string,
	body []byte) ([]byte, error)

// Config describes a node that is no member yet, and how it reaches others.
type Config struct {
	Self founding.Candidate
	// Cluster is the cluster of a former member that returns under a new ID, and zero for a new node.
	// A returning node joins no other cluster, and forms none. Otherwise a first node without --join,
	// or three with --bootstrap-expect 3, would come back as an empty cluster.
	Cluster ring.ClusterID

	Gossip Gossip
	Ask    Ask
	// Join asks a member to admit this node. joined is false if it should ask again later.
	Join func(ctx context.Context, via gossip.Member) (joined bool, err error)
	// Seeds returns what the seeds have answered. Only a named or returning node needs it.
	Seeds func() []gossip.Seed
}

func (c *Config) setDefaults() {
	if c.Seeds == nil {
		c.Seeds = func() []gossip.Seed { return nil }
	}
}

// run is one call of Run.
type run struct {
	Config
	*Bootstrap
	began  time.Time
	waits  waitLog
	wg     sync.WaitGroup
	failed chan error // capacity 1
}

// Run returns when this node is part of a cluster, cannot become part of one, or ctx ends.
func (b *Bootstrap) Run(ctx context.Context, cfg Config) error {
	cfg.setDefaults()
	r := &run{Config: cfg, Bootstrap: b, began: time.Now(), failed: make(chan error, 1)}
	r.waits = waitLog{log: b.log, at: r.began} // nothing is logged in the first second
	// Pending requests can be cancelled once the cluster exists: a founder that has promised asks
	// for the outcome itself.
	ctx, cancel := context.WithCancel(ctx)
	defer r.wg.Wait()
	defer cancel()

	step := r.stepBack
	if cfg.Cluster.IsZero() {
		step = r.step
		if err := r.startFounder(ctx); err != nil {
			return err
		}
	}

	t := time.NewTicker(beat)
	defer t.Stop()
	for {
		if err := step(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-b.formed:
			return nil
		case err := <-r.failed:
			return err
		case <-t.C:
		case <-cfg.Gossip.Changed():
		}
	}
}

// startFounder lets a new node take part in forming a cluster.
func (r *run) startFounder(ctx context.Context) error {
	promise, err := r.load(recordPromise)
	if err != nil {
		return err
	}

	r.mu.Lock()
	founder, actions := founding.New(r.Self, promise, newClusterID)
	r.founder = founder
	err = r.store(actions)
	r.mu.Unlock()
	if err != nil {
		return err
	}
	r.send(ctx, actions)
	return nil
}

// stepBack is the step of a returning node. Other returning nodes announce the cluster too, but
// have no ring, so their names do not count.
func (r *run) stepBack(ctx context.Context) error {
	select {
	case <-r.formed: // Run had a tick waiting too
		return nil
	default:
	}

	_, members := r.candidates()
	members = slices.DeleteFunc(members, func(m gossip.Member) bool { return m.Meta.Epoch == 0 })
	if err := CheckReturn(r.Self.Name, r.Cluster, members, r.Seeds()); err != nil {
		return err
	}

	if len(members) == 0 {
		r.waits.say("waiting for a member of the cluster that this node has belonged to")
		return nil
	}
	return r.join(ctx, members)
}

// step advances the protocol with the current gossip view.
func (r *run) step(ctx context.Context) error {
	// The order matters: a seed that counts as tried has left its answer.
	mayJoin := r.hasAwaitedSeeds(seedsTime)
	maySettle := r.hasAwaitedSeeds(nameTime)
	seen, members := r.candidates()
	seeds := r.Seeds()
	chosen := chooseCluster(r.Self.Name, members, seeds)
	isEarly := !chosen.isFinal && !maySettle

	r.mu.Lock()
	if r.cluster != nil || r.founder == nil { // formed is closed
		r.mu.Unlock()
		return nil
	}
	promised := r.founder.Promised()
	if r.joining = (len(chosen.members) > 0 || isEarly) && !promised; r.joining {
		r.mu.Unlock()
		if isEarly || !mayJoin {
			return nil
		}
		if err := cmp.Or(r.Gossip.Foreign(), chosen.check()); err != nil {
			return err
		}
		return r.join(ctx, chosen.members)
	}
	actions := r.founder.See(seen)
	err := r.store(actions)
	r.mu.Unlock()
	if err != nil {
		return err
	}

	reason := r.reason(seen, promised)
	if why := nameMismatch(r.Self.Name, seeds); why != "" {
		reason += "; " + why
	}
	r.waits.say(reason)
	r.send(ctx, actions)
	return nil
}

// candidates returns the nodes without a cluster, and those that have one.
func (r *run) candidates() (seen []founding.Candidate, members []gossip.Member) {
	for _, m := range r.Gossip.View().Members {
		switch {
		case m.ID == r.Self.Member.ID:
		case m.Meta.Cluster.IsZero():
			seen = append(seen, founding.Candidate{
				Member: ring.Member{
					ID:         m.ID,
					Addr:       m.Meta.Listen,
					GossipAddr: m.Gossip,
					Boot:       m.Meta.Boot,
				},
				Expect:   m.Meta.Expect,
				Shards:   m.Meta.Shards,
				Replicas: m.Meta.Replicas,
				Timing:   m.Meta.Timing,
				Name:     m.Meta.ClusterName,
			})
		default:
			members = append(members, m)
		}
	}
	return seen, members
}

// hasAwaitedSeeds reports whether all seeds have had the time to say which cluster they belong to.
// Without that wait, a --join that names two clusters would go unnoticed.
func (r *run) hasAwaitedSeeds(limit time.Duration) bool {
	select {
	case <-r.Gossip.SeedsTried():
		return true
	default:
		return time.Since(r.began) > limit
	}
}

// join asks the members of the chosen cluster to admit this node, until one does.
func (r *run) join(ctx context.Context, members []gossip.Member) error {
	for _, m := range members {
		joined, err := r.Join(ctx, m)
		if err != nil || ctx.Err() != nil {
			return err
		}
		if joined {
			r.mu.Lock()
			r.founder = nil
			close(r.formed)
			r.mu.Unlock()
			return nil
		}
	}

	r.waits.say("waiting to be admitted to the cluster that the seeds belong to")
	return nil
}

// reason describes what a node without a cluster waits for.
func (r *run) reason(seen []founding.Candidate, promised bool) string {
	switch err := r.Gossip.JoinError(); {
	case promised:
		return "waiting for the other founders to agree"
	case err != nil && len(seen) == 0:
		return "waiting: no seed answers"
	case r.Self.Expect == 0 && r.Self.Name != "":
		return "waiting for a cluster named " + founding.QuoteName(r.Self.Name) +
			"; this node has no --bootstrap-expect, so it does not form one itself"
	case r.Self.Expect == 0:
		return "waiting for the seeds' cluster to form; this node has --join but no " +
			"--bootstrap-expect, so it does not form one itself"
	}
	reason := fmt.Sprintf("waiting for %d nodes with the same --bootstrap-expect; %d are here",
		r.Self.Expect, len(seen)+1)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range seen {
		if why := r.founder.Mismatch(c); why != "" {
			reason = why
		}
	}
	return reason
}

// send sends the requests among actions and handles their responses, in the background.
func (r *run) send(ctx context.Context, actions []founding.Action) {
	for _, a := range actions {
		switch a.Kind {
		case founding.Ask:
			r.wg.Go(func() { r.exchange(ctx, a, requestPromise) })
		case founding.Abort:
			r.wg.Go(func() { r.exchange(ctx, a, requestAbort) })
		case founding.Query:
			r.wg.Go(func() { r.exchange(ctx, a, requestOutcome) })
		}
	}
}

func (r *run) exchange(ctx context.Context, a founding.Action, name string) {
	body, err := msgpack.Marshal(a.Proposal)
	if err != nil {
		r.fail(err)
		return
	}
	answer, err := r.Ask(ctx, a.To.Addr, a.To.ID, name, body)
	if err == nil && len(answer) != 1 {
		err = errors.New("invalid response to a cluster proposal")
	}
	if err != nil {
		r.log.Debug("a founder did not answer", "peer", a.To.ID, "request", name, "error", err)
		return
	}
	next, err := r.answered(a, founding.Outcome(answer[0]))
	if err != nil {
		r.fail(err)
		return
	}
	r.send(ctx, next)
}

func (r *run) answered(a founding.Action, o founding.Outcome) (next []founding.Action, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.founder == nil || r.founder.Decided() {
		return nil, nil
	}
	switch a.Kind {
	case founding.Ask:
		next = r.founder.Answered(a.Proposal.ID, a.To.ID, o == founding.OutcomeCommitted)
	case founding.Query:
		next = r.founder.Ended(a.Proposal.ID, o)
	}
	return next, r.store(next)
}

func (r *run) fail(err error) {
	select {
	case r.failed <- err:
	default: // one is enough
	}
}

// waitLog logs what a node waits for, once a second at most.
type waitLog struct {
	log  *slog.Logger
	last string
	at   time.Time
}

func (w *waitLog) say(reason string) {
	if since := time.Since(w.at); since < logPause || reason == w.last && since < logRepeat {
		return
	}
	w.last, w.at = reason, time.Now()
	w.log.Warn("this node has no cluster yet", "reason", reason)
}
