package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/ring"
)

// Label marks our packets. It is the same for all clusters, because a joining node does not know
// the cluster's ID yet.
const Label = "ringfence"

// Config configures a node's gossip.
type Config struct {
	Node      ring.NodeID
	Meta      Meta
	Bind      string          // HOST:PORT for TCP and UDP; port 0 means any free port
	Advertise string          // HOST:PORT as others reach it; empty means Bind
	Seeds     []string        // addresses to join; retried indefinitely
	Known     func() []string // returns more addresses to try; may be nil
	Logger    *slog.Logger
	Fast      bool  // timing for a single machine: deaths are noticed in about a second
	Gate      Gate  // nil lets everything pass
	Guard     Guard // nil refuses nobody
	// Transport carries gossip in place of sockets, Gate and Guard, if it is not nil. Gossip
	// shuts it down, even if Start fails, and maybe twice.
	Transport memberlist.NodeAwareTransport
	Rejoin    time.Duration // pause between attempts while other members are in view. Default 10 s.
	// Refused is called after each attempt of this node or of another cluster to join the other. It
	// gets that cluster's live nodes, at least one, and the numeric addresses of Seeds. May be nil.
	Refused func(nodes []Member, seeds []string)
	// TimeOfDay is the clock that is compared with those of the others. Default time.Now.
	TimeOfDay func() time.Time
}

// Member is a node in the view.
type Member struct {
	ID     ring.NodeID
	Gossip string // HOST:PORT
	Meta   Meta
}

// View is the result of gossip at one moment. It must not be changed.
type View struct {
	Version uint64 // grows with each change
	// Members are the nodes that seem alive, including this one, in ascending order of their IDs.
	// All of them belong to this node's cluster or to none.
	Members []Member
	// Moved are nodes heard at a new address. Members still has the old address until memberlist
	// considers the old process dead, after several seconds.
	Moved []Member
}

// Gossip is a running gossip member. All methods are safe for concurrent use.
type Gossip struct {
	cfg     Config
	log     *slog.Logger
	list    *memberlist.Memberlist
	addr    string
	changed chan struct{}
	told    chan struct{} // signalled when meta has changed
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	listConfig *memberlist.Config // of list
	refusals   *strangers         // limits the warnings of checkMember

	mu         sync.Mutex
	meta       Meta
	members    map[ring.NodeID]Member
	formats    map[process]ring.Format     // see noteFormat
	firstBoots map[ring.NodeID]ring.BootID // see FirstBoot
	moved      map[ring.NodeID]move
	clocks     map[ring.NodeID]reading
	version    uint64
	join       joiner
	foreign    error // the last refusal of a node from another cluster
}

// move is a node heard at a different address from the one in the view.
type move struct {
	Member
	since  time.Time // first heard there
	heard  time.Time // last heard there
	warned bool
}

// Start binds the address and begins to gossip. If the port is in use, the error names the flag
// that changes it.
func Start(cfg Config) (*Gossip, error) {
	g, err := begin(cfg)
	if err != nil && cfg.Transport != nil {
		err = errors.Join(err, cfg.Transport.Shutdown())
	}
	return g, err
}

func begin(cfg Config) (*Gossip, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	if cfg.Rejoin == 0 {
		cfg.Rejoin = 10 * time.Second
	}
	if _, err := cfg.Meta.encode(); err != nil {
		return nil, err
	}
	g := &Gossip{
		cfg:     cfg,
		log:     cfg.Logger,
		meta:    cfg.Meta,
		changed: make(chan struct{}, 1),
		told:    make(chan struct{}, 1),
		members: make(map[ring.NodeID]Member),
		moved:   make(map[ring.NodeID]move),
		clocks:  make(map[ring.NodeID]reading),
		join: joiner{
			ever:     make(map[string]bool),
			trying:   make(map[string]bool),
			tried:    make(map[string]bool),
			resolved: make(map[string][]string),
			answers:  make(map[string]Seed),
			vacant:   make(map[string]int),
			allTried: make(chan struct{}),
		},
	}
	g.refusals = newStrangers(g.log)
	mc, err := g.memberlistConfig()
	if err != nil {
		return nil, bindError(cfg.Bind, err)
	}
	g.listConfig = mc
	if g.list, err = memberlist.Create(mc); err != nil {
		return nil, bindError(cfg.Bind, errors.Join(err, mc.Transport.Shutdown()))
	}
	// The address is read once, because memberlist writes to its node whenever the metadata
	// changes.
	g.addr = address(g.list.LocalNode())
	g.checkTried()
	ctx, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	g.wg.Go(func() { g.rejoin(ctx) })
	g.wg.Go(func() { g.watchVacantSeeds(ctx) })
	g.wg.Go(func() { g.spread(ctx) })
	return g, nil
}

