package secure

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/transport/saved"
)

// file is the contents of a file, with its path for errors.
type file struct {
	path string
	data []byte
}

// defect returns an error that names the file.
func (f file) defect(format string, args ...any) error {
	return fmt.Errorf("cannot use %s: %w", f.path, fmt.Errorf(format, args...))
}

// text returns the contents in UTF-8 without a byte-order mark, or else as they are.
func (f file) text() []byte {
	if b, err := saved.ToUTF8(f.data); err == nil {
		return b
	}
	return f.data
}

// checkEncoding refuses a file for which text would return garbage. It accepts 8-bit encodings,
// which comments may be in.
func (f file) checkEncoding() error {
	if _, err := saved.ToUTF8(f.data); errors.Is(err, saved.ErrWide) ||
		errors.Is(err, saved.ErrDamaged) {
		return f.defect("it %w", err)
	}
	return nil
}

// The kinds of PEM blocks.
const (
	certificateBlock = "CERTIFICATE"
	keyBlock         = "PRIVATE KEY"
)

// blocks returns the PEM blocks whose type ends with kind: at least one.
func (f file) blocks(kind string) (found []*pem.Block, err error) {
	if err := f.checkEncoding(); err != nil {
		return nil, err
	}

	// `cat` joins two files in one line if the first has no line end.
	text := bytes.ReplaceAll(f.text(), []byte("----------BEGIN "), []byte("-----\n-----BEGIN "))
	var other string
	for b, rest := pem.Decode(text); b != nil; b, rest = pem.Decode(rest) {
		if strings.HasSuffix(b.Type, kind) {
			found = append(found, b)
		} else {
			other = b.Type
		}
	}
	begun := 0
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "-----BEGIN ") && strings.Contains(line, kind+"-----") {
			begun++
		}
	}
	switch {
	case begun > len(found): // pem.Decode skips such blocks
		return nil, f.defect("it is cut off, or damaged between BEGIN and END; copy it again")
	case len(found) > 0:
		return found, nil
	case other != "":
		return nil, f.defect("it has a %s, but no %s; check which file was copied", other, kind)
	case len(bytes.TrimSpace(text)) == 0:
		return nil, f.defect("it is empty; copy it again")
	case f.data[0] == 0x30 && saved.CheckUTF8(f.data) != nil: // an ASN.1 sequence
		tool := map[string]string{certificateBlock: "x509", keyBlock: "pkey"}[kind]
		return nil, f.defect("it is binary, not PEM; convert it with `openssl %s -inform der`, "+
			"or a PKCS #12 file with `openssl pkcs12 -nodes`", tool)
	}
	return nil, f.defect("it has no line -----BEGIN %s-----; want PEM", kind)
}

// certificates returns those certificates that can be read, and an error unless these are all.
func (f file) certificates() (all []*x509.Certificate, err error) {
	blocks, err := f.blocks(certificateBlock)
	for i, b := range blocks {
		if c, failed := x509.ParseCertificate(b.Bytes); failed == nil {
			all = append(all, c)
		} else if err == nil {
			err = f.defect("certificate %d is damaged or not supported (%w); issue it again", i+1,
				failed)
		}
	}
	return all, err
}

// key returns the first private key.
func (f file) key() (crypto.Signer, error) {
	blocks, err := f.blocks(keyBlock)
	if err != nil {
		return nil, err
	}
	b := blocks[0]
	if strings.Contains(b.Type+b.Headers["Proc-Type"], "ENCRYPTED") {
		return nil, f.defect("it is encrypted; remove the password with `openssl pkey`")
	}
	key, err := x509.ParsePKCS8PrivateKey(b.Bytes)
	if err != nil {
		key, err = x509.ParsePKCS1PrivateKey(b.Bytes)
	}
	if err != nil {
		key, err = x509.ParseECPrivateKey(b.Bytes)
	}
	if signer, ok := key.(crypto.Signer); ok && err == nil {
		return signer, nil
	}
	return nil, f.defect("its key is damaged or not supported; want RSA, ECDSA with a NIST " +
		"curve, or Ed25519, as `openssl genpkey` writes it")
}

// pair is a chain of certificates, and the key of the first one.
type pair struct {
	tls.Certificate
	chain []*x509.Certificate
}

// parsePair reads a chain in any order: the certificate that matches the key comes first.
func parsePair(certificates, keyFile file) (p pair, err error) {
	chain, err := certificates.certificates()
	key, keyErr := keyFile.key()
	own := -1
	if keyErr == nil {
		own = slices.IndexFunc(chain, func(c *x509.Certificate) bool {
			return key.Public().(interface{ Equal(crypto.PublicKey) bool }).Equal(c.PublicKey)
		})
	}
	if own < 0 { // otherwise a certificate that cannot be read is one that peers may not need
		if err = errors.Join(err, keyErr); err == nil {
			err = keyFile.defect("it does not match %s; replace both together", certificates.path)
		}
		return p, err
	}
	p.chain = slices.Concat(chain[own:own+1], chain[:own], chain[own+1:])
	p.PrivateKey, p.Leaf = key, p.chain[0]
	for _, c := range p.chain {
		p.Certificate.Certificate = append(p.Certificate.Certificate, c.Raw)
	}
	return p, nil
}
