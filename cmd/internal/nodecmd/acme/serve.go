package acme

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	challengeProtocol = "acme-tls/1"
	// awaitTime is how long a handshake waits for a certificate that is on its way. The port allows
	// 10 s.
	awaitTime = 5 * time.Second
)

var errNoCertificate = errors.New("there is no certificate for this name")

// TLSConfig returns the configuration of the web port.
func (m *Manager) TLSConfig() *tls.Config {
	given := m.cfg.Site.Config()
	return &tls.Config{MinVersion: tls.VersionTLS12,
		NextProtos: []string{"h2", "http/1.1", challengeProtocol},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			name := strings.ToLower(hello.ServerName)
			isChallenge := slices.Equal(hello.SupportedProtos, []string{challengeProtocol})
			if i := m.issuer.Load(); isChallenge && i != nil && name != "" {
				return i.alpn.GetCertificate(hello)
			}
			isProbe := func(text string) bool { return m.noteProbe(name, text, probeMarker) }
			if slices.ContainsFunc(hello.SupportedProtos, isProbe) {
				return nil, errNoCertificate
			}
			if !m.cfg.Site.Covers(name) {
				if pair := m.awaitCertificate(hello.Context(), name); pair != nil {
					return pair, nil
				}
			}
			if given == nil {
				return nil, errNoCertificate
			}
			return given.GetCertificate(hello)
		}}
}

// awaitCertificate returns nil if the name has none.
func (m *Manager) awaitCertificate(ctx context.Context, name string) *tls.Certificate {
	for began := time.Now(); ; {
		pair, awaited := m.findCertificate(name)
		if !awaited || time.Since(began) > awaitTime || sleep.For(ctx, 50*time.Millisecond) != nil {
			return pair
		}
	}
}

func (m *Manager) findCertificate(name string) (_ *tls.Certificate, awaited bool) {
	sites := m.cfg.Sites()
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.hosts[name]
	if h != nil && h.serving != nil {
		return h.serving, false
	}
	now := time.Now()
	if h != nil {
		h.noteVisitor(now)
	}
	behind := m.sites == nil || m.sites != sites
	return nil, m.blocked == nil && IsPublic(name) && (behind || h != nil && h.isAwaited(now))
}

// AnswerChallenge reports whether a request was a probe, or a challenge of the CA for an order of
// any process. m may be nil.
func (m *Manager) AnswerChallenge(w http.ResponseWriter, r *http.Request) bool {
	if m == nil || !strings.HasPrefix(r.URL.Path, "/.well-known/") {
		return false
	}
	if m.noteProbe(plan.Host(r.Host), r.URL.Path, probePath) {
		w.WriteHeader(http.StatusNoContent)
		return true
	}

	i := m.issuer.Load()
	return i != nil && i.answering.HandleHTTPChallenge(w, r)
}
