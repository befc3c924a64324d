package acme

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/hedge"
)

// After a failed challenge, each process keeps sending a probe to the name. The process at which
// one arrives knows that DNS leads to it now, and orders. Asking the CA in its place would use up
// the few failures that it allows.
//
// A probe has a token from the name's record, and needs no response. So it also works at port 443,
// where the handshake fails: the token is among the protocols that the client offers.
const (
	probePause  = 4 * time.Second
	probeTime   = 3 * time.Second
	maxProbes   = 16 // that a round begins
	probeMarker = "ringfence-probe-"
	probePath   = "/.well-known/acme-challenge/" + probeMarker // proxies let that path pass
)

// beginProbes probes the names that have waited longest.
func (m *Manager) beginProbes(ctx context.Context, running *sync.WaitGroup) {
	m.mu.Lock()
	defer m.mu.Unlock()

	var due []*host
	now := time.Now()
	for _, h := range m.hosts {
		if h.isUnreached() && h.needsCertificate(now) && now.Sub(h.probed) >= probePause {
			due = append(due, h)
		}
	}
	slices.SortFunc(due, func(a, b *host) int { return a.probed.Compare(b.probed) })

	for _, h := range due[:min(len(due), maxProbes)] {
		h.probed = now
		token := h.record.Failure.Token
		running.Go(func() { m.probe(ctx, "http://"+h.name, token) })
		running.Go(func() { m.probe(ctx, "https://"+h.name, token) })
	}
}

// probe uses no proxy, follows no redirect and reads no body: only the name's own addresses get it.
func (m *Manager) probe(ctx context.Context, origin, token string) {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()

	t := &http.Transport{DisableKeepAlives: true,
		// The Transport would let a dial outlive its request.
		DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
			return m.cfg.dial(ctx, addr)
		},
		// Like the CA, it takes any certificate. It sends no secret, and believes no response.
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true,
			NextProtos: []string{"http/1.1", probeMarker + token}},
		TLSHandshakeTimeout: probeTime}
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, origin+probePath+token, nil)
	if err != nil {
		return
	}
	if r, err := t.RoundTrip(q); err == nil {
		r.Body.Close()
	}
}

// dialName leaves out link-local addresses. A deployer chooses the name, and a cloud has its
// credentials there.
func dialName(ctx context.Context, addr string) (net.Conn, error) {
	name, port, _ := net.SplitHostPort(addr) // net/http has added one
	ips, err := net.DefaultResolver.LookupHost(ctx, name)
	ips = slices.DeleteFunc(ips, func(text string) bool {
		ip, err := netip.ParseAddr(text)
		return err != nil || ip.Unmap().IsLinkLocalUnicast() || ip.IsUnspecified()
	})
	if len(ips) == 0 {
		return nil, fmt.Errorf("%s has no address: %v", name, err)
	}

	return hedge.DialFirst(ctx, ips, func(ctx context.Context, ip string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(ip, port))
	})
}

// noteProbe reports whether a text that has come for a name is that of a probe.
func (m *Manager) noteProbe(name, text, prefix string) bool {
	token, ok := strings.CutPrefix(text, prefix)
	if !ok {
		return false
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if h := m.hosts[name]; h != nil && h.isUnreached() && h.record.Failure.Token == token {
		h.sign = signProbe
	}
	return true
}
