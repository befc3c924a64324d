package gossip

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/ring"
)

// Seed is what has answered when this node dialed an address of Config.Seeds.
type Seed struct {
	Node    Member   // the node at that address
	Members []Member // the live members of its cluster, itself included; none if it has no cluster
}

// Seeds returns the latest answer of each seed, ordered by address. Only a node with a cluster name
// and no cluster collects them.
func (g *Gossip) Seeds() (seeds []Seed) {
	g.mu.Lock()
	defer g.mu.Unlock()

	for _, addr := range slices.Sorted(maps.Keys(g.join.answers)) {
		seeds = append(seeds, g.join.answers[addr])
	}
	return seeds
}

// Read returns the answers of the other nodes at targets, which are HOST:PORT, and joins none of
// them. It returns when all have answered or failed, when one for which isLast is true has answered,
// or when ctx ends.
func (g *Gossip) Read(ctx context.Context, targets []string,
	isLast func(Member) bool) (seeds []Seed) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	answers := make(chan Seed)
	read := func(addr string) {
		seed, err := g.readSeed(addr)
		if err != nil || seed.Node.ID == g.cfg.Node {
			return
		}
		select {
		case answers <- seed:
		case <-ctx.Done():
		}
	}
	var wg sync.WaitGroup
	for _, target := range targets {
		wg.Go(func() {
			addrs, _ := resolve(ctx, target) // an unknown name is a silent seed
			for _, addr := range addrs {
				wg.Go(func() { read(addr) })
			}
		})
	}
	go func() {
		wg.Wait()
		cancel()
	}()

	for {
		select {
		case <-ctx.Done():
			return seeds
		case seed := <-answers:
			seeds = append(seeds, seed)
			if isLast(seed.Node) {
				return seeds
			}
		}
	}
}

// noteResolved notes the addresses of a seed, and forgets the answers from addresses to which no
// seed leads any more.
func (g *Gossip) noteResolved(seed string, addrs []string) {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.join.resolved[seed] = addrs
	all := slices.Concat(slices.Collect(maps.Values(g.join.resolved))...)
	maps.DeleteFunc(g.join.answers,
		func(addr string, _ Seed) bool { return !slices.Contains(all, addr) })
}

// trySeed notes the answer of the seed at addr, and joins it only if it has this node's name.
func (g *Gossip) trySeed(addr string) error {
	seed, err := g.readSeed(addr)

	g.mu.Lock()
	delete(g.join.answers, addr)
	if err == nil && seed.Node.ID != g.cfg.Node && g.meta.seeksName() {
		g.join.answers[addr] = seed
	}
	isKnown := g.members[seed.Node.ID] == seed.Node
	g.mu.Unlock()

	if err == nil && !isKnown && seed.Node.Meta.ClusterName == g.cfg.Meta.ClusterName {
		_, err = g.list.Join([]string{addr})
	}
	return err
}

// takeOwnSeeds forgets the answers once this node has a cluster. It returns the addresses at which
// that cluster has answered.
func (g *Gossip) takeOwnSeeds() (addrs []string) {
	g.mu.Lock()
	defer g.mu.Unlock()

	if g.meta.Cluster.IsZero() {
		return nil
	}
	for addr, seed := range g.join.answers {
		if seed.Node.Meta.Cluster == g.meta.Cluster {
			addrs = append(addrs, addr)
		}
	}
	clear(g.join.answers)
	return addrs
}

// readSeed fetches the state of the node at addr, and tells that node nothing.
//
// It uses a memberlist of its own, because the delegates are not told which side has dialed. The
// addresses in a state do not tell either: a cluster still lists its stopped member at an address
// that a seed has taken over, and a seed behind a load balancer advertises another one.
func (g *Gossip) readSeed(addr string) (Seed, error) {
	r := new(stateReader)
	mc := memberlist.DefaultLANConfig()
	mc.Name = g.listConfig.Name
	mc.Label = Label
	mc.Logger = g.listConfig.Logger
	mc.TCPTimeout = g.listConfig.TCPTimeout
	mc.Transport = dialOnly{g.listConfig.Transport}
	mc.ProbeInterval, mc.GossipInterval, mc.PushPullInterval = 0, 0, 0
	mc.Delegate, mc.Merge, mc.Alive = r, r, r

	list, err := memberlist.Create(mc)
	if err != nil {
		return Seed{}, err
	}
	_, err = list.Join([]string{addr})
	if err = errors.Join(err, list.Shutdown()); err != nil {
		return Seed{}, err
	}
	return r.seed(addr)
}

// dialOnly shares a transport, and leaves all that arrives to its owner.
type dialOnly struct{ memberlist.Transport }

func (dialOnly) PacketCh() <-chan *memberlist.Packet { return nil }
func (dialOnly) StreamCh() <-chan net.Conn           { return nil }
func (dialOnly) Shutdown() error                     { return nil }

// FinalAdvertiseAddr returns a placeholder, which is never sent.
func (dialOnly) FinalAdvertiseAddr(string, int) (net.IP, int, error) { return net.IPv4zero, 0, nil }

// stateReader is the delegate of one exchange of state. Join calls it on its own goroutine.
type stateReader struct {
	nodes  []Member
	sender ring.NodeID // zero from the first releases, which are read in order to refuse them
}

var errOnlyReads = errors.New("this exchange only reads")

// NotifyAlive refuses even the local node, so that the state which is sent is empty.
func (*stateReader) NotifyAlive(*memberlist.Node) error { return errOnlyReads }

func (*stateReader) NodeMeta(int) []byte             { return nil }
func (*stateReader) NotifyMsg([]byte)                {}
func (*stateReader) GetBroadcasts(int, int) [][]byte { return nil }
func (*stateReader) LocalState(bool) []byte          { return nil }

func (r *stateReader) NotifyMerge(peers []*memberlist.Node) error {
	for _, n := range peers {
		m, err := member(n)
		if err == nil && (n.State == memberlist.StateAlive || n.State == memberlist.StateSuspect) {
			r.nodes = append(r.nodes, m)
		}
	}
	return nil
}

// MergeRemoteState reads the sender from what encodeClock has made.
func (r *stateReader) MergeRemoteState(b []byte, _ bool) {
	if len(b) >= 8 {
		r.sender = ring.NodeID(binary.BigEndian.Uint64(b))
	}
}

// seed returns the answer from addr. Only the sender's own cluster counts: a new node without a
// name also lists a cluster that has merely dialed it.
func (r *stateReader) seed(addr string) (Seed, error) {
	i := slices.IndexFunc(r.nodes,
		func(m Member) bool { return m.ID == r.sender || r.sender == 0 && m.Gossip == addr })
	if i < 0 {
		return Seed{}, fmt.Errorf("the node at %s does not identify itself", addr)
	}

	s := Seed{Node: r.nodes[i]}
	for _, m := range r.nodes {
		if c := m.Meta.Cluster; !c.IsZero() && c == s.Node.Meta.Cluster {
			s.Members = append(s.Members, m)
		}
	}
	return s, nil
}