// Addr returns the address that this node advertises.
func (g *Gossip) Addr() string { return g.addr }

// Changed returns a channel that receives a value after the view has changed. A slow reader may
// miss intermediate views, but never the newest.
func (g *Gossip) Changed() <-chan struct{} { return g.changed }

// View returns the nodes that seem alive now. It never decides who owns a shard; the package
// comment explains why.
func (g *Gossip) View() View {
	g.mu.Lock()
	defer g.mu.Unlock()
	v := View{Version: g.version, Members: make([]Member, 0, len(g.members))}
	for _, m := range g.members {
		v.Members = append(v.Members, m)
	}
	for _, m := range g.moved {
		if time.Since(m.heard) < movedTime {
			v.Moved = append(v.Moved, m.Member)
		}
	}
	byID := func(a, b Member) int { return cmp.Compare(a.ID, b.ID) }
	slices.SortFunc(v.Members, byID)
	slices.SortFunc(v.Moved, byID)
	return v
}

// ViewOf is View with only one node. Its cost does not grow with the cluster.
func (g *Gossip) ViewOf(id ring.NodeID) View {
	g.mu.Lock()
	defer g.mu.Unlock()
	v := View{Version: g.version}
	if m, ok := g.members[id]; ok {
		v.Members = []Member{m}
	}
	if m, ok := g.moved[id]; ok && time.Since(m.heard) < movedTime {
		v.Moved = []Member{m.Member}
	}
	return v
}

// JoinError returns why no seed has answered. It is nil while another member is in view, or if
// there are no seeds.
func (g *Gossip) JoinError() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.alone() || len(g.join.answers) > 0 {
		return nil
	}
	return g.join.err
}

// Foreign returns the last refusal of a node from another cluster, or nil. If this node has a
// cluster name, only nodes of that name count: the others are neighbours, and no reason to stop.
func (g *Gossip) Foreign() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.foreign
}

// SetCluster announces that this node now belongs to a cluster. Nodes of other clusters leave the
// view.
func (g *Gossip) SetCluster(c ring.ClusterID) {
	g.update(func(m *Meta) { m.Cluster = c })
	g.mu.Lock()
	for id, m := range g.members {
		if !m.Meta.Cluster.IsZero() && m.Meta.Cluster != c {
			delete(g.members, id)
			g.version++
		}
	}
	g.mu.Unlock()
	g.signal()
}

// SetEpoch announces the epoch of the newest ring.
func (g *Gossip) SetEpoch(e ring.Epoch) { g.update(func(m *Meta) { m.Epoch = max(m.Epoch, e) }) }

func (g *Gossip) update(change func(*Meta)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	old := g.meta
	change(&g.meta)
	if g.meta == old {
		return
	}
	select {
	case g.told <- struct{}{}:
	default:
	}
}

// spread passes changed metadata to memberlist. Only one goroutine does that. With two updates at
// once, memberlist might keep the older metadata. An update may also block until its timeout.
func (g *Gossip) spread(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.told:
			seeds := g.takeOwnSeeds()

			// An error means that the update was not sent in time. It is still being spread.
			_ = g.list.UpdateNode(100 * time.Millisecond)

			// Members without this node's name accept it only now that it announces their cluster.
			// If an attempt fails, rejoin repeats it.
			for _, addr := range seeds {
				go func() { _, _ = g.list.Join([]string{addr}) }()
			}
		}
	}
}

// Close stops gossiping. Other nodes see that as a death, so call Leave first for a clean shutdown.
// Close does not wait for join attempts, because an unresponsive address takes ten seconds to time
// out.
func (g *Gossip) Close() error {
	g.cancel()
	err := g.list.Shutdown()
	g.wg.Wait()
	return err
}

// Leave announces that this node is leaving.
func (g *Gossip) Leave(timeout time.Duration) error { return g.list.Leave(timeout) }

// updateMember adds or updates a node in the view. It runs under memberlist's lock, so it must not
// call memberlist.
func (g *Gossip) updateMember(n *memberlist.Node) {
	m, err := member(n)
	if err != nil {
		g.log.Warn("cannot read a node's gossip; it is ignored", "peer", n.Name, "error", err)
		return
	}
	g.mu.Lock()
	g.members[m.ID] = m
	if g.firstBoots == nil || len(g.firstBoots) > everMax {
		g.firstBoots = map[ring.NodeID]ring.BootID{}
	}
	g.firstBoots[m.ID] = cmp.Or(g.firstBoots[m.ID], m.Meta.Boot)
	delete(g.moved, m.ID)
	g.remember(m.Gossip)
	g.version++
	g.mu.Unlock()
	g.signal()
}

