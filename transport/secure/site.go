package secure

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"path/filepath"
)

// Site is the certificate of a server for browsers, which have no certificates of their own. Its
// methods are safe for concurrent use.
type Site struct{ *watched[*site] }

// site is the parsed files.
type site struct {
	certificate tls.Certificate
	state       State
}

// OpenSite reads tls.crt and tls.key of a directory. kind is KindWeb or KindHTTP.
func OpenSite(kind, dir string, log *slog.Logger) (*Site, error) {
	parse := func(dir string, files [][]byte) (*site, error) {
		c, err := parsePair(dir, files)
		if err != nil {
			return nil, err
		}
		chain, err := x509.ParseCertificates(concat(c.Certificate))
		if err != nil {
			return nil, err
		}
		return &site{c, stateOf(kind, filepath.Join(dir, certificateFile), chain)}, nil
	}
	w, err := watch(dir, []string{certificateFile, keyFile}, parse, log)
	if err != nil {
		return nil, err
	}
	return &Site{w}, nil
}

// Config returns the configuration of the server, or nil if s is nil.
func (s *Site) Config() *tls.Config {
	if s == nil {
		return nil
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: []string{"http/1.1"}, // WebSockets need it
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return &s.current().certificate, nil
		},
	}
}

// States looks for changed files, and returns the certificate's state. A nil Site has none.
func (s *Site) States() []State {
	if s == nil {
		return nil
	}
	c, failed := s.status()
	state := c.state
	state.Failed = failed
	return []State{state}
}

// ForBrowsers returns the configuration of a server for browsers: see [OpenSite].
func ForBrowsers(dir string, log *slog.Logger) (*tls.Config, error) {
	s, err := OpenSite(KindWeb, dir, log)
	return s.Config(), err
}
