package acme

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/transport/secure"
)

// maxNamed is the number of names whose trouble is reported one by one.
const maxNamed = 10

var wildcard = obstacle{"--acme gets no wildcard certificates",
	"give --web-tls a certificate for it, or list the names that it serves with --acme-host"}

// States describes the names that are in trouble, and of the others the certificate that expires
// first. A nil Manager has none.
func (m *Manager) States() (all []secure.State) {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var first secure.State
	for _, name := range m.uncovered {
		all = append(all, secure.State{Kind: secure.KindACME, Name: name, Failed: wildcard.reason,
			Advice: wildcard.advice})
	}
	now := time.Now()
	for _, name := range slices.Sorted(maps.Keys(m.hosts)) {
		s := m.describe(m.hosts[name], now)
		if s.Failed != "" {
			if all = append(all, s); len(all) <= maxNamed {
				continue
			}
			s.Failed, s.Advice = "", "" // its expiry still counts
		}
		if !s.NotAfter.IsZero() && (first.NotAfter.IsZero() || s.NotAfter.Before(first.NotAfter)) {
			first = s
		}
	}
	if more := len(all) - maxNamed; more > 0 {
		all = append(all[:maxNamed], secure.State{Kind: secure.KindACME,
			Name: fmt.Sprintf("other names (%d)", more), Failed: "see the log",
			Advice: "correct the names above first"})
	}
	if !first.NotAfter.IsZero() {
		all = append(all, first)
	}
	return all
}

func (m *Manager) describe(h *host, now time.Time) secure.State {
	s := secure.State{Kind: secure.KindACME, Name: h.name}
	if h.serving != nil {
		s.NotBefore, s.NotAfter = h.serving.Leaf.NotBefore, h.serving.Leaf.NotAfter
	}
	switch {
	case !h.needsCertificate(now), h.record == nil && h.serving != nil:
	case m.blocked != nil:
		s.Failed, s.Advice = m.blocked.reason, m.blocked.advice
	case h.unstored != nil:
		o := blameVault(h.unstored)
		s.Failed, s.Advice = o.reason, o.advice
	case h.record != nil && h.record.Failure != nil:
		s.Failed, s.Advice = h.record.Failure.explain()
	}
	return s
}

// ListNames returns a name for which a handshake succeeds, or "". It also returns the names that
// still wait for their first order. States has those whose order has failed.
func (m *Manager) ListNames() (served string, waiting []string) {
	var wanted map[string]bool // it may be ahead of the hosts, just after a deployment
	if sites := m.cfg.Sites(); sites != nil {
		wanted, _ = m.cfg.listWanted(sites, m.cfg.Site.Covers)
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	now := time.Now()
	for name := range wanted {
		if h := m.hosts[name]; h != nil && h.serving != nil {
			served = max(served, name)
		} else if h == nil || m.describe(h, now).Failed == "" {
			waiting = append(waiting, name)
		}
	}
	slices.Sort(waiting)
	return served, waiting
}
