package acme

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// A restored copy of a cluster has its names, but DNS still leads to the original. Its orders would
// fail, and use up the original's rate limits.
var onHold = &obstacle{"the cluster is on hold after a restore", "end the hold with resume"}

// beginOrder starts an order if one is due. One in a round is faster than a public CA's rate limits
// allow for long, and bursts can deadlock Pebble.
func (m *Manager) beginOrder(ctx context.Context, orders *sync.WaitGroup) (*obstacle, error) {
	h := m.pickDue()
	if h == nil {
		return nil, nil
	}
	if held, err := m.vault.IsHeld(ctx); err != nil || held {
		return onHold, err
	}
	m.mu.Lock()
	h.ordering = true
	m.mu.Unlock()
	orders.Go(func() {
		err := m.tryOrder(ctx, h)
		m.mu.Lock()
		before := h.unstored
		h.ordering, h.unstored = false, err
		m.mu.Unlock()
		if err != nil && before == nil && ctx.Err() == nil { // each round tries again
			m.cfg.Logger.Warn("cannot order a certificate", "name", h.name, "error", err)
		}
	})
	return nil, nil
}

// pickDue returns nil if no order is due, or too many are running.
func (m *Manager) pickDue() *host {
	m.mu.Lock()
	defer m.mu.Unlock()
	var due []*host
	running, now := 0, time.Now()
	for _, h := range m.hosts {
		if h.ordering {
			running++
		} else if h.isDue(now) {
			due = append(due, h)
		}
	}
	if len(due) == 0 || running >= maxOrders {
		return nil
	}
	// Processes rarely meet at a lock, and names that keep failing do not delay the others.
	rand.Shuffle(len(due), func(i, j int) { due[i], due[j] = due[j], due[i] })
	return slices.MinFunc(due,
		func(a, b *host) int { return a.countFailures() - b.countFailures() })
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
	due, sign, generation := h.isDue(time.Now()), h.sign, h.generation
	var replaced []byte // only a CA that gives advice knows the field, and only for one account
	if !h.advice.end.IsZero() && old.pair != nil && old.Generation == generation {
		replaced = old.PEM
	}
	m.mu.Unlock()
	if !due {
		return nil
	}
	m.cfg.Logger.Info("ordering a certificate", "name", h.name)
	text, err := m.issuer.Load().order(locked, h.name, replaced)
	if err == nil {
		r := &record{PEM: text, Generation: generation, Retired: old.Retired, pair: parsePair(text)}
		if old.pair != nil && old.Generation != generation {
			r.Retired = append(slices.Clip(r.Retired), old.PEM)
		}
		return m.keepCertificate(ctx, h, r)
	} else if locked.Err() != nil { // the lock's new holder goes on
		return nil
	}
	if m.isAccountGone(locked, generation, err) && !m.rekeyed.Swap(true) {
		return m.beginGeneration(locked, generation)
	}

	failed := old.addFailure(err, sign)
	reason, advice := failed.Failure.explain()
	m.cfg.Logger.Warn("cannot order a certificate", "name", h.name, "error", reason,
		"advice", advice)
	// A Put could replace the certificate of a process that has taken the lock meanwhile.
	if e, _, err = m.vault.Swap(locked, key, old.version, failed.encode()); err == nil {
		m.adopt(h, decodeRecord(e))
	}
	return err
}

// storeWait is how long a new certificate waits for the vault before it is served all the same.
const storeWait = 5 * time.Second

// keepCertificate stores a new certificate, however long the vault is away: a CA issues only a few
// for a name each week. It is first stored and then served. Otherwise a stop or a backup that
// follows the first handshake could miss it.
func (m *Manager) keepCertificate(ctx context.Context, h *host, r *record) error {
	m.cfg.Logger.Info("a certificate has been issued", "name", h.name,
		"expires", r.pair.Leaf.NotAfter.UTC().Format(time.DateTime))
	key, value := m.prefix+h.name, r.encode()
	writing, cancel := outlast(ctx)
	defer cancel()

	first, endFirst := context.WithTimeout(writing, storeWait)
	err := m.vault.Put(first, key, value)
	endFirst()
	r.version = 2 // no entry has an even one
	m.adopt(h, r)

	for err != nil && sleep.For(ctx, roundTime) == nil {
		err = m.vault.Put(writing, key, value)
	}
	return err
}
