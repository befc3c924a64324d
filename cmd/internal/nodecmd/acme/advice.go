package acme

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

// The CA says how long its advice holds. Let's Encrypt wants to be asked at least twice a day.
const (
	minAdvicePause  = 10 * time.Second
	maxAdvicePause  = 6 * time.Hour
	noAdvicePause   = time.Hour // after an error, or if the CA gives none
	adviceTime      = time.Minute
	betweenRequests = 100 * time.Millisecond
)

// followAdvice asks the CA when to renew each certificate, as RFC 9773 describes, until ctx ends.
// Only that shows that the CA has revoked one.
func (m *Manager) followAdvice(ctx context.Context) {
	for pause := roundTime; sleep.For(ctx, pause) == nil; {
		pause = roundTime
		m.revokeRetired(ctx)
		if h, pair := m.pickUnadvised(); h != nil {
			m.askAdvice(ctx, h, pair)
			pause = betweenRequests
		}
	}
}

func (m *Manager) pickUnadvised() (*host, *tls.Certificate) {
	m.mu.Lock()
	defer m.mu.Unlock()

	now := time.Now()
	for _, h := range m.hosts {
		if r := h.record; r != nil && r.pair != nil && now.After(h.advice.next) &&
			now.Before(r.pair.Leaf.NotAfter) {
			return h, r.pair
		}
	}
	return nil, nil
}

func (m *Manager) askAdvice(ctx context.Context, h *host, pair *tls.Certificate) {
	ctx, cancel := context.WithTimeout(ctx, adviceTime)
	defer cancel()
	info, err := m.issuer.Load().answering.GetRenewalInfo(ctx,
		certmagic.Certificate{Certificate: *pair})

	m.mu.Lock()
	defer m.mu.Unlock()
	if !h.serving.Leaf.Equal(pair.Leaf) {
		return
	}
	if err != nil {
		h.advice.next = time.Now().Add(noAdvicePause)
		return
	}

	pause := maxAdvicePause
	if info.RetryAfter != nil {
		pause = min(max(time.Until(*info.RetryAfter), minAdvicePause), pause)
	}
	h.advice.next = time.Now().Add(pause)
	if end := info.SuggestedWindow.End; !end.Equal(h.advice.end) {
		h.advice.end, h.advice.at = end, info.SelectedTime
	}
}
