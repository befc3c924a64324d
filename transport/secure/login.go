package secure

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/hedge"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Login secures the connections of a token's holder. It keeps its key and certificate in memory,
// and enrols again when half of the certificate's life is over. It implements tcp.Security, and is
// safe for concurrent use.
type Login struct {
	token *AccessToken
	addrs func() []string
	dial  func(ctx context.Context, addr string) (net.Conn, error)

	mu        sync.Mutex // held during an enrolment
	with      *credentials
	enrolment *Enrolment
	// These are by this machine's time of day, which goes on while a laptop sleeps, and need not
	// agree with the node's.
	renew, expires time.Time
}

// renewPause is the time between two attempts to renew a certificate that is still valid.
const renewPause = time.Minute

// NewLogin returns a Login that enrols at the first of addrs that answers. dial may be nil for TCP.
func NewLogin(t *AccessToken, addrs func() []string,
	dial func(context.Context, string) (net.Conn, error)) *Login {
	if dial == nil {
		dial = hedge.Dial
	}
	return &Login{token: t, addrs: addrs, dial: dial}
}

// Refresh enrols, unless the certificate is recent. A node's refusal is a *transport.Refused.
func (l *Login) Refresh(ctx context.Context) error {
	_, err := l.refresh(ctx)
	return err
}

// Last returns the last enrolment, or nil before the first. The caller must not change it.
func (l *Login) Last() *Enrolment {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.enrolment
}

func (l *Login) refresh(ctx context.Context) (*credentials, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now().Round(0)
	if now.Before(l.renew) {
		return l.with, nil
	}
	addrs := l.addrs()
	err := transport.TryEach(ctx, addrs, func(ctx context.Context, addr string) error {
		if err := l.enrol(ctx, addr); err != nil {
			return fmt.Errorf("%s: %w", addr, err)
		}
		return nil
	})
	if err != nil && now.Before(l.expires) {
		l.renew, err = now.Add(min(renewPause, l.expires.Sub(now))), nil
	}
	return l.with, err
}

func (l *Login) enrol(ctx context.Context, addr string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	nc, err := l.dial(ctx, addr)
	if err != nil {
		return err
	}
	e, err := Enrol(ctx, nc, l.token, key, false)
	if err != nil {
		return err
	}
	with, err := e.parse(key)
	if err != nil {
		return err
	}
	now, life := time.Now().Round(0), with.Leaf.NotAfter.Sub(with.Leaf.NotBefore)-earlier
	l.with = with
	l.enrolment = e
	l.renew = now.Add(life / 2)
	l.expires = now.Add(life)
	return nil
}

func (e *Enrolment) parse(key *ecdsa.PrivateKey) (*credentials, error) {
	authorities, err := file{"the CA that the node has sent", e.Authorities}.certificates()
	if len(authorities) == 0 {
		return nil, err
	}
	chain, err := file{"the certificate that the node has sent", e.Certificate}.certificates()
	if err != nil {
		return nil, err
	}
	c := &credentials{authorities: x509.NewCertPool()}
	for _, one := range authorities {
		c.authorities.AddCert(one)
	}
	c.Leaf, c.PrivateKey, c.Certificate.Certificate = chain[0], key, [][]byte{chain[0].Raw}
	c.id, err = identityOf(c.Leaf)
	return c, err
}

// Client implements tcp.Security.
func (l *Login) Client(nc net.Conn) (net.Conn, tcp.Principal, error) {
	ctx, cancel := context.WithTimeout(context.Background(), enrolTime)
	defer cancel()
	with, err := l.refresh(ctx)
	if err != nil {
		return nil, tcp.Principal{}, err
	}
	return with.connect(nc)
}

// Server implements tcp.Security.
func (l *Login) Server(net.Conn) (net.Conn, tcp.Principal, error) {
	return nil, tcp.Principal{}, errors.New("the holder of a token accepts no connections")
}
