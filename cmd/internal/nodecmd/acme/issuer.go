package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"
	protocol "github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap"
)

// orderTime limits an order. A CA needs some seconds.
const orderTime = 3 * time.Minute

// raiseRate lets certmagic begin an order in each round. Its own rate is half of that. The variable
// is global, so it stays as it is in a process without --acme.
var raiseRate = sync.OnceFunc(func() { certmagic.RateLimitEvents = 20 })

// issuer is certmagic, set up for one CA.
type issuer struct {
	cache    *certmagic.Cache // stays empty
	ordering *certmagic.ACMEIssuer
	// These answer challenges. Visitors reach them, so they read cheaply and log no warnings.
	answering *certmagic.ACMEIssuer
	alpn      *certmagic.Config

	retryAfter atomic.Pointer[string] // of the last response that has refused for the moment
}

// maxWait bounds what a Retry-After can ask for.
const maxWait = 24 * time.Hour

// busyError is that of an order which the CA wants repeated later.
type busyError struct {
	error
	wait time.Duration
}

func (e *busyError) Unwrap() error { return e.error }

func newIssuer(ctx context.Context, c *Config, l *locks, generation func() string) *issuer {
	raiseRate()
	i := &issuer{cache: certmagic.NewCache(certmagic.CacheOptions{Logger: zap.NewNop(),
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) {
			return nil, errors.ErrUnsupported
		}})}
	_, i.ordering = i.configure(c, watchResponses(adaptLog(c.Logger, slog.LevelWarn), i.noteResponse),
		&storage{vault: l.vault, get: l.vault.GetLatest, locks: l, running: ctx,
			generation: generation})
	i.alpn, i.answering = i.configure(c, adaptLog(c.Logger, slog.LevelDebug),
		&storage{vault: l.vault, get: l.vault.Get, locks: l, running: ctx,
			generation: generation})
	return i
}

func (i *issuer) configure(c *Config, log *zap.Logger,
	s *storage) (*certmagic.Config, *certmagic.ACMEIssuer) {
	magic := certmagic.New(i.cache,
		certmagic.Config{Storage: s, Logger: log, Issuers: []certmagic.Issuer{}})
	// certmagic tries to listen for each challenge, unless the address is in use. So it gets the
	// web port's for both kinds. With any other, it would open a port that nobody has asked for.
	host, _, _ := net.SplitHostPort(c.Addr.String()) // it has both
	if c.Addr.IP.IsUnspecified() {
		host = ""
	}
	o := certmagic.ACMEIssuer{CA: c.Directory, Email: c.Email, Agreed: true, Logger: log,
		ListenHost: host, AltHTTPPort: c.Addr.Port, AltTLSALPNPort: c.Addr.Port,
		DisableHTTPChallenge: !c.HasPlainPort, TrustedRoots: c.roots}
	issuer := certmagic.NewACMEIssuer(magic, o)
	magic.Issuers = []certmagic.Issuer{issuer}
	return magic, issuer
}

// order returns a new chain and its key. replaced is the text of the old ones, or nil.
func (i *issuer) order(ctx context.Context, name string, replaced []byte) (text []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, orderTime)
	defer cancel()

	if replaced != nil {
		text, err = i.renew(ctx, name, replaced)
	}
	if replaced == nil || mayConcernReplaced(err) {
		text, err = i.obtain(ctx, name)
	}

	switch {
	case err != nil:
		return nil, i.addWait(err)
	case parsePair(text) == nil:
		return nil, errors.New("it has sent no certificate for our key")
	}
	return text, nil
}

func (i *issuer) obtain(ctx context.Context, name string) ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificateRequest(rand.Reader,
		&x509.CertificateRequest{DNSNames: []string{name}}, key)
	if err != nil {
		return nil, err
	}
	request, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return nil, err
	}
	if i.ordering.Email != "" { // only this call makes certmagic use the address
		if err := i.ordering.PreCheck(ctx, request.DNSNames, false); err != nil {
			return nil, err
		}
	}
	issued, err := i.ordering.Issue(ctx, request)
	if err != nil {
		return nil, err
	}
	private, err := certmagic.PEMEncodePrivateKey(key)
	return slices.Concat(issued.Certificate, []byte("\n"), private), err
}

func (i *issuer) noteResponse(status int64, h http.Header) {
	if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable {
		i.retryAfter.Store(new(h.Get("Retry-After")))
	}
}

// addWait adds the CA's Retry-After to the error of an order (RFC 8555, section 6.6).
func (i *issuer) addWait(err error) error {
	text := i.retryAfter.Swap(nil)
	p, _ := errors.AsType[protocol.Problem](err)
	if text == nil || p.Type != protocol.ProblemTypeRateLimited &&
		p.Status != http.StatusServiceUnavailable {
		return err
	}

	if seconds, bad := strconv.ParseUint(*text, 10, 31); bad == nil {
		return &busyError{err, max(time.Duration(seconds), 1) * time.Second}
	}
	if at, bad := http.ParseTime(*text); bad == nil {
		return &busyError{err, max(time.Until(at), 0) + time.Second}
	}
	return err
}
