package secure

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Applicant is a peer that asks for a certificate. Nobody has checked its token yet.
type Applicant struct {
	From      net.Addr
	ID        string
	Hash      []byte           // of the secret
	PublicKey crypto.PublicKey // the handshake has proven that it has the private key
	Joins     bool             // it wants to become a node
}

// Enroller answers an Applicant. Its error is sent to the peer.
type Enroller func(*Applicant) (*Enrolment, error)

// WithEnrolment returns f for a node's --listen address, which also accepts enrolments.
func (f *Files) WithEnrolment(e Enroller) tcp.Security { return enrolling{f, e} }

type enrolling struct {
	*Files
	enrol Enroller
}

func (e enrolling) Server(nc net.Conn) (net.Conn, tcp.Principal, error) {
	return e.accept(nc, e.enrol)
}

// offerEnrolment makes c select enrolProtocol if the peer asks for it. Such a peer has only the
// fingerprint of the authority, so it gets the authority too.
func (c *credentials) offerEnrolment(config *tls.Config) {
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.Contains(hello.SupportedProtos, enrolProtocol) {
			return nil, nil
		}
		own, enrolling := c.Certificate, config.Clone()
		own.Certificate = append(slices.Clip(own.Certificate), c.root.Raw)
		enrolling.NextProtos = []string{enrolProtocol}
		enrolling.Certificates = []tls.Certificate{own}
		enrolling.ClientAuth = tls.RequireAnyClientCert
		return enrolling, nil
	}
}

// answerEnrolment answers the one request of a connection.
func answerEnrolment(c *tls.Conn, enrol Enroller) error {
	var q enrolRequest
	err := json.NewDecoder(io.LimitReader(c, enrolRequestBytes)).Decode(&q)
	key, isECDSA := c.ConnectionState().PeerCertificates[0].PublicKey.(*ecdsa.PublicKey)
	var r enrolResponse
	if err != nil || !isECDSA {
		err = refuse("cannot read the enrolment: want at most %d bytes, and an ECDSA key",
			enrolRequestBytes)
	} else {
		r.Enrolment, err = enrol(&Applicant{c.RemoteAddr(), q.ID, hashSecret(q.Secret), key,
			q.Joins})
	}
	if err != nil {
		r = enrolResponse{Error: err.Error(), Code: transport.CodeOf(err)}
	}
	_ = json.NewEncoder(c).Encode(r) // a peer that is gone tries again
	return tcp.ErrAnswered
}

// Fingerprint returns the fingerprint that tokens for this node need.
func (f *Files) Fingerprint() [sha256.Size]byte { return sha256.Sum256(f.current().root.Raw) }

// Trusts reports whether ca.crt has the authority with a fingerprint.
func (f *Files) Trusts(fingerprint []byte) bool {
	return slices.ContainsFunc(f.current().fingerprints,
		func(own []byte) bool { return slices.Equal(own, fingerprint) })
}

func (f *Files) dir() string { return filepath.Dir(f.paths[0]) }

// CheckSigning returns an error unless Sign can work.
func (f *Files) CheckSigning() error {
	_, _, err := f.openSigner()
	return err
}

func (f *Files) openSigner() (ca pair, authorities []byte, err error) {
	if f.Identity().Cluster == "" {
		return ca, nil, fmt.Errorf("the node has its name from %s, so it cannot issue certificates",
			rolesFile)
	}
	if ca, authorities, err = openAuthority(f.dir()); err != nil {
		err = fmt.Errorf("the node cannot issue certificates; copy %s and %s of the CA into its "+
			"--tls directory (%w)", authorityFile, authorityKeyFile, err)
	}
	return ca, authorities, err
}

// Sign issues a certificate for a key, with the authority's key in the directory. The result has
// the certificates, and for a node also that key.
func (f *Files) Sign(key crypto.PublicKey, who tcp.Principal,
	valid time.Duration) (*Enrolment, error) {
	ca, authorities, err := f.openSigner()
	if err != nil {
		return nil, err
	}
	der, err := sign(newTemplate(Identity{f.Identity().Cluster, who}), ca.Leaf, key, ca.PrivateKey,
		valid)
	if err != nil {
		return nil, err
	}
	e := &Enrolment{Name: who.Name, Role: who.Role, Certificate: encode(der),
		Authorities: authorities}
	if who.Role == tcp.RoleNode {
		e.AuthorityKey, err = os.ReadFile(filepath.Join(f.dir(), authorityKeyFile))
	}
	return e, err
}

// tokenUnit marks a certificate that a token has bought. Its subject's serial number is then the ID
// of the token. Other authorities may use that field for anything.
const tokenUnit = "ringfence token"

// readTokenID returns the ID of the token that has bought a certificate, or "".
func readTokenID(c *x509.Certificate) string {
	if slices.Contains(c.Subject.OrganizationalUnit, tokenUnit) {
		return c.Subject.SerialNumber
	}
	return ""
}
