package secure

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/transport"
)

// check returns the peer's identity, or a *transport.Refused. Its text may be shown on both ends.
func (c *credentials) check(chain []*x509.Certificate, use x509.ExtKeyUsage) (Identity, error) {
	id, err := c.peer(chain, use)
	if err != nil {
		return Identity{}, refuse("%v", err)
	}
	return id, nil
}

func refuse(format string, args ...any) error {
	return &transport.Refused{Code: transport.CodeUntrusted, Text: fmt.Sprintf(format, args...),
		Handshake: true}
}

func (c *credentials) peer(chain []*x509.Certificate, use x509.ExtKeyUsage) (Identity, error) {
	if len(chain) == 0 {
		return Identity{}, errors.New("no certificate was presented: connect with --tls DIR")
	}
	id, err := identityOf(chain[0])
	if err != nil {
		return id, err
	}
	if _, err := c.verify(chain, use); err != nil {
		return id, err
	}
	if id.Cluster != c.id.Cluster {
		return id, fmt.Errorf(
			"the certificate %s is not for the cluster %s: "+
				"check the address and the directory of --tls", id, c.id)
	}
	return id, nil
}

// verify checks dates and signatures. It returns the path to an authority that lasts longest.
func (c *credentials) verify(chain []*x509.Certificate,
	use x509.ExtKeyUsage) ([]*x509.Certificate, error) {
	leaf, now := chain[0], time.Now()
	switch {
	case now.After(leaf.NotAfter):
		return nil, fmt.Errorf("the certificate %s expired on %s: issue a new one", name(leaf),
			leaf.NotAfter.Format(time.DateTime))
	case now.Before(leaf.NotBefore):
		return nil, fmt.Errorf("the certificate %s is valid only from %s: check the clocks",
			name(leaf), leaf.NotBefore.Format(time.DateTime))
	}
	o := x509.VerifyOptions{Roots: c.authorities, Intermediates: x509.NewCertPool(),
		CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{use}}
	for _, one := range chain[1:] {
		o.Intermediates.AddCert(one)
	}
	valid, err := leaf.Verify(o)
	invalid, _ := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case err == nil:
	case invalid.Cert != nil && invalid.Reason == x509.IncompatibleUsage:
		return nil, fmt.Errorf("the certificate %s lacks a usage: issue it for both "+
			"`server auth` and `client auth` (%w)", name(leaf), err)
	case invalid.Cert != nil && invalid.Reason == x509.Expired:
		return nil, fmt.Errorf("the authority of the certificate %s has expired: make a new "+
			"one with `cert init --renew` (%w)", name(leaf), err)
	default:
		return nil, fmt.Errorf("the certificate %s is not signed by any authority in the %s "+
			"of %s: issue it with the cluster's authority, or add its own to that file (%w)",
			name(leaf), authorityFile, c.id, err)
	}
	return slices.MaxFunc(valid, func(a, b []*x509.Certificate) int {
		return firstToExpire(a).NotAfter.Compare(firstToExpire(b).NotAfter)
	}), nil
}

func name(c *x509.Certificate) string {
	if len(c.URIs) > 0 {
		return c.URIs[0].String()
	}
	return c.Subject.String()
}
