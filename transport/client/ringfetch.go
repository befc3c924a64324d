package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/hedge"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client/inner"
)

// Pauses between rounds over the seeds, and between fetches of the ring.
const (
	minRound   = 50 * time.Millisecond
	maxRound   = time.Second
	fetchPause = 50 * time.Millisecond
	failPause  = 200 * time.Millisecond // after a fetch that reached no node
)

// enoughAnswers is how many nodes must answer without a newer ring before a fetch stops.
const enoughAnswers = 3

// Dial connects to a cluster through any of seeds, which are --listen addresses, and fetches its
// ring. It tries the seeds in random order, again and again, until one returns the ring or ctx ends
// (after Options.Timeout if it has no deadline). So a client may start before its cluster. The
// error lists the failure of each seed.
func Dial(ctx context.Context, seeds []string, opts *Options) (*Client, error) {
	if len(seeds) == 0 && (opts == nil || opts.Token == "") {
		return nil, errors.New(
			"client: no seeds: give at least one --listen address of the cluster, " +
				"such as 127.0.0.1:7420",
		)
	}
	c, err := New(opts)
	if err != nil {
		return nil, err
	}
	if len(seeds) > 0 { // otherwise it has that of its token
		c.seeds = slices.Clone(seeds)
	}
	if _, has := ctx.Deadline(); !has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.opts.Timeout)
		defer cancel()
	}
	if err = c.enrol(ctx); err == nil {
		err = c.fetchFirstRing(ctx)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// fetchFirstRing fetches the first ring.
func (c *Client) fetchFirstRing(ctx context.Context) error {
	failures := make(map[string]error, len(c.seeds))
	for round := minRound; ; round = min(2*round, maxRound) {
		if r := c.askSeeds(ctx, failures); r != nil {
			if err := c.checkSameCluster(ctx, r); err != nil {
				return err
			}
			return inner.Of(c).SetRing(r)
		}
		if untrusted(failures) {
			return c.noRingError(failures)
		}
		if sleep.For(ctx, round/2+rand.N(round/2)) != nil {
			return c.noRingError(failures)
		}
	}
}

// sameClusterTimeout bounds how long Dial waits for seeds that are not members of the ring it got.
const sameClusterTimeout = 150 * time.Millisecond

// checkSameCluster returns an error if the seeds belong to two clusters: calls would go to one or
// the other by chance. It does not ask members of the first ring. Nor does it ask anything if
// Options.Cluster is set, because nodes of other clusters refuse such a client.
func (c *Client) checkSameCluster(ctx context.Context, first *ring.Ring) (err error) {
	if c.cluster.Load() != nil {
		return nil
	}
	members := make(map[string]bool)
	for _, m := range first.Members() {
		members[m.Addr] = true
	}
	others := slices.DeleteFunc(slices.Clone(c.seeds), func(addr string) bool {
		return members[addr]
	})
	ctx, cancel := context.WithTimeout(ctx, sameClusterTimeout)
	defer cancel()
	rings := make(chan error)
	for _, seed := range others {
		go func() {
			r, err := c.ringFrom(ctx, seed)
			if err != nil || r.Cluster() == first.Cluster() {
				rings <- nil // A seed that does not answer is no reason to refuse the others.
				return
			}
			rings <- fmt.Errorf(
				"client: the servers belong to two clusters: %s to %s, others to %s: "+
					"pass the servers of one cluster only",
				seed, r.Cluster(), first.Cluster())
		}()
	}
	for range others {
		err = cmp.Or(err, <-rings)
	}
	return err
}

// untrusted reports whether a retry is pointless: every seed that answered has refused this client
// for a wrong or missing certificate, or has a wrong certificate itself.
func untrusted(failures map[string]error) (yes bool) {
	for _, err := range failures {
		switch {
		case transport.CodeOf(err) == transport.CodeUntrusted,
			transport.CodeOf(err) == transport.CodeForbidden:
			yes = true
		case !errors.Is(err, errNoListener):
			return false
		}
	}
	return yes
}

func (c *Client) noRingError(failures map[string]error) error {
	if c.security == nil && untrusted(failures) { // no time was lacking, and all seeds say the same
		for _, s := range c.seeds {
			if !errors.Is(failures[s], errNoListener) && failures[s] != nil {
				return fmt.Errorf("client: %w", failures[s])
			}
		}
	}

	var b strings.Builder
	b.WriteString("client: no seed returned the cluster's ring in time:")
	for _, s := range c.seeds {
		fmt.Fprintf(&b, "\n  %s: %v", s, failures[s])
	}
	return errors.New(b.String())
}

// askSeeds asks the seeds in random order. It returns the first ring, or nil if all have failed,
// with their errors in failures.
func (c *Client) askSeeds(ctx context.Context, failures map[string]error) *ring.Ring {
	seeds := slices.Clone(c.seeds)
	shuffle(seeds)
	for a := range c.ringsFrom(ctx, seeds) {
		if a.err == nil {
			return a.ring
		}
		if old := failures[a.addr]; old == nil || ctx.Err() == nil {
			failures[a.addr] = a.err
		}
	}
	return nil
}

// fetched is the answer of one address to a request for its ring.
type fetched struct {
	addr string
	ring *ring.Ring
	err  error
}

// ringsFrom asks addresses for their rings in turn, and yields the answers as they arrive.
func (c *Client) ringsFrom(ctx context.Context, addrs []string) iter.Seq[fetched] {
	return hedge.Answers(ctx, addrs, func(ctx context.Context, addr string) fetched {
		r, err := c.ringFrom(ctx, addr)
		return fetched{addr, r, err}
	})
}

// ringFrom fetches the ring from one address.
func (c *Client) ringFrom(ctx context.Context, addr string) (*ring.Ring, error) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.DialTimeout)
	defer cancel()
	body, err := c.ask(ctx, addr, 0, transport.Request{Name: "ring"})
	if err != nil {
		return nil, err
	}
	return ring.Decode(body)
}

