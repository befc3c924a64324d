package gossip

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// Timing and limits of join attempts.
const (
	joinFirst = 100 * time.Millisecond // first retry interval; doubles up to joinAlone
	// joinAlone is the longest retry interval while this node sees no other member, or while other
	// members still have its old address.
	joinAlone   = time.Second
	joinAtOnce  = 32              // concurrent attempts
	resolveTime = 5 * time.Second // timeout for resolving a seed's name
	silentFirst = time.Second     // delay of an isolated node's first warning; then doubles
	silentMost  = 15 * time.Minute
	movedTime   = 30 * time.Second // until every member knows a new address
	// vacantTries is how often a seed is tried quickly after nothing has listened there. The first
	// answer may come from a node that has not founded its cluster yet.
	vacantTries = 3
)

// joiner tracks which addresses are being tried. The mutex of Gossip guards its fields.
type joiner struct {
	// ever has all gossip addresses seen so far. One that Config.Known has named is false, and is
	// tried only while Known names it: a server that has left may found a cluster of its own.
	ever      map[string]bool
	trying    map[string]bool // addresses being tried now
	tried     map[string]bool // seeds that were tried at least once
	allTried  chan struct{}   // closed when tried has all seeds
	err       error           // of the last failed attempt
	contested time.Time       // when another node last had an old address of this one

	resolved map[string][]string // the numeric addresses of each seed
	answers  map[string]Seed     // by numeric address; see Seeds
	vacant   map[string]int      // the quick tries that are left for each seed
}

// SeedsTried returns a channel that is closed when every seed has answered or failed to answer
// once.
func (g *Gossip) SeedsTried() <-chan struct{} { return g.join.allTried }

// rejoin keeps trying the seeds and all known addresses that are not in view, because memberlist
// never reconnects two sides that have forgotten each other. It does not wait for an attempt to
// end: an unresponsive address takes ten seconds to time out, and the next one may be alive.
func (g *Gossip) rejoin(ctx context.Context) {
	wait := joinFirst
	warn := silence{since: time.Now()}
	for {
		targets := g.targets()
		for _, a := range targets {
			go g.try(ctx, a)
		}
		if sleep.For(ctx, wait/2+rand.N(wait/2+1)) != nil {
			return
		}
		if g.settled() {
			wait, warn = g.cfg.Rejoin, silence{}
			continue
		}
		wait = min(2*wait, joinAlone)
		if err := g.JoinError(); err != nil && warn.due(time.Now()) {
			g.warnAlone(err)
		}
	}
}

// watchVacantSeeds tries more often than rejoin the seeds at which nothing listens. A node that
// starts there without its disk and without --join must hear of this cluster before it serves one
// of its own, and it waits only for about a second.
func (g *Gossip) watchVacantSeeds(ctx context.Context) {
	for sleep.For(ctx, joinAlone) == nil {
		g.mu.Lock()
		for a, left := range g.join.vacant {
			if left > 0 && !g.join.trying[a] && !g.inView(a) && len(g.join.trying) < joinAtOnce {
				g.join.vacant[a]--
				g.join.trying[a] = true
				go g.try(ctx, a)
			}
		}
		g.mu.Unlock()
	}
}

// silence schedules the warnings that no other node responds: after a second, and then less and
// less often.
type silence struct {
	since time.Time // start of the current interval; zero before the first
	next  time.Duration
}

func (s *silence) due(now time.Time) bool {
	if s.since.IsZero() {
		s.since = now
	}
	if now.Sub(s.since) < max(s.next, silentFirst) {
		return false
	}
	s.since, s.next = now, min(2*max(s.next, silentFirst), silentMost)
	return true
}

// warnAlone warns that no other node responds. A member also tries the last addresses of the
// others. If all of them have moved, only --join can give it a new one.
func (g *Gossip) warnAlone(err error) {
	g.mu.Lock()
	member := !g.meta.Cluster.IsZero()
	g.mu.Unlock()
	switch {
	case member:
		g.log.Warn("no other member answers where it was", "advice", "if they have new "+
			"addresses, start this node with --join and the new --gossip address of one of them",
			"error", lastLine(err))
	case len(g.cfg.Seeds) > 0:
		attrs := []any{"seeds", strings.Join(g.cfg.Seeds, ","), "error", lastLine(err)}
		if hungUp.MatchString(lastLine(err)) {
			attrs = append(attrs, "advice", "something listens there, but not for this gossip; "+
				"--join needs a node's --gossip port, by default 7421, not that of --listen, and "+
				"all nodes or none must have --tls")
		}
		g.log.Warn("no seed answers; waiting, and trying again", attrs...)
	}
}

