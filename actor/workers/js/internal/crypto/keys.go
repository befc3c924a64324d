package crypto

import (
	"crypto"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"math/big"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// The family of a key is "RSA", "Ed25519", "X25519", or the name of one of these.
var curves = map[string]elliptic.Curve{"P-256": elliptic.P256(), "P-384": elliptic.P384(),
	"P-521": elliptic.P521()}

const (
	// Go refuses smaller moduli. To find the primes of a larger one can take minutes.
	minRSA, maxNewRSA = 1024, 4096
	maxRSA            = 16384
	maxDER            = 10 << 10 // holds a private key of maxRSA bits
)

const otherFamily = "another algorithm"

type privateKey interface{ Public() crypto.PublicKey }

func generateKeys(a engine.Args) (any, error) {
	var key privateKey
	var err error
	switch family := a.Text(0); {
	case family == "RSA":
		key, err = generateRSA(a.Int(1), new(big.Int).SetBytes(a.Bytes(2)))
	case family == "Ed25519":
		_, key, err = ed25519.GenerateKey(rand.Reader)
	case family == "X25519":
		key, err = ecdh.X25519().GenerateKey(rand.Reader)
	case curves[family] != nil:
		key, err = ecdsa.GenerateKey(curves[family], rand.Reader)
	default:
		err = unsupported("The curve %q", family)
	}
	if err != nil {
		return nil, err
	}
	public, err := describe(key.Public())
	if err != nil {
		return nil, err
	}
	private, err := describe(key)
	return []any{public, private}, err
}

func generateRSA(bits int, exponent *big.Int) (crypto.Signer, error) {
	switch {
	case bits%8 != 0 || bits < 256 || bits > maxRSA:
		return nil, failed("The modulus length must be a multiple of 8 and between 256 and 16k, "+
			"but %d was requested.", bits)
	case bits < minRSA || bits > maxNewRSA:
		return nil, unsupported("Generating an RSA key of %d bits", bits)
	case exponent.Cmp(big.NewInt(3)) == 0:
		return nil, unsupported("Generating an RSA key with the exponent 3")
	case exponent.Cmp(big.NewInt(65537)) != 0:
		return nil, failed(`The "publicExponent" must be either 3 or 65537.`)
	}
	return rsa.GenerateKey(rand.Reader, bits)
}

// importKey takes a JWK as a list of names and values.
func importKey(a engine.Args) (any, error) {
	var key any
	var err error
	switch format, family := a.Text(0), a.Text(2); format {
	case "raw":
		key, err = parseRaw(family, a.Bytes(1))
	case "jwk":
		key, err = parseJWK(family, a.List(1))
	default:
		key, err = parseDER(format == "pkcs8", a.Bytes(1))
	}
	if err != nil {
		return nil, err
	} else if is := familyOf(key); is != a.Text(2) {
		return nil, badData("The key is for %s, and not for %s.", is, a.Text(2))
	}
	return describe(key)
}

func publicOf(key any) any {
	if private, ok := key.(privateKey); ok {
		return private.Public()
	}
	return key
}

func familyOf(key any) string {
	switch k := publicOf(key).(type) {
	case *rsa.PublicKey:
		return "RSA"
	case *ecdsa.PublicKey:
		return k.Params().Name
	case ed25519.PublicKey:
		return "Ed25519"
	case *ecdh.PublicKey:
		return "X25519"
	}
	return otherFamily
}

func describe(key any) ([]any, error) {
	kind, marshal := "public", x509.MarshalPKIXPublicKey
	if _, ok := key.(privateKey); ok {
		kind, marshal = "private", x509.MarshalPKCS8PrivateKey
	}
	var more []any
	if k, ok := publicOf(key).(*rsa.PublicKey); ok {
		if bits := k.N.BitLen(); bits < minRSA || bits > maxRSA {
			return nil, unsupported("An RSA key of %d bits", bits)
		} else if k.N.Bit(0) == 0 || k.E < 3 || k.E%2 == 0 || k.E >= 1<<31 {
			return nil, badData("Invalid RSA key.")
		}
		more = []any{k.N.BitLen(), big.NewInt(int64(k.E)).Bytes()}
	}
	der, err := marshal(key)
	if err != nil {
		return nil, badData("Invalid key: %v.", err)
	}
	return append([]any{kind, der}, more...), nil
}

func parseDER(private bool, der []byte) (any, error) {
	name, parse := "SPKI", parseSPKI
	if private {
		name, parse = "PKCS8", x509.ParsePKCS8PrivateKey
	}
	if len(der) <= maxDER {
		if key, err := parse(der); err == nil {
			return key, nil
		}
	}
	return nil, badData("Invalid %s input.", name)
}

// parseRaw reads a public key. A point may be compressed.
func parseRaw(family string, b []byte) (any, error) {
	if family == "Ed25519" || family == "X25519" {
		if len(b) != ed25519.PublicKeySize {
			return nil, badData("%s raw keys must be exactly 32-bytes (provided %d).", family,
				len(b))
		} else if family == "X25519" {
			return ecdh.X25519().NewPublicKey(b)
		}
		return ed25519.PublicKey(b), nil
	}
	curve := curves[family]
	if curve == nil {
		return nil, engine.Throw("NotSupportedError", `Unrecognized key import format "raw".`)
	}
	if x, y := elliptic.UnmarshalCompressed(curve, b); x != nil {
		b = slices.Concat([]byte{4}, fixed(curve, x), fixed(curve, y))
	}
	key, err := ecdsa.ParseUncompressedPublicKey(curve, b)
	if err != nil {
		return nil, badData("Failed to import raw EC key data: Invalid point encoding.")
	}
	return key, nil
}

func sizeOf(curve elliptic.Curve) int { return (curve.Params().BitSize + 7) / 8 }

// fixed returns n in the bytes of a coordinate. If it is too large, the result is longer.
func fixed(curve elliptic.Curve, n *big.Int) []byte {
	return n.FillBytes(make([]byte, max(sizeOf(curve), (n.BitLen()+7)/8)))
}

func exportKey(a engine.Args) (any, error) {
	key, err := parseDER(a.Bool(1), a.Bytes(2))
	if err != nil {
		return nil, err
	} else if a.Text(0) == "jwk" {
		return writeJWK(key)
	} else if a.Text(0) == "traditional" {
		return writeTraditional(key)
	}
	switch k := key.(type) {
	case *ecdsa.PublicKey:
		return k.Bytes()
	case ed25519.PublicKey:
		return []byte(k), nil
	case *ecdh.PublicKey:
		return k.Bytes(), nil
	}
	return nil, engine.Throw("InvalidAccessError",
		"Raw export is only allowed for public keys of elliptic curves.")
}
