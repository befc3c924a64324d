package secure

import (
	"cmp"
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
	id, err := c.roles.identify(chain[0])
	if err != nil {
		return id, err
	}
	if _, err := c.verify(chain, use); err != nil {
		return id, err
	}
	switch {
	case id.Cluster == "": // it is listed
	case c.id.Cluster == "":
		// Others name this process, so the form of a name does not tell who belongs to the cluster.
		return id, fmt.Errorf("the certificate %s is not listed: %s", id, howToList(chain[0]))
	case id.Cluster != c.id.Cluster:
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
	if err := checkDates("certificate", leaf, now); err != nil {
		return nil, err
	}
	o := x509.VerifyOptions{Roots: c.authorities, Intermediates: x509.NewCertPool(),
		CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{use}}
	for _, one := range chain[1:] {
		o.Intermediates.AddCert(one)
	}
	valid, err := leaf.Verify(o)
	if err != nil {
		return nil, c.blame(chain, use, now, err)
	}
	return slices.MaxFunc(valid, func(a, b []*x509.Certificate) int {
		return firstToExpire(a).NotAfter.Compare(firstToExpire(b).NotAfter)
	}), nil
}

// blame turns an error of x509 into one that names the certificate at fault, and the remedy.
func (c *credentials) blame(chain []*x509.Certificate, use x509.ExtKeyUsage, now time.Time,
	err error) error {
	leaf := chain[0]
	invalid, _ := errors.AsType[x509.CertificateInvalidError](err)
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	switch {
	case unknown:
		return fmt.Errorf("the certificate %s is not signed by any authority in the %s of %s; its "+
			"issuer is %s: issue it with the cluster's authority, add its own to that file, or "+
			"append missing intermediates to %s (%w)",
			name(leaf), authorityFile, c.id, leaf.Issuer, certificateFile, err)
	case invalid.Cert != nil && invalid.Reason == x509.IncompatibleUsage:
		who := "an authority in " + authorityFile
		switch i := slices.IndexFunc(chain, lacks(use)); {
		case i == 0:
			who = "the certificate " + name(leaf)
		case i > 0:
			who = "the authority " + name(chain[i])
		}
		return fmt.Errorf("%s lacks a usage: issue it for both `server auth` and `client auth`", who)
	case invalid.Cert != nil && invalid.Reason == x509.Expired:
		return cmp.Or(checkDates("authority", invalid.Cert, now), err)
	}
	return fmt.Errorf("the chain of the certificate %s is invalid: %w", name(leaf), err)
}

// lacks returns a test for certificates that list their usages, and not this one.
func lacks(use x509.ExtKeyUsage) func(*x509.Certificate) bool {
	return func(c *x509.Certificate) bool {
		return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) > 0 &&
			!slices.Contains(c.ExtKeyUsage, use) && !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
	}
}

// checkDates returns an error unless c is valid now. what is "certificate" or "authority".
func checkDates(what string, c *x509.Certificate, now time.Time) error {
	switch {
	case now.After(c.NotAfter):
		remedy := "issue a new one"
		if what == "authority" {
			remedy = "make a new one, with `cert init --renew` if that made it"
		}
		return fmt.Errorf("the %s %s expired on %s: %s", what, name(c),
			c.NotAfter.Format(time.DateTime), remedy)
	case now.Before(c.NotBefore):
		return fmt.Errorf("the %s %s is valid only from %s: check the clocks", what, name(c),
			c.NotBefore.Format(time.DateTime))
	}
	return nil
}

func name(c *x509.Certificate) string {
	if len(c.URIs) > 0 {
		return c.URIs[0].String()
	}
	if len(c.DNSNames) > 0 {
		return c.DNSNames[0]
	}
	return c.Subject.String()
}
