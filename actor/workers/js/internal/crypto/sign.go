package crypto

import (
	"crypto"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"math/big"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

type signing struct {
	key    any
	digest []byte // for Ed25519, the data
	hash   crypto.Hash
	pss    *rsa.PSSOptions
	noSalt bool
}

func newSigning(private bool, a engine.Args) (s signing, err error) {
	if s.key, err = parseDER(private, a.Bytes(0)); err != nil {
		return s, err
	}
	s.digest = a.Bytes(1)
	if familyOf(s.key) == "Ed25519" {
		return s, nil
	}
	if s.hash, err = hashOf(a.Text(2)); err != nil {
		return s, err
	}
	h := s.hash.New()
	h.Write(s.digest)
	s.digest = h.Sum(nil)
	if a.Any(3) != nil {
		if s.noSalt = a.Int(3) == 0; s.noSalt && private { // to Go, 0 means any length
			return s, unsupported("Signing with RSA-PSS without a salt")
		}
		s.pss = &rsa.PSSOptions{SaltLength: min(a.Int(3), maxRSA)}
		if a.Int(3) < rsa.PSSSaltLengthEqualsHash { // Node's RSA_PSS_SALTLEN_AUTO
			s.pss.SaltLength = rsa.PSSSaltLengthAuto
		}
	}
	return s, nil
}

var errKey = engine.Throw("InvalidAccessError", "The key is for another algorithm.")

func sign(a engine.Args) (any, error) {
	s, err := newSigning(true, a)
	if err != nil {
		return nil, err
	}
	var signature []byte
	switch k := s.key.(type) {
	case ed25519.PrivateKey:
		signature = ed25519.Sign(k, s.digest)
	case *ecdsa.PrivateKey:
		var r, t *big.Int
		if a.Bool(4) {
			signature, err = ecdsa.SignASN1(rand.Reader, k, s.digest)
		} else if r, t, err = ecdsa.Sign(rand.Reader, k, s.digest); err == nil {
			signature = append(fixed(k.Curve, r), fixed(k.Curve, t)...)
		}
	case *rsa.PrivateKey:
		if s.pss != nil {
			signature, err = rsa.SignPSS(rand.Reader, k, s.hash, s.digest, s.pss)
		} else {
			signature, err = rsa.SignPKCS1v15(nil, k, s.hash, s.digest)
		}
	default:
		return nil, errKey
	}
	if err != nil {
		return nil, failed("Failed to sign: %v.", err)
	}
	return signature, nil
}

func verify(a engine.Args) (any, error) {
	s, err := newSigning(false, a)
	if err != nil {
		return nil, err
	}
	signature := a.Bytes(4)
	switch k := s.key.(type) {
	case ed25519.PublicKey:
		if len(signature) != ed25519.SignatureSize {
			return nil, failed("Invalid Ed25519 signature length %d", len(signature))
		}
		return ed25519.Verify(k, s.digest, signature), nil
	case *ecdsa.PublicKey:
		if a.Bool(5) {
			return ecdsa.VerifyASN1(k, s.digest, signature), nil
		}
		n := sizeOf(k.Curve)
		return len(signature) == 2*n && ecdsa.Verify(k, s.digest,
			new(big.Int).SetBytes(signature[:n]), new(big.Int).SetBytes(signature[n:])), nil
	case *rsa.PublicKey:
		if s.pss != nil {
			return rsa.VerifyPSS(k, s.hash, s.digest, signature, s.pss) == nil &&
				(!s.noSalt || hasNoSalt(k, s.hash, s.digest, signature)), nil
		}
		return rsa.VerifyPKCS1v15(k, s.hash, s.digest, signature) == nil, nil
	}
	return nil, errKey
}

func deriveECDH(a engine.Args) (any, error) {
	first, _ := parseDER(true, a.Bytes(0)) // then it is no key of a curve
	second, _ := parseDER(false, a.Bytes(1))
	if private, ok := first.(*ecdh.PrivateKey); ok && familyOf(second) == "X25519" {
		secret, err := private.ECDH(second.(*ecdh.PublicKey))
		if err != nil {
			return nil, failed("Detected small order secure curve points, aborting derivation.")
		}
		return secret, nil
	}
	ours, _ := first.(*ecdsa.PrivateKey)
	theirs, _ := second.(*ecdsa.PublicKey)
	if ours == nil || theirs == nil || ours.Curve != theirs.Curve {
		return nil, errKey
	}
	private, err := ours.ECDH()
	if err != nil {
		return nil, err
	}
	public, err := theirs.ECDH()
	if err != nil {
		return nil, err
	}
	return private.ECDH(public)
}
