package ports

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// Request asks a node for its ports.
const Request = "ports"

const (
	ringAge   = 2 * time.Second // after which the next lookup reads the ring again
	memberAge = time.Minute     // likewise, for the answer of a member
	// A lookup waits firstTime for the first answers of members, and laterTime for newer ones. So
	// a member that is down delays no socket for long.
	firstTime = 2 * time.Second
	laterTime = 100 * time.Millisecond
	ringTime  = 20 * time.Second

	// httpOffset leads from --listen to the default of --http.
	httpOffset = 2
)

// machine has the ports of a member, and the addresses at which they may be open.
type machine struct {
	Ports []uint16     `json:"ports"`
	Addrs []netip.Addr `json:"addrs"`

	local    bool // it is this machine
	answered time.Time
}

// Answer returns the response to Request.
func Answer() ([]byte, error) {
	return json.Marshal(machine{Ports: listHeld(),
		Addrs: slices.DeleteFunc(listAddresses(), netip.Addr.IsLoopback)})
}

// Asker is a client of a cluster.
type Asker interface {
	Request(ctx context.Context, to, name string, body []byte) ([]byte, error)
}

// Cluster knows the ports of a cluster's members. It asks only when Has is called. It is safe for
// concurrent use.
type Cluster struct {
	asker Asker

	mu      sync.Mutex               // nothing is locked under it
	members map[ring.Member]*machine // nil until a ring was read; a machine never changes
	survey  *survey                  // the newest
}

// survey is one reading of the ring, and of the members that have not answered lately.
type survey struct {
	began  time.Time
	enough chan struct{} // closed when lookups need not wait any longer
	done   chan struct{}
	err    error // of the ring; guarded by Cluster.mu
}

// NewCluster returns the Cluster of a client.
func NewCluster(a Asker) *Cluster { return &Cluster{asker: a} }

// Has reports whether a member listens at an address, which has the form that IsHeld needs. It
// fails if it has never read the ring.
func (c *Cluster) Has(ctx context.Context, to netip.AddrPort) (bool, error) {
	s := c.findSurvey()
	select {
	case <-s.enough:
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
	c.mu.Lock()
	known := c.members != nil
	err := s.err
	found := false
	here := false
	for _, m := range c.members {
		if slices.Contains(m.Ports, to.Port()) {
			found, here = found || slices.Contains(m.Addrs, to.Addr()), here || m.local
		}
	}
	c.mu.Unlock()
	if !known {
		return false, fmt.Errorf("the cluster's own ports are not known: %w", err)
	}
	return found || here && isLocal(to.Addr()), nil
}

// findSurvey returns the newest survey, and begins one if that is too old.
func (c *Cluster) findSurvey() *survey {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.survey; s != nil {
		select {
		case <-s.done:
			if c.members != nil && time.Since(s.began) < ringAge {
				return s
			}
		default:
			return s
		}
	}
	c.survey = &survey{began: time.Now(), enough: make(chan struct{}), done: make(chan struct{})}
	go c.runSurvey(c.survey, c.members)
	return c.survey
}

func (c *Cluster) runSurvey(s *survey, before map[ring.Member]*machine) {
	release := sync.OnceFunc(func() { close(s.enough) })
	defer release()
	defer close(s.done)
	if before != nil {
		defer time.AfterFunc(laterTime, release).Stop()
	}
	r, err := c.readRing()
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		s.err = err
		return
	}
	members := map[ring.Member]*machine{}
	var stale []ring.Member
	for _, m := range r.Members() {
		m.State = 0 // it changes no port
		if members[m] = before[m]; members[m] == nil {
			members[m] = describe(m, nil)
		}
		if time.Since(members[m].answered) > memberAge {
			stale = append(stale, m)
		}
	}
	c.mu.Lock()
	c.members = members
	c.mu.Unlock()
	var wg sync.WaitGroup
	for _, m := range stale {
		wg.Go(func() { c.askMember(m) })
	}
	wg.Wait()
}

func (c *Cluster) readRing() (*ring.Ring, error) {
	ctx, cancel := context.WithTimeout(context.Background(), ringTime)
	defer cancel()
	body, err := c.asker.Request(ctx, "", "ring", nil)
	if err != nil {
		return nil, err
	}
	return ring.Decode(body)
}

// askMember keeps the member's last answer if it gives no new one.
func (c *Cluster) askMember(m ring.Member) {
	ctx, cancel := context.WithTimeout(context.Background(), firstTime)
	defer cancel()
	var named []netip.Addr
	for _, addr := range []string{m.Addr, m.GossipAddr} {
		host, _ := split(addr)
		found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // the member may still answer
		named = append(named, found...)
	}
	now, said := describe(m, named), new(machine)
	body, err := c.asker.Request(ctx, m.ID.String(), Request, nil)
	if err == nil && json.Unmarshal(body, said) == nil {
		now.Ports = append(listRingPorts(m), said.Ports...)
		now.Addrs, now.answered = append(now.Addrs, said.Addrs...), time.Now()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !now.answered.IsZero() || c.members[m].answered.IsZero() {
		c.members[m] = now
	}
}

func listRingPorts(m ring.Member) []uint16 {
	_, listen := split(m.Addr)
	_, gossip := split(m.GossipAddr)
	return []uint16{listen, gossip}
}

// describe returns what the ring says of a member. named has the addresses of its host names.
func describe(m ring.Member, named []netip.Addr) *machine {
	d := &machine{Ports: listRingPorts(m)}
	d.Ports = append(d.Ports, d.Ports[0]+httpOffset)
	for _, addr := range []string{m.Addr, m.GossipAddr} {
		if at, err := netip.ParseAddrPort(addr); err == nil {
			named = append(named, at.Addr())
		}
	}
	for _, a := range named {
		d.Addrs = append(d.Addrs, a.Unmap().WithZone(""))
	}
	d.local = slices.ContainsFunc(d.Addrs, isLocal)
	return d
}
