package secure

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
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
	if !clusterForm.MatchString(cluster) {
		return Identity{Cluster: cluster}.Check()
	}
	old, err := os.ReadFile(filepath.Join(dir, authorityFile))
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
	}, nil, key, key, valid)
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
	ca, authorities, err := openAuthority(dir)
	if err != nil {
		return err
	}
	issuer := ca.Leaf
	if id.Cluster == "" && len(issuer.URIs) == 1 {
		id.Cluster = issuer.URIs[0].Host
	}
	if err := id.Check(); err != nil {
		return err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	der, err := sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: id.Role + "/" + id.Name},
		URIs: []*url.URL{
			{Scheme: scheme, Host: id.Cluster, Path: "/" + id.Role + "/" + id.Name},
		},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, issuer, key, ca.PrivateKey, valid)
	if err != nil {
		return err
	}
	return write(out, key, keyFile, map[string][]byte{
		authorityFile: authorities, certificateFile: encode(der),
	})
}

// openAuthority reads ca.crt, whose first certificate is the newest, and ca.key.
func openAuthority(dir string) (ca tls.Certificate, authorities []byte, err error) {
	authorities, err = os.ReadFile(filepath.Join(dir, authorityFile))
	if err != nil {
		return ca, nil, fmt.Errorf("no authority: `cert init` makes one: %w", err)
	}
	key, err := os.ReadFile(filepath.Join(dir, authorityKeyFile))
	if err != nil {
		return ca, nil, fmt.Errorf("the authority's key is needed to issue certificates: %w", err)
	}
	if ca, err = tls.X509KeyPair(authorities, key); err != nil {
		return ca, nil, fmt.Errorf("%s: %w", filepath.Join(dir, authorityKeyFile), err)
	}
	return ca, authorities, nil
}

// sign returns a certificate for key. If issuer is nil, the certificate is self-signed.
func sign(c, issuer *x509.Certificate, key *ecdsa.PrivateKey, with crypto.PrivateKey,
	valid time.Duration) ([]byte, error) {
	if issuer == nil {
		issuer = c
	}
	now := time.Now()
	c.NotBefore, c.NotAfter = now.Add(-earlier), now.Add(valid)
	return x509.CreateCertificate(rand.Reader, c, issuer, &key.PublicKey, with)
}

func encode(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// write writes a key and certificates. Only their owner may read any of them.
func write(dir string, key *ecdsa.PrivateKey, keyFile string, files map[string][]byte) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	files[keyFile] = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for name, b := range files {
		if err := replace(filepath.Join(dir, name), b); err != nil {
			return err
		}
	}
	return nil
}

// replace writes a file so that a reader sees either the old or the new one.
func replace(path string, b []byte) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*") // with mode 0600
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
