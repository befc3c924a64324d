package secure

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"
)

const (
	authorityKeyFile = "ca.key"
	// earlier is how far a certificate is backdated, to allow for clock skew.
	earlier = time.Hour
)

// NewAuthority writes a new authority for a cluster to dir: ca.crt and ca.key. If dir has one
// already, ca.crt keeps it as well, so that certificates of both are accepted.
func NewAuthority(dir, cluster string, valid time.Duration) error {
	if err := checkCluster(cluster); err != nil {
		return err
	}
	old, err := os.ReadFile(filepath.Join(dir, authorityFile))
	old = file{data: old}.text()
	switch _, lost := os.Stat(filepath.Join(dir, authorityKeyFile)); {
	case err == nil:
		if there := clusterOf(old); there != "" && there != cluster {
			return fmt.Errorf("the authority in %s is for the cluster %s, not %s: use another "+
				"directory for another cluster", dir, there, cluster)
		}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case lost == nil:
		return fmt.Errorf("%s has %s without %s: "+
			"restore the missing file, or use another directory", dir,
			authorityKeyFile, authorityFile)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	der, err := sign(&x509.Certificate{
		Subject:               pkix.Name{CommonName: "authority of " + cluster},
		URIs:                  []*url.URL{{Scheme: scheme, Host: cluster}},
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
	}, nil, key.Public(), key, valid)
	if err != nil {
		return err
	}
	return write(dir, key, authorityKeyFile, map[string][]byte{
		authorityFile: append(encode(der), old...),
	})
}

// clusterOf returns the cluster of the newest authority, or "" if `cert init` has not made it.
func clusterOf(authorities []byte) string {
	b, _ := pem.Decode(authorities)
	if b == nil {
		return ""
	}
	c, err := x509.ParseCertificate(b.Bytes)
	if err != nil || len(c.URIs) != 1 {
		return ""
	}
	return c.URIs[0].Host
}

// Issue writes a ready directory for id to out: ca.crt, tls.crt and tls.key. The authority in dir
// signs the certificate.
func Issue(dir, out string, id Identity, valid time.Duration) error {
	c, err := issue(dir, id, nil, valid)
	if err != nil {
		return err
	}
	return write(out, c.key, keyFile, map[string][]byte{
		authorityFile: c.authorities, certificateFile: encode(c.der),
	})
}

// issued is a new certificate.
type issued struct {
	der         []byte
	key         *ecdsa.PrivateKey
	authorities []byte // the text of ca.crt
}

// issue signs with the authority in dir. If key is nil, it makes one.
func issue(dir string, id Identity, key *ecdsa.PrivateKey, valid time.Duration) (*issued, error) {
	ca, authorities, err := openAuthority(dir)
	if err != nil {
		return nil, err
	}
	issuer := ca.Leaf
	if id.Cluster == "" {
		if len(issuer.URIs) != 1 || issuer.URIs[0].Scheme != scheme {
			return nil, fmt.Errorf("the authority in %s names no cluster; give `cert issue` "+
				"--cluster NAME, the same for all certificates", dir)
		}
		id.Cluster = issuer.URIs[0].Host
	}
	if err := id.Check(); err != nil {
		return nil, err
	}

	if key == nil {
		if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
			return nil, err
		}
	}
	der, err := sign(newTemplate(id), issuer, key.Public(), ca.PrivateKey, valid)
	return &issued{der, key, authorities}, err
}

func newTemplate(id Identity) *x509.Certificate {
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: id.Role + "/" + id.Name},
		URIs: []*url.URL{
			{Scheme: scheme, Host: id.Cluster, Path: "/" + id.Role + "/" + id.Name},
		},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if id.Token != "" {
		c.Subject.OrganizationalUnit, c.Subject.SerialNumber = []string{tokenUnit}, id.Token
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	}
	return c
}

// openAuthority reads ca.crt and ca.key. The authority that matches the key comes first.
func openAuthority(dir string) (ca pair, authorities []byte, err error) {
	authorities, err = os.ReadFile(filepath.Join(dir, authorityFile))
	if err != nil {
		return ca, nil, fmt.Errorf("no authority: `cert init` makes one: %w", err)
	}
	key, err := os.ReadFile(filepath.Join(dir, authorityKeyFile))
	if err != nil {
		return ca, nil, fmt.Errorf("the authority's key is needed to issue certificates: %w", err)
	}
	crt := file{filepath.Join(dir, authorityFile), authorities}
	if ca, err = parsePair(crt, file{filepath.Join(dir, authorityKeyFile), key}); err != nil {
		return ca, nil, err
	}
	// Such an authority can sign, but nobody would accept the result.
	switch c := ca.Leaf; {
	case c.Version == 3 && !c.IsCA, c.KeyUsage != 0 && c.KeyUsage&x509.KeyUsageCertSign == 0:
		return ca, nil, crt.defect("the certificate %s may not sign others; use one with CA:TRUE "+
			"and keyCertSign, or make one with `cert init`", name(c))
	case time.Now().After(c.NotAfter):
		return ca, nil, crt.defect("%w", checkDates("authority", c, time.Now()))
	}
	return ca, crt.text(), nil
}

// sign returns a certificate for key. If issuer is nil, the certificate is self-signed.
func sign(c, issuer *x509.Certificate, key crypto.PublicKey, with crypto.PrivateKey,
	valid time.Duration) ([]byte, error) {
	if issuer == nil {
		issuer = c
	}
	now := time.Now()
	c.NotBefore, c.NotAfter = now.Add(-earlier), now.Add(valid)
	return x509.CreateCertificate(rand.Reader, c, issuer, key, with)
}

func encode(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: certificateBlock, Bytes: der})
}

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: keyBlock, Bytes: der}), err
}
