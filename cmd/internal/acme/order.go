package acme

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/sleep"
)

// A restored copy of a cluster has its names, but DNS still leads to the original. Its orders would
// fail, and use up the original's rate limits.
var onHold = &obstacle{"the cluster is on hold after a restore", "end the hold with resume"}

// beginOrders starts as many of the orders that are due as may run.
func (m *Manager) beginOrders(ctx context.Context, orders *sync.WaitGroup) (*obstacle, error) {
	due := m.pickDue()
	if len(due) == 0 {
		return nil, nil
	}
	if held, err := m.vault.IsHeld(ctx); err != nil || held {
		return onHold, err
	}
	for _, h := range due {
		m.setOrdering(h, true)
		orders.Go(func() {
			defer m.setOrdering(h, false)
			if err := m.tryOrder(ctx, h); err != nil && ctx.Err() == nil {
				m.cfg.Logger.Warn("cannot order a certificate", "name", h.name, "error", err)
			}
		})
	}
	return nil, nil
}

func (m *Manager) pickDue() (due []*host) {
	m.mu.Lock()
	defer m.mu.Unlock()
	free, now := maxOrders, time.Now()
	for _, h := range m.hosts {
		if h.ordering {
			free--
		} else if h.isDue(now) {
			due = append(due, h)
		}
	}
	// Processes rarely meet at a lock, and names that keep failing do not delay the others.
	rand.Shuffle(len(due), func(i, j int) { due[i], due[j] = due[j], due[i] })
	slices.SortStableFunc(due, func(a, b *host) int { return a.countFailures() - b.countFailures() })
	return due[:min(len(due), free)]
}

func (m *Manager) setOrdering(h *host, ordering bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h.ordering = ordering
}

// tryOrder orders a certificate unless another process does, or has just done so. Its errors are
// those of the vault.
func (m *Manager) tryOrder(ctx context.Context, h *host) error {
	key := m.prefix + h.name
	locked, unlock, err := m.locks.tryLock(ctx, key)
	if unlock == nil {
		return err
	}
	defer unlock()
	e, err := m.vault.GetLatest(locked, key)
	if err != nil {
		return err
	}
	old := decodeRecord(e)
	m.adopt(h, old)
	m.mu.Lock()
	due, deployment := h.isDue(time.Now()), h.deployment
	m.mu.Unlock()
	if !due {
		return nil
	}
	m.cfg.Logger.Info("ordering a certificate", "name", h.name)
	text, err := m.issuer.Load().order(locked, h.name)
	if err == nil {
		return m.keepCertificate(ctx, h, &record{PEM: text, pair: parsePair(text)})
	} else if locked.Err() != nil { // whoever has the lock now goes on
		return nil
	}
	failed := old.addFailure(err, deployment)
	reason, advice := failed.Failure.explain()
	m.cfg.Logger.Warn("cannot order a certificate", "name", h.name, "error", reason,
		"advice", advice)
	// A Put could replace the certificate of a process that has taken the lock meanwhile.
	if e, _, err = m.vault.Swap(locked, key, old.version, failed.encode()); err == nil {
		m.adopt(h, decodeRecord(e))
	}
	return err
}

// keepCertificate stores a new certificate, however long the vault is away: a CA issues only a few
// for a name each week.
func (m *Manager) keepCertificate(ctx context.Context, h *host, r *record) error {
	m.cfg.Logger.Info("a certificate has been issued", "name", h.name,
		"expires", r.pair.Leaf.NotAfter.UTC().Format(time.DateTime))
	r.version = 2 // no entry has an even one
	m.adopt(h, r)
	writing, cancel := outlast(ctx)
	defer cancel()
	for {
		err := m.vault.Put(writing, m.prefix+h.name, r.encode())
		if err == nil || sleep.For(ctx, roundTime) != nil {
			return err
		}
	}
}
