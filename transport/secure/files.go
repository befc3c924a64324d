package secure

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/ringfence/ringfence/transport/tcp"
)

// The files of a directory.
const (
	authorityFile   = "ca.crt"
	certificateFile = "tls.crt"
	keyFile         = "tls.key"
)

// Files are the certificates of a directory. They implement tcp.Security. All methods are safe for
// concurrent use.
type Files struct{ *watched[*credentials] }

// Open reads a directory. The error says which file is wrong, and what to do.
func Open(dir string, log *slog.Logger) (*Files, error) {
	w, err := watch(dir, []string{authorityFile, certificateFile, keyFile}, parse, log)
	if err != nil {
		return nil, fmt.Errorf("%w (`cert issue` writes a directory with %s, %s and %s)", err,
			authorityFile, certificateFile, keyFile)
	}
	return &Files{w}, nil
}

// Identity returns the identity in the certificate.
func (f *Files) Identity() Identity { return f.current().id }

// Expires returns the time at which the certificate or its authority expires, whichever is first.
func (f *Files) Expires() time.Time {
	c := f.current()
	if c.authority.NotAfter.Before(c.own.NotAfter) {
		return c.authority.NotAfter
	}
	return c.own.NotAfter
}

// States looks for changed files, and returns the states of the certificate and of its authority.
// Only the first can have failed. Nil Files have none.
func (f *Files) States() []State {
	if f == nil {
		return nil
	}
	c, failed := f.status()
	own := c.own
	own.Failed = failed
	return []State{own, c.authority}
}

// credentials are the parsed files.
type credentials struct {
	id             Identity
	certificate    tls.Certificate
	authorities    *x509.CertPool
	own, authority State
}

func parse(dir string, files [][]byte) (*credentials, error) {
	c := &credentials{authorities: x509.NewCertPool()}
	if !c.authorities.AppendCertsFromPEM(files[0]) {
		return nil, fmt.Errorf("%s contains no CA certificate",
			filepath.Join(dir, authorityFile))
	}
	var err error
	if c.certificate, err = parsePair(dir, files[1:]); err != nil {
		return nil, err
	}
	chain, err := x509.ParseCertificates(concat(c.certificate.Certificate))
	var path []*x509.Certificate
	if err == nil {
		if c.id, err = identityOf(chain[0]); err == nil {
			path, err = c.verify(chain, x509.ExtKeyUsageClientAuth)
		}
		if err == nil && c.id.Role == tcp.RoleNode { // a node is also a TLS server
			_, err = c.verify(chain, x509.ExtKeyUsageServerAuth)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, certificateFile), err)
	}
	c.describe(dir, path)
	return c, nil
}

// describe sets the states from the path that leads from the certificate to an authority of ca.crt.
// An intermediate counts for both: behind a short-lived certificate its end would come unannounced.
func (c *credentials) describe(dir string, path []*x509.Certificate) {
	root := len(path) - 1
	c.own = stateOf(KindOwn, filepath.Join(dir, certificateFile), path[:max(1, root)])
	signers, file := path[min(1, root):], certificateFile
	if firstToExpire(signers) == path[root] {
		file = authorityFile
	}
	c.authority = stateOf(KindAuthority, filepath.Join(dir, file), signers)
}

func concat(all [][]byte) (out []byte) {
	for _, b := range all {
		out = append(out, b...)
	}
	return out
}

func parsePair(dir string, files [][]byte) (tls.Certificate, error) {
	c, err := tls.X509KeyPair(files[0], files[1])
	if err != nil {
		err = fmt.Errorf("%s does not match %s: replace both together: %w",
			filepath.Join(dir, keyFile), certificateFile, err)
	}
	return c, err
}