// FirstBoot returns the Meta.Boot with which a node was first heard, or 0 if it never was.
func (g *Gossip) FirstBoot(id ring.NodeID) ring.BootID {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.firstBoots[id]
}

// everMax limits how many addresses are remembered.
const everMax = 1024

func (g *Gossip) remember(addr string) {
	if _, seen := g.join.ever[addr]; !seen && len(g.join.ever) < everMax {
		g.join.ever[addr] = true
	}
}

func (g *Gossip) removeMember(n *memberlist.Node) {
	id, err := ring.ParseNodeID(n.Name)
	if err != nil {
		return
	}
	g.mu.Lock()
	delete(g.members, id)
	delete(g.clocks, id)
	g.version++
	g.mu.Unlock()
	g.signal()
}

// conflict handles a node heard at a different address from the one that memberlist has. After an
// ordinary move this ends within seconds. If both addresses remain, the data directory was copied,
// or others cannot reach the node at the address that it announces. Like updateMember, conflict
// runs under memberlist's lock.
func (g *Gossip) conflict(existing, other *memberlist.Node) {
	m, err := member(other)
	if err != nil {
		return
	}
	now := time.Now()
	g.mu.Lock()
	if m.ID == g.cfg.Node { // others have our old address: announce the new one soon
		g.join.contested = now
		g.mu.Unlock()
		return
	}
	old, known := g.moved[m.ID]
	moved := move{Member: m, since: now, heard: now}
	if known && now.Sub(old.heard) < movedTime {
		moved.since, moved.warned = old.since, old.warned
	}
	warn := !moved.warned && now.Sub(moved.since) > movedTime
	moved.warned = moved.warned || warn
	g.moved[m.ID] = moved
	g.remember(m.Gossip)
	fresh := !known || old.Member != m
	if fresh {
		g.version++
	}
	g.mu.Unlock()
	if fresh {
		g.signal()
	}
	if warn {
		g.log.Warn("a node gossips from two addresses; was its data directory copied?",
			"peer", existing.Name, "first", address(existing), "second", m.Gossip)
	}
}

func (g *Gossip) signal() {
	select {
	case g.changed <- struct{}{}:
	default:
	}
}

// admits returns an error if a node with this metadata must not be in our view. A node without a
// cluster accepts only the first cluster that it hears of. If it knew two, it might join either of
// them, and would tell each about the other.
func (g *Gossip) admits(n *memberlist.Node) error {
	theirs, err := member(n)
	if err != nil {
		return err
	}
	g.noteFormat(theirs)
	if err := g.checkName(theirs); err != nil {
		return err
	}
	if theirs.Meta.Cluster.IsZero() {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.foreignTo(theirs); err != nil {
		if name := g.meta.ClusterName; name == "" || name == theirs.Meta.ClusterName {
			g.foreign = err
		}
		// The node may be in view from a time when it had no cluster. memberlist keeps that old
		// metadata.
		if _, ok := g.members[theirs.ID]; ok {
			delete(g.members, theirs.ID)
			g.version++
			g.signal()
		}
		return err
	}
	return nil
}

// foreignTo returns an error if theirs belongs to a different cluster from this node. If this node
// has no cluster, it compares with the members in view instead. The caller must hold the lock.
func (g *Gossip) foreignTo(theirs Member) error {
	if ours := g.meta.Cluster; ours == theirs.Meta.Cluster {
		return nil
	} else if !ours.IsZero() {
		return fmt.Errorf("gossip: node %s at %s belongs to cluster %s, and this one to %s: "+
			"take its address out of --join", theirs.ID, theirs.Gossip, theirs.Meta.Cluster, ours)
	}
	for _, m := range g.members {
		if ours := m.Meta.Cluster; m.ID != theirs.ID && !ours.IsZero() &&
			ours != theirs.Meta.Cluster {
			return TwoClustersError(m, theirs)
		}
	}
	return nil
}

// TwoClustersError says that a new node cannot choose between the clusters of a and b.
func TwoClustersError(a, b Member) error {
	return fmt.Errorf("--join leads to two clusters: node %s at %s belongs to %s, "+
		"and node %s at %s to %s: list only nodes of one cluster", a.ID, a.Gossip, a.Meta.Cluster,
		b.ID, b.Gossip, b.Meta.Cluster)
}

// member returns what memberlist knows about a node.
func member(n *memberlist.Node) (Member, error) {
	id, err := ring.ParseNodeID(n.Name)
	if err != nil {
		return Member{}, err
	}
	meta, err := decodeMeta(n.Meta)
	return Member{ID: id, Gossip: address(n), Meta: meta}, err
}

func address(n *memberlist.Node) string {
	return net.JoinHostPort(n.Addr.String(), strconv.Itoa(int(n.Port)))
}