// hungUp matches the errors of a seed that has accepted a connection and closed it. memberlist
// keeps only their texts.
var hungUp = regexp.MustCompile(`(EOF|connection reset by peer|broken pipe)$`)

// settled reports whether this node is in touch with others and they have its present address. A
// node that seeks a name is not: its view does not show what becomes of its seeds.
func (g *Gossip) settled() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.alone() && !g.meta.seeksName() && time.Since(g.join.contested) > 2*joinAlone
}

// alone reports whether no other member is in view. The caller must hold the lock.
func (g *Gossip) alone() bool {
	_, self := g.members[g.cfg.Node]
	return len(g.members) == 0 || len(g.members) == 1 && self
}

// targets returns the addresses to try now, and marks them as being tried.
func (g *Gossip) targets() []string {
	var members []string
	if g.cfg.Known != nil {
		members = g.cfg.Known()
	}
	known := slices.Concat(g.cfg.Seeds, members)
	g.mu.Lock()
	defer g.mu.Unlock()
	for a, tries := range g.join.ever {
		if slices.Contains(members, a) {
			g.join.ever[a] = false
		} else if tries {
			known = append(known, a)
		}
	}
	// In a fixed order, the addresses after the first joinAtOnce might never get their turn.
	rand.Shuffle(len(known), func(i, j int) { known[i], known[j] = known[j], known[i] })
	contested := time.Since(g.join.contested) <= 2*joinAlone
	var out []string
	for _, a := range known {
		evenInView := contested || g.meta.seeksName() && slices.Contains(g.cfg.Seeds, a)
		if g.join.trying[a] || g.inView(a) && !evenInView || a == g.addr {
			continue
		}
		if len(g.join.trying) == joinAtOnce {
			break
		}
		g.join.trying[a] = true
		out = append(out, a)
	}
	return out
}

// inView reports whether a member in view has this address. The caller must hold the lock.
func (g *Gossip) inView(addr string) bool {
	for _, m := range g.members {
		if m.Gossip == addr {
			return true
		}
	}
	return false
}

// try joins the node at target, which is HOST:PORT. It tries all addresses of a name at once, so
// that a silent one does not delay the others.
func (g *Gossip) try(ctx context.Context, target string) {
	addrs, err := resolve(ctx, target)
	isSeed := slices.Contains(g.cfg.Seeds, target)
	if isSeed {
		g.noteResolved(target, addrs)
	}
	errs := make([]error, len(addrs))
	var wg sync.WaitGroup
	for i, a := range addrs {
		g.mu.Lock()
		// A seed's name may resolve to this node or to a member in view.
		skip := a != target && (a == g.addr || g.inView(a))
		seeksName := g.meta.seeksName()
		g.mu.Unlock()

		switch {
		case isSeed && seeksName && a != g.addr:
			wg.Go(func() { errs[i] = g.trySeed(a) })
		case !skip:
			wg.Go(func() { errs[i] = g.joinAt(a) })
		}
	}
	wg.Wait()
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.join.trying, target)
	if err = errors.Join(append(errs, err)...); err != nil {
		g.join.err = err
		if isSeed && strings.Contains(err.Error(), "dial tcp") { // memberlist keeps only the text
			g.join.vacant[target] = vacantTries
		}
	}
	if isSeed && !g.join.tried[target] {
		g.join.tried[target] = true
		g.checkTried()
	}
}

// checkTried closes allTried when every seed was tried. The caller must hold the lock, unless g is
// not shared yet.
func (g *Gossip) checkTried() {
	for _, s := range g.cfg.Seeds {
		if !g.join.tried[s] && s != g.addr {
			return
		}
	}
	select {
	case <-g.join.allTried:
	default:
		close(g.join.allTried)
	}
}

// resolve returns the numeric addresses for HOST:PORT.
func resolve(ctx context.Context, target string) ([]string, error) {
	host, port, err := hostPort(target)
	if err != nil {
		return nil, err
	}
	if net.ParseIP(host) != nil {
		return []string{target}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTime)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	var out []string
	for _, ip := range ips {
		out = append(out, net.JoinHostPort(ip.Unmap().String(), strconv.Itoa(port)))
	}
	return out, err
}

// lastLine returns the last of the errors that memberlist has collected, one on each line.
func lastLine(err error) string {
	lines := strings.Split(strings.TrimSpace(err.Error()), "\n")
	return strings.TrimLeft(lines[len(lines)-1], "\t *")
}
