package crypto

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"math/big"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// cryptRSA uses OAEP if it gets a hash, and otherwise the padding of PKCS #1 v1.5.
func cryptRSA(a engine.Args) (any, error) {
	encrypts := a.Bool(0)
	data := a.Bytes(3)
	oaep := a.Text(4) != ""
	label := a.Bytes(5)
	key, err := parseDER(a.Bool(1), a.Bytes(2))
	if err != nil {
		return nil, err
	}
	hash, err := hashOf(a.Text(4))
	if oaep && err != nil {
		return nil, err
	}
	public, _ := key.(*rsa.PublicKey)
	private, _ := key.(*rsa.PrivateKey)
	switch {
	case public != nil && encrypts && oaep:
		data, err = rsa.EncryptOAEP(hash.New(), rand.Reader, public, data, label)
	case private != nil && !encrypts && oaep:
		data, err = rsa.DecryptOAEP(hash.New(), nil, private, data, label)
	case oaep || public == nil && private == nil:
		return nil, errKey
	case public != nil && encrypts:
		//lint:ignore SA1019 the program has chosen the padding
		data, err = rsa.EncryptPKCS1v15(rand.Reader, public, data)
	case public != nil:
		data, err = recoverSigned(public, data)
	case encrypts:
		data, err = rsa.SignPKCS1v15(nil, private, 0, data)
	default:
		//lint:ignore SA1019 the program has chosen the padding
		data, err = rsa.DecryptPKCS1v15(nil, private, data)
	}
	if err != nil && encrypts {
		return nil, failed("Failed to encrypt: %v.", err)
	} else if err != nil {
		return nil, errDecrypt
	}
	return data, nil
}

// openSignature returns the padded message of a signature, without leading zeros.
func openSignature(key *rsa.PublicKey, signature []byte) []byte {
	if len(signature) != key.Size() || key.N.Sign() <= 0 || key.E <= 0 {
		return nil
	}
	n := new(big.Int).SetBytes(signature)
	return n.Exp(n, big.NewInt(int64(key.E)), key.N).Bytes()
}

func recoverSigned(key *rsa.PublicKey, signature []byte) ([]byte, error) {
	_, message, _ := bytes.Cut(openSignature(key, signature), []byte{0})
	return message, rsa.VerifyPKCS1v15(key, 0, message, signature)
}

// hasNoSalt reports whether a valid PSS signature was made without a salt. Go cannot be asked that,
// because it reads the length 0 as any length. See RFC 8017, section 9.1.1.
func hasNoSalt(key *rsa.PublicKey, hash crypto.Hash, digest, signature []byte) bool {
	h := hash.New()
	h.Write(slices.Concat(make([]byte, 8), digest))
	return bytes.HasSuffix(openSignature(key, signature), append(h.Sum(nil), 0xbc))
}
