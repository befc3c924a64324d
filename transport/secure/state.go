package secure

import (
	"crypto/x509"
	"fmt"
	"time"
)

// The kinds of a State.
const (
	KindOwn       = "own"       // the certificate of --tls, with its chain
	KindAuthority = "authority" // the authority that signed it
	KindWeb       = "web"       // the certificate of --web-tls
	KindACME      = "acme"      // a certificate of --acme
	KindHTTP      = "http"      // the certificate of --http-tls
	KindToken     = "token"     // the file of --admin-token-file
)

// State describes a certificate or a token that a process uses.
type State struct {
	Kind, Path string
	// The dates of the files in use. Of a chain, they are those of the certificate that expires
	// first. They are zero for a token, and while no certificate could be read at all.
	NotBefore, NotAfter time.Time
	// Failed says why the files now on disk are not in use. It is "" if they are.
	Failed string
	// Of KindACME, Name is the host, Failed says why its order has failed, and Advice what to do.
	Name, Advice string
}

// A certificate is expiring in the last fifth of its lifetime, and at most 14 days ahead. Automatic
// authorities renew when a half or a third is left. With a larger share, or a fixed time, a cluster
// whose renewals work would be reported again and again.
const (
	expiringShare = 5
	expiringMost  = 14 * day
	day           = 24 * time.Hour
)

// WarnFrom returns the time from which the certificate is expiring. It is zero without dates.
func (s State) WarnFrom() time.Time {
	life := s.NotAfter.Sub(s.NotBefore)
	if s.Kind == KindOwn {
		life = withoutBackdating(life)
	}
	return s.NotAfter.Add(-min(life/expiringShare, expiringMost))
}

// withoutBackdating returns the time for which sign was asked, given that between a certificate's
// dates. Otherwise a short certificate would be near its end from the start.
func withoutBackdating(life time.Duration) time.Duration {
	if life > earlier {
		return life - earlier
	}
	return life
}

// Expiring reports whether the certificate is about to expire, has expired, or is not valid yet.
func (s State) Expiring(now time.Time) bool {
	return !s.NotAfter.IsZero() && (now.Before(s.NotBefore) || !now.Before(s.WarnFrom()))
}

// Expiry returns a text such as "expires in 3 hours, on 2030-01-02 15:04:05", with the time in UTC.
// It is "" without dates.
func (s State) Expiry(now time.Time) string {
	left, when := s.NotAfter.Sub(now), s.NotAfter.UTC().Format(time.DateTime)
	switch {
	case s.NotAfter.IsZero():
		return ""
	case left <= 0:
		return "expired on " + when
	case now.Before(s.NotBefore):
		return "is valid only from " + s.NotBefore.UTC().Format(time.DateTime)
	}
	return fmt.Sprintf("expires in %s, on %s", roughly(left), when)
}

// roughly rounds down, to the largest unit of which there are at least two.
func roughly(d time.Duration) string {
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days", d/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d hours", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d minutes", d/time.Minute)
	}
	return "less than 2 minutes"
}

// stateOf returns the state of a chain, which is not empty.
func stateOf(kind, path string, chain []*x509.Certificate) State {
	c := firstToExpire(chain)
	return State{Kind: kind, Path: path, NotBefore: c.NotBefore, NotAfter: c.NotAfter}
}

func firstToExpire(chain []*x509.Certificate) *x509.Certificate {
	first := chain[0]
	for _, c := range chain {
		if c.NotAfter.Before(first.NotAfter) {
			first = c
		}
	}
	return first
}
