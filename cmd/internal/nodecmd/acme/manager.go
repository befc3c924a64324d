package acme

import (
	"context"
	"crypto/x509"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/secure"
)

// DefaultDirectory is that of Let's Encrypt.
const DefaultDirectory = certmagic.LetsEncryptProductionCA

const (
	roundTime  = 500 * time.Millisecond
	maxRereads = 50 // records in a round
	// rereadTime bounds how long a process misses a certificate that another has renewed early.
	rereadTime = time.Minute
	// maxOrders bounds the concurrent orders of one process. Each round begins at most one, making
	// two a second. The CA has its own rate limits too.
	maxOrders   = 8
	discardTime = 24 * time.Hour
	sitesPrefix = "sites/"
)

// Config is that of a Manager.
type Config struct {
	Directory, Email string
	// Hosts and ConsoleHost, which may be empty, get certificates whatever is deployed.
	Hosts       []string
	ConsoleHost string
	// Sites returns those of the Workers, or nil while they are unknown. Default: there are none.
	Sites        func() *plan.Sites
	Site         *secure.Site // of --web-tls, or nil
	Copies       string       // a directory; default: none are kept
	Addr         *net.TCPAddr // of the web port, which is open
	HasPlainPort bool
	Logger       *slog.Logger

	roots *x509.CertPool                                  // of the CA's HTTPS, for tests. Default: those of the system.
	dial  func(context.Context, string) (net.Conn, error) // of probes, for tests
}

// Manager keeps the certificates of a web port. It is safe for concurrent use.
type Manager struct {
	cfg    Config
	copies copies
	issuer atomic.Pointer[issuer] // nil until Run

	// Set by Run.
	vault          store
	locks          *locks
	prefix         string // of the records' keys. It names the CA, so another one issues everything anew.
	generationRead time.Time
	rekeyed        atomic.Bool // the process has begun a generation by itself, which it does only once

	saving sync.Mutex // orders the changes of copies; taken before mu

	mu         sync.Mutex
	hosts      map[string]*host
	sites      *plan.Sites // that hosts follow; nil while they are those of the copies
	uncovered  []string
	generation string    // see Rekey
	blocked    *obstacle // why nothing can be ordered
}

type obstacle struct{ reason, advice string }

func blameVault(err error) *obstacle {
	return &obstacle{"the cluster cannot store it: " + err.Error(),
		"start the nodes that are down, and free their disks"}
}

// New returns a Manager that serves the copies on disk, and nothing else until it runs.
func New(c Config) *Manager {
	if c.Sites == nil {
		none := new(plan.Sites)
		c.Sites = func() *plan.Sites { return none }
	}
	if c.dial == nil {
		c.dial = dialName
	}
	m := &Manager{cfg: c, copies: copies(c.Copies), hosts: map[string]*host{}}
	saved, err := m.copies.load()
	m.warnOfCopies(err)
	for name, pair := range saved {
		m.hosts[name] = &host{name: name, serving: pair}
	}
	return m
}

// Run orders and renews certificates until ctx ends. Call it once. m may be nil.
func (m *Manager) Run(ctx context.Context, s ops.Sender) {
	if m != nil {
		m.run(ctx, vault.NewClient(s, vault.ACME))
	}
}

func (m *Manager) run(ctx context.Context, s store) {
	m.vault, m.locks = s, &locks{vault: s, seen: map[string]sighting{}}
	i := newIssuer(ctx, &m.cfg, m.locks, m.getGeneration)
	defer i.cache.Stop()
	m.prefix = sitesPrefix + i.ordering.IssuerKey() + "/"
	m.issuer.Store(i)
	var orders sync.WaitGroup
	defer orders.Wait()
	orders.Go(func() { m.followAdvice(ctx) })

	var discarded time.Time
	for starting := true; ctx.Err() == nil; _ = sleep.For(ctx, roundTime) {
		sites := m.cfg.Sites()
		if sites == nil {
			continue
		}
		m.follow(sites)
		rekeyed, err := m.readGeneration(ctx)
		if rekeyed {
			orders.Go(func() { m.retireAccounts(ctx) })
		}
		if err == nil {
			err = m.readRecords(ctx, starting)
		}
		var blocked *obstacle
		if err == nil {
			starting = false
			m.beginProbes(ctx, &orders)
			blocked, err = m.beginOrder(ctx, &orders)
		}
		if err != nil {
			blocked = blameVault(err)
		} else if time.Since(discarded) > discardTime {
			discarded = time.Now()
			orders.Go(func() { m.discardRecords(ctx) })
		}
		if ctx.Err() == nil {
			m.setBlocked(blocked)
		}
	}
}

