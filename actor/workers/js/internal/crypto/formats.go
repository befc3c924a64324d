package crypto

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"encoding/asn1"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// readKey reads a key of any family for node:crypto. It returns the family, the public key, and
// the private key if there is one. The formats are the labels of PEM, or the curve of a scalar.
func readKey(a engine.Args) (any, error) {
	key, err := parseLabelled(a.Text(0), a.Bytes(1))
	if err != nil {
		return nil, engine.Throw("Error", "Failed to parse the key: %v", err)
	}
	family := familyOf(key)
	if family == otherFamily {
		return nil, unsupported("A key of the type %T", key)
	}
	public, err := describe(publicOf(key))
	if _, ok := key.(privateKey); !ok || err != nil {
		return []any{family, public}, err
	}
	private, err := describe(key)
	return []any{family, public, private}, err
}

func parseLabelled(label string, der []byte) (any, error) {
	switch {
	case len(der) > maxDER:
		return nil, badData("it is too long")
	case curves[label] != nil:
		return ecdsa.ParseRawPrivateKey(curves[label], der)
	}
	switch label {
	case "PUBLIC KEY":
		return parseSPKI(der)
	case "PRIVATE KEY":
		return x509.ParsePKCS8PrivateKey(der)
	case "RSA PUBLIC KEY":
		return x509.ParsePKCS1PublicKey(der)
	case "RSA PRIVATE KEY":
		return x509.ParsePKCS1PrivateKey(der)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(der)
	case "CERTIFICATE":
		certificate, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		return certificate.PublicKey, nil
	}
	return nil, badData("its format is unknown")
}

var curveNames = map[string]string{"1.2.840.10045.3.1.7": "P-256", "1.3.132.0.34": "P-384",
	"1.3.132.0.35": "P-521"}

// parseSPKI also reads compressed points, which package x509 refuses.
func parseSPKI(der []byte) (any, error) {
	key, refusal := x509.ParsePKIXPublicKey(der)
	if refusal == nil {
		return key, nil
	}
	var info struct {
		Algorithm struct{ Kind, Curve asn1.ObjectIdentifier }
		Point     asn1.BitString
	}
	rest, err := asn1.Unmarshal(der, &info)
	curve := curveNames[info.Algorithm.Curve.String()]
	const ecPublicKey = "1.2.840.10045.2.1"
	if err != nil || len(rest) > 0 || curve == "" || info.Algorithm.Kind.String() != ecPublicKey {
		return nil, refusal
	}
	return parseRaw(curve, info.Point.RightAlign())
}

// writeTraditional returns a key as PKCS #1 or SEC 1.
func writeTraditional(key any) ([]byte, error) {
	switch k := key.(type) {
	case *rsa.PublicKey:
		return x509.MarshalPKCS1PublicKey(k), nil
	case *rsa.PrivateKey:
		return x509.MarshalPKCS1PrivateKey(k), nil
	case *ecdsa.PrivateKey:
		return x509.MarshalECPrivateKey(k)
	}
	return nil, errKey
}
