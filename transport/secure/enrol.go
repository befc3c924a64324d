package secure

import (
	"context"
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// enrolProtocol is the ALPN name of an enrolment. Its sender has no certificate yet, and a peer
// without a role has all rights. So such a connection carries one request and one response, and
// never a frame.
const enrolProtocol = "ringfence-enrol/1"

// Limits of an enrolment.
const (
	enrolRequestBytes  = 1 << 10
	enrolResponseBytes = 1 << 20
	enrolTime          = 5 * time.Second
)

type enrolRequest struct {
	ID     string `json:"id"`
	Secret []byte `json:"secret"`
	Joins  bool   `json:"joins,omitempty"`
}

type enrolResponse struct {
	*Enrolment
	Error string         `json:"error,omitempty"`
	Code  transport.Code `json:"code,omitempty"`
}

// Enrolment is what a token buys.
type Enrolment struct {
	Name    string    `json:"name"`
	Role    string    `json:"role"`
	Workers []string  `json:"workers,omitempty"` // of a deployer
	Expires time.Time `json:"expires,omitzero"`  // of the token

	// These have the contents of tls.crt and ca.crt.
	Certificate []byte `json:"certificate"`
	Authorities []byte `json:"authorities"`

	// Only a token with the role node gets these: ca.key, and what else a new node needs.
	AuthorityKey []byte `json:"authority_key,omitempty"`
	Settings     []byte `json:"settings,omitempty"`
}

// Enrol exchanges a token for a certificate of key, at the node on the other end of nc. It closes
// nc. The secret leaves only if the token's authority has signed the certificate of that node. A
// node's refusal is a *transport.Refused. joins says that the caller is a new node: it needs a
// token with that role, and nobody else can use one.
func Enrol(ctx context.Context, nc net.Conn, t *AccessToken, key *ecdsa.PrivateKey,
	joins bool) (*Enrolment, error) {
	defer nc.Close()
	_ = nc.SetDeadline(time.Now().Add(enrolTime))
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	// The handshake proves that this side has the key. A key in the request would prove nothing,
	// and a peer that saw a node's certificate could repeat its enrolment with a used token.
	own, err := sign(new(x509.Certificate), nil, &key.PublicKey, key, time.Hour)
	if err != nil {
		return nil, err
	}
	var refused error
	c := tls.Client(nc, &tls.Config{
		MinVersion:   tls.VersionTLS13,
		NextProtos:   []string{enrolProtocol},
		Certificates: []tls.Certificate{{Certificate: [][]byte{own}, PrivateKey: key}},
		// The standard check needs a host name. VerifyConnection replaces it.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			refused = t.checkNode(s)
			return refused
		},
	})
	err = c.Handshake()
	if refused != nil {
		return nil, refused
	} else if err != nil {
		return nil, fmt.Errorf("it does not answer as a node with --tls does: %w", err)
	}
	if err := json.NewEncoder(c).Encode(enrolRequest{t.ID(), t.secret[:], joins}); err != nil {
		return nil, err
	}
	var r enrolResponse
	switch err := json.NewDecoder(io.LimitReader(c, enrolResponseBytes)).Decode(&r); {
	case err != nil:
		return nil, fmt.Errorf("it did not answer the token: %w", err)
	case r.Error != "" || r.Enrolment == nil:
		return nil, &transport.Refused{Code: r.Code, Text: r.Error, Handshake: true}
	}
	return r.Enrolment, nil
}

// checkNode returns a *transport.Refused unless the peer is a node of the token's cluster.
func (t *AccessToken) checkNode(s tls.ConnectionState) error {
	if s.NegotiatedProtocol != enrolProtocol {
		return refuse("it does not accept tokens: check the address, or update the node")
	}
	chain := s.PeerCertificates
	i := slices.IndexFunc(chain, func(c *x509.Certificate) bool {
		return sha256.Sum256(c.Raw) == t.Fingerprint
	})
	if i < 0 {
		return refuse("it belongs to another cluster than the token, or its CA has been rotated: " +
			"check the address, or create a new token")
	}
	// An authority's certificate is public, so anybody could have sent it along.
	pinned := credentials{authorities: x509.NewCertPool()}
	pinned.authorities.AddCert(chain[i])
	id, err := pinned.roles.identify(chain[0])
	if err == nil {
		_, err = pinned.verify(chain, x509.ExtKeyUsageServerAuth)
	}
	if err == nil && id.Role != tcp.RoleNode {
		err = errors.New("the certificate " + id.String() + " is not that of a node")
	}
	if err != nil {
		return refuse("%v", err)
	}
	return nil
}
