package crypto

import (
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/base64"
	"math/big"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// jwk reads the numbers of a JSON Web Key, and keeps the first error.
type jwk struct {
	fields map[string]string
	err    error
}

func (j *jwk) bytes(name string) []byte {
	b := fromBase64(j.fields[name])
	if len(b) > 0 && len(b) <= maxRSA/8+1 {
		return b
	} else if j.err == nil {
		j.err = badData("Invalid key in JSON Web Key; missing or invalid %q.", name)
	}
	return nil
}

func (j *jwk) number(name string) *big.Int { return new(big.Int).SetBytes(j.bytes(name)) }

var errMismatch = badData("Invalid key in JSON Web Key; its private and public parts do not match.")

// parseJWK reads a list of names and values.
func parseJWK(family string, list engine.Args) (key any, err error) {
	j := &jwk{fields: map[string]string{}}
	for i := 0; i < len(list); i += 2 {
		j.fields[list.Text(i)] = list.Text(i + 1)
	}
	_, private := j.fields["d"]
	switch {
	case family == "RSA":
		key, err = j.rsa(private)
	case family == "Ed25519", family == "X25519":
		key, err = j.okp(family, private)
	case curves[family] != nil:
		key, err = j.ecdsa(family, private)
	default:
		err = unsupported("The curve %q", family)
	}
	if j.err != nil {
		return nil, j.err
	}
	return key, err
}

func (j *jwk) rsa(private bool) (any, error) {
	n, e := j.number("n"), j.number("e")
	if e.BitLen() > 31 {
		return nil, badData("Invalid RSA key in JSON Web Key; the exponent is too large.")
	}
	public := rsa.PublicKey{N: n, E: int(e.Int64())}
	if !private {
		return &public, nil
	}
	key := &rsa.PrivateKey{PublicKey: public, D: j.number("d"),
		Primes: []*big.Int{j.number("p"), j.number("q")}}
	key.Precompute()
	if key.Validate() != nil {
		return nil, errMismatch
	}
	return key, nil
}

func (j *jwk) okp(family string, private bool) (any, error) {
	if j.fields["crv"] != family {
		return nil, badData(`Only %s is supported but %q was requested.`, family, j.fields["crv"])
	} else if !private {
		return parseRaw(family, j.bytes("x"))
	} else if seed := j.bytes("d"); len(seed) == ed25519.SeedSize {
		if family == "X25519" {
			j.bytes("x") // required. Ed25519 keys without it have worked, and so still must
			return ecdh.X25519().NewPrivateKey(seed)
		}
		return ed25519.NewKeyFromSeed(seed), nil
	}
	return nil, badData(`Invalid key in JSON Web Key; "d" must have 32 bytes.`)
}

func (j *jwk) ecdsa(family string, private bool) (any, error) {
	curve := curves[family]
	public, err := parseRaw(family,
		slices.Concat([]byte{4}, fixed(curve, j.number("x")), fixed(curve, j.number("y"))))
	if err != nil || !private {
		return public, err
	}
	key, err := ecdsa.ParseRawPrivateKey(curve, fixed(curve, j.number("d")))
	if err != nil || !key.PublicKey.Equal(public) {
		return nil, errMismatch
	}
	return key, nil
}

// writeJWK returns the pairs of names and values that hold a key.
func writeJWK(key any) (pairs []any, err error) {
	add := func(name string, b []byte) {
		pairs = append(pairs, []any{name, base64.RawURLEncoding.EncodeToString(b)})
	}
	if family := familyOf(key); family != "RSA" {
		pairs = append(pairs, []any{"crv", family})
	}
	switch k := publicOf(key).(type) {
	case *rsa.PublicKey:
		add("n", k.N.Bytes())
		add("e", big.NewInt(int64(k.E)).Bytes())
	case ed25519.PublicKey:
		add("x", k)
	case *ecdh.PublicKey:
		add("x", k.Bytes())
	case *ecdsa.PublicKey:
		point, err := k.Bytes()
		if err != nil {
			return nil, err
		}
		add("x", point[1:1+len(point)/2])
		add("y", point[1+len(point)/2:])
	}
	switch k := key.(type) {
	case *rsa.PrivateKey:
		if len(k.Primes) != 2 {
			return nil, unsupported("Exporting an RSA key with more than two primes as a JWK")
		}
		add("d", k.D.Bytes())
		add("p", k.Primes[0].Bytes())
		add("q", k.Primes[1].Bytes())
		add("dp", k.Precomputed.Dp.Bytes())
		add("dq", k.Precomputed.Dq.Bytes())
		add("qi", k.Precomputed.Qinv.Bytes())
	case ed25519.PrivateKey:
		add("d", k.Seed())
	case *ecdh.PrivateKey:
		add("d", k.Bytes())
	case *ecdsa.PrivateKey:
		var d []byte
		d, err = k.Bytes()
		add("d", d)
	}
	return pairs, err
}