// SetRing implements inner.Client.
func (c innerClient) SetRing(r *ring.Ring) error {
	old, err := c.replaceRing(r)
	if old != nil {
		c.retireMoved(old.routes) // without the lock, because it answers calls
	}
	return err
}

// replaceRing installs a ring and returns the table that it replaced, or nil.
func (c *Client) replaceRing(r *ring.Ring) (old *table, err error) {
	c.setRing.Lock()
	defer c.setRing.Unlock()
	cluster := r.Cluster()
	if mine := c.cluster.Load(); mine != nil && *mine != cluster {
		return nil, fmt.Errorf("client: received a ring of cluster %s; "+
			"this client belongs to cluster %s",
			cluster, *mine)
	}
	old = c.table.Load()
	if old != nil && old.epoch >= r.Epoch() {
		return nil, nil
	}
	t := &table{routes: routesOf(r)}
	switch {
	case old == nil:
		t.hints = make([]atomic.Pointer[hint], r.Shards())
	case len(old.hints) != r.Shards():
		return nil, fmt.Errorf(
			"client: ring %d has %d shards; the cluster has %d", r.Epoch(), r.Shards(),
			len(old.hints),
		)
	default:
		t.hints = old.hints
	}
	c.cluster.Store(&cluster)
	c.table.Store(t)
	c.log.Info("new ring", "epoch", uint64(r.Epoch()), "members", len(r.Members()))
	return old, nil
}

// retireMoved handles members whose address has changed since the old ring. It forgets their
// health, and retires the links to the old addresses.
func (c *Client) retireMoved(old *routes) {
	now := c.table.Load().routes
	c.health.keep(func(n ring.NodeID) bool { return now.has(n) && now.addrs[n] == old.addrs[n] })
	c.paths.keep(func(a string) bool { return now.nodeAt(a) != 0 || slices.Contains(c.seeds, a) })
	for _, l := range c.liveLinks() {
		if now.has(l.node) && now.addrs[l.node] != l.addr {
			l.retire(errMoved)
		}
	}
}

