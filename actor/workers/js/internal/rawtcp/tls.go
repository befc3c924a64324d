package rawtcp

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
)

// Verify says how much of a server's certificate is checked. Any other value means VerifyFull.
type Verify string

// The checks of a certificate.
const (
	VerifyFull  Verify = "full"
	VerifyChain Verify = "chain" // but not the name
	VerifyNone  Verify = "none"
)

// TLS has the settings of an upgrade.
type TLS struct {
	Name      string // of the server
	Verify    Verify
	Roots     string // PEM; empty: those of the system
	Cert, Key string // PEM; empty: the client has no certificate
}

func (o TLS) configure() (*tls.Config, error) {
	cfg := &tls.Config{ServerName: o.Name,
		InsecureSkipVerify: o.Verify == VerifyChain || o.Verify == VerifyNone}
	if o.Roots != "" {
		if cfg.RootCAs = x509.NewCertPool(); !cfg.RootCAs.AppendCertsFromPEM([]byte(o.Roots)) {
			return nil, errors.New("the option ca has no certificate; give it as PEM")
		}
	}
	if o.Cert != "" || o.Key != "" {
		pair, err := tls.X509KeyPair([]byte(o.Cert), []byte(o.Key))
		if err != nil {
			return nil, fmt.Errorf("the options cert and key are not a pair in PEM: %w", err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	if o.Verify == VerifyChain {
		cfg.VerifyConnection = func(s tls.ConnectionState) error {
			between := x509.NewCertPool()
			for _, c := range s.PeerCertificates[1:] {
				between.AddCert(c)
			}
			_, err := s.PeerCertificates[0].Verify(
				x509.VerifyOptions{Roots: cfg.RootCAs, Intermediates: between})
			return err
		}
	}
	return cfg, nil
}
