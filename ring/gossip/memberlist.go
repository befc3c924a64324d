package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
)

// bindError names the flag that changes a port in use. An error about a wrong address already names
// its flag. bindError has to match on the error's text: memberlist formats the cause with %v, so
// errors.Is finds none.
func bindError(bind string, err error) error {
	switch {
	case strings.HasPrefix(err.Error(), "--"):
		return err
	case strings.Contains(err.Error(), "address already in use"):
		return fmt.Errorf("--gossip %s: the port is in use by another process: stop it, "+
			"or give another address with --gossip", bind)
	}
	return fmt.Errorf("--gossip %s: %w", bind, err)
}

func (g *Gossip) memberlistConfig() (*memberlist.Config, error) {
	mc := memberlist.DefaultLANConfig()
	if g.cfg.Fast {
		mc = memberlist.DefaultLocalConfig()
		mc.ProbeInterval, mc.ProbeTimeout, mc.SuspicionMult =
			200*time.Millisecond, 100*time.Millisecond, 3
		mc.GossipToTheDeadTime = 2 * time.Second
	}
	host, port, err := hostPort(g.cfg.Bind)
	if err != nil {
		return nil, fmt.Errorf("--gossip %q: %w", g.cfg.Bind, err)
	}
	mc.BindAddr, mc.BindPort, mc.AdvertisePort = host, port, port
	if g.cfg.Advertise != "" {
		if mc.AdvertiseAddr, mc.AdvertisePort, err = hostPort(g.cfg.Advertise); err != nil {
			return nil, fmt.Errorf("--advertise-gossip %q: %w", g.cfg.Advertise, err)
		}
		if mc.AdvertiseAddr, err = numeric(mc.AdvertiseAddr); err != nil {
			return nil, fmt.Errorf("--advertise-gossip %q: %w", g.cfg.Advertise, err)
		}
	}
	if mc.BindAddr, err = numeric(mc.BindAddr); err != nil {
		return nil, fmt.Errorf("--gossip %q: %w", g.cfg.Bind, err)
	}
	mc.Name = g.cfg.Node.String()
	mc.Label = Label
	// By default, a node that returns at a new address is ignored forever if others remember the
	// old one.
	mc.DeadNodeReclaimTime = time.Second
	mc.Logger = log.New(quiet{g.log}, "", 0)
	d := delegate{g}
	mc.Delegate = d
	mc.Events = d
	mc.Alive = d
	mc.Merge = d
	mc.Conflict = d
	mc.Ping = d
	if g.cfg.Transport != nil {
		mc.Transport = screen(g.cfg.Transport, g.checkMember)
		return mc, nil
	}
	t, err := newGated(mc, g.cfg.Gate, g.cfg.Guard, g.log)
	if err != nil {
		return nil, err
	}
	mc.Transport = screen(t, g.checkMember)
	return mc, nil
}

// numeric resolves a host name once, because memberlist needs an address.
func numeric(host string) (string, error) {
	if host == "" {
		return "0.0.0.0", nil
	}
	if net.ParseIP(host) != nil {
		return host, nil
	}
	ips, err := net.LookupIP(host)
	if err != nil {
		return "", err
	}
	return ips[0].String(), nil
}

func hostPort(s string) (string, int, error) {
	host, p, err := net.SplitHostPort(s)
	if err != nil {
		return "", 0, err
	}
	port, err := strconv.Atoi(p)
	return host, port, err
}

// delegate receives memberlist's callbacks.
type delegate struct{ g *Gossip }

func (d delegate) NodeMeta(int) []byte {
	d.g.mu.Lock()
	defer d.g.mu.Unlock()
	b, err := d.g.meta.encode()
	if err != nil { // Start has checked the length, and growing numbers cannot exceed the limit
		d.g.log.Error("gossip metadata", "error", err)
	}
	return b
}

func (d delegate) NotifyMsg([]byte)                     {}
func (d delegate) GetBroadcasts(int, int) [][]byte      { return nil }
func (d delegate) NotifyJoin(n *memberlist.Node)        { d.g.updateMember(n) }
func (d delegate) NotifyUpdate(n *memberlist.Node)      { d.g.updateMember(n) }
func (d delegate) NotifyLeave(n *memberlist.Node)       { d.g.removeMember(n) }
func (d delegate) NotifyAlive(n *memberlist.Node) error { return d.g.admits(n) }

// NotifyMerge refuses a node's state if all members in it that have a cluster belong to other
// clusters. Otherwise it accepts the state, and NotifyAlive refuses foreign nodes one by one. If a
// single one made the whole state invalid, no node could join through a member that still remembers
// it.
func (d delegate) NotifyMerge(peers []*memberlist.Node) error {
	var refused error
	for _, n := range peers {
		m, err := member(n)
		if err == nil {
			err = d.g.admits(n)
		}
		if err == nil && !m.Meta.Cluster.IsZero() {
			return nil
		}
		if !errors.Is(err, errApart) { // it says nothing of the other nodes in the state
			refused = errors.Join(refused, err)
		}
	}
	d.g.reportRefusal(peers)
	return refused
}

// reportRefusal passes the live nodes of another cluster to Config.Refused. It also forgets their
// addresses, so that only Seeds and Known lead there again. Otherwise a cluster would forever dial
// a server that has left it for another, which would take that for a claim to its address.
func (g *Gossip) reportRefusal(peers []*memberlist.Node) {
	var nodes []Member
	g.mu.Lock()
	for _, n := range peers {
		m, err := member(n)
		if err == nil && n.State == memberlist.StateAlive && !m.Meta.Cluster.IsZero() &&
			!g.meta.Cluster.IsZero() {
			nodes = append(nodes, m)
			delete(g.join.ever, m.Gossip)
		}
	}
	seeds := slices.Concat(slices.Collect(maps.Values(g.join.resolved))...)
	g.mu.Unlock()
	if len(nodes) > 0 && g.cfg.Refused != nil {
		slices.SortFunc(nodes, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
		g.cfg.Refused(nodes, seeds)
	}
}

func (d delegate) NotifyConflict(existing, other *memberlist.Node) { d.g.conflict(existing, other) }

// quiet logs memberlist's lines at debug level. We log what matters ourselves.
type quiet struct{ l *slog.Logger }

func (q quiet) Write(p []byte) (int, error) {
	q.l.Debug("memberlist: " + strings.TrimSpace(string(p)))
	return len(p), nil
}