// follow makes the hosts those that are wanted now.
func (m *Manager) follow(sites *plan.Sites) {
	wanted, uncovered := m.cfg.listWanted(sites, m.cfg.Site.Covers)
	m.saving.Lock()
	defer m.saving.Unlock()
	var dropped []string
	m.mu.Lock()
	for name := range m.hosts {
		if !wanted[name] {
			delete(m.hosts, name)
			dropped = append(dropped, name)
		}
	}
	for name := range wanted {
		if m.hosts[name] == nil {
			m.hosts[name] = &host{name: name, generation: m.generation}
		} else if m.sites != nil && m.sites.Deployment != sites.Deployment {
			m.hosts[name].noteDeployment()
		}
	}
	before := m.uncovered
	m.sites, m.uncovered = sites, uncovered
	m.mu.Unlock()
	for _, name := range dropped {
		m.warnOfCopies(m.copies.remove(name))
	}
	if len(uncovered) > 0 && !slices.Equal(before, uncovered) {
		m.cfg.Logger.Warn("no certificate covers a wildcard route", "hosts", uncovered,
			"advice", wildcard.advice)
	}
}

// readRecords reads those of new hosts, and some that another process may have changed. At the
// start of the process, a failure counts as old: a restart retries at once.
func (m *Manager) readRecords(ctx context.Context, starting bool) error {
	var unread, others []*host
	m.mu.Lock()
	now := time.Now()
	for h := range maps.Values(m.hosts) {
		if h.record == nil {
			unread = append(unread, h)
		} else if !h.ordering && (h.needsCertificate(now) || len(h.record.Retired) > 0 ||
			now.Sub(h.looked) > rereadTime) {
			others = append(others, h)
		}
	}
	slices.SortFunc(others, func(a, b *host) int { return a.looked.Compare(b.looked) })
	m.mu.Unlock()
	for _, h := range append(unread, others[:min(len(others), maxRereads)]...) {
		e, err := m.vault.Get(ctx, m.prefix+h.name)
		if err != nil {
			return err
		}
		m.adopt(h, decodeRecord(e))
		if starting {
			m.mu.Lock()
			h.changed = time.Time{}
			m.mu.Unlock()
		}
	}
	return nil
}

// adopt serves the certificate of a record, and keeps a copy of it.
func (m *Manager) adopt(h *host, r *record) {
	m.saving.Lock()
	defer m.saving.Unlock()
	m.mu.Lock()
	isNew := h.adopt(r, time.Now()) && m.hosts[h.name] == h
	m.mu.Unlock()
	if isNew {
		m.warnOfCopies(m.copies.save(h.name, r.PEM))
	}
}

func (m *Manager) warnOfCopies(err error) {
	if err != nil {
		m.cfg.Logger.Warn("cannot keep a copy of a certificate", "error", err,
			"effect", "after a restart, handshakes fail until the cluster answers")
	}
}

func (m *Manager) setBlocked(o *obstacle) {
	m.mu.Lock()
	before := m.blocked
	m.blocked = o
	m.mu.Unlock()
	if o != nil && (before == nil || before.advice != o.advice) {
		m.cfg.Logger.Warn("cannot order certificates", "error", o.reason, "advice", o.advice)
	}
}

// discardRecords deletes the records of names that this process does not serve, once they have no
// valid certificate. Until then, a Worker that returns needs no order.
func (m *Manager) discardRecords(ctx context.Context) {
	keys, _ := m.vault.List(ctx, m.prefix) // after an error, they stay for another day
	for _, key := range keys {
		m.mu.Lock()
		wanted := m.hosts[strings.TrimPrefix(key, m.prefix)] != nil
		m.mu.Unlock()
		if wanted {
			continue
		}
		e, err := m.vault.Get(ctx, key)
		r := decodeRecord(e)
		if e != nil && (r.pair == nil || time.Now().After(r.pair.Leaf.NotAfter)) {
			_, _, err = m.vault.Swap(ctx, key, r.version, nil)
		}
		if err != nil {
			return
		}
	}
}