func routesOf(r *ring.Ring) *routes {
	t := &routes{epoch: r.Epoch(), replicas: make([][]ring.NodeID, r.Shards()),
		addrs: make(map[ring.NodeID]string)}
	for s := range t.replicas {
		// other replicas never own the shard
		for _, rep := range r.Shard(ring.ShardID(s)).Voters() {
			t.replicas[s] = append(t.replicas[s], rep.Node)
		}
	}
	for _, m := range r.Members() {
		t.addrs[m.ID] = m.Addr
	}
	return t
}

// epoch returns the epoch of the client's ring, or 0.
func (c *Client) epoch() ring.Epoch {
	if t := c.table.Load(); t != nil {
		return t.routes.epoch
	}
	return 0
}

// noteEpoch handles the epoch in a frame's header. If it is new, the client fetches the ring.
func (c *Client) noteEpoch(e ring.Epoch) {
	if e <= c.epoch() {
		return
	}
	for old := c.newest.Load(); old < uint64(e) &&
		!c.newest.CompareAndSwap(old, uint64(e)); old = c.newest.Load() {
	}
	c.fetchRing()
}

// fetchRing fetches a newer ring in the background. Concurrent requests share one fetch.
func (c *Client) fetchRing() {
	if c.fetching.Load() || c.closed.Load() || !c.fetching.CompareAndSwap(false, true) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed.Load() { // Close waits only for goroutines that started before it took the lock.
		return
	}
	c.wg.Go(func() {
		defer c.fetching.Store(false)
		ctx, cancel := context.WithTimeout(c.ctx, c.opts.Timeout)
		defer cancel()
		pause := fetchPause // Without a pause, streams that find no owner would fetch all the time.
		if !c.fetch(ctx) {
			pause = failPause
		}
		sleep.For(ctx, pause)
	})
}

// fetch asks all nodes that may know, until the ring is as new as the newest epoch seen, or newer
// than before. It reports whether any node answered.
func (c *Client) fetch(ctx context.Context) (heard bool) {
	addrs, awake := c.ringAddrs()
	was, same := c.epoch(), 0
	enough := func() bool {
		now, newest := c.epoch(), ring.Epoch(c.newest.Load())
		return ctx.Err() != nil || now >= newest &&
			(now > was || same > 0 && same >= min(enoughAnswers, awake))
	}
	if l := c.opts.inner().Local; l != nil {
		if resp, err := l.Request(ctx, transport.Request{Name: "ring"}); err == nil &&
			resp.Error == "" {
			heard = c.adopt(ring.Decode(resp.Body))
		}
	}
	if enough() {
		return heard
	}
	for a := range c.ringsFrom(ctx, addrs) {
		if c.adopt(a.ring, a.err) {
			same++
			heard = true
		}
		if enough() {
			break
		}
	}
	return heard
}

// adopt installs a fetched ring. It reports whether there was one.
func (c *Client) adopt(r *ring.Ring, err error) bool {
	if err == nil {
		err = inner.Of(c).SetRing(r)
	}
	if err != nil {
		c.log.Debug("cannot fetch the ring", "error", err)
	}
	return err == nil
}

// ringAddrs returns the addresses that may know the ring, each group in random order: healthy
// members, seeds, avoided members. The seeds find a cluster whose nodes have all moved to new
// addresses. awake is the number of addresses before the avoided members.
func (c *Client) ringAddrs() (list []string, awake int) {
	var avoided []string
	have := make(map[string]bool)
	v := routeRow{health: c.health.load(), now: time.Now()}
	if t := c.table.Load(); t != nil {
		for n, a := range t.routes.addrs {
			have[a] = true
			if v.avoided(n) {
				avoided = append(avoided, a)
			} else {
				list = append(list, a)
			}
		}
		shuffle(list)
		shuffle(avoided)
	}
	for _, i := range rand.Perm(len(c.seeds)) {
		if a := c.seeds[i]; !have[a] {
			list = append(list, a)
		}
	}
	return append(list, avoided...), len(list)
}

func shuffle(list []string) {
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
}
