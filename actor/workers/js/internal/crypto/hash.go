package crypto

import (
	"crypto"
	"crypto/hkdf"
	"crypto/hmac"
	_ "crypto/md5" // these register their hashes
	"crypto/pbkdf2"
	_ "crypto/sha1"
	_ "crypto/sha256"
	_ "crypto/sha512"
	"encoding"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"sync"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

var hashes = map[string]crypto.Hash{"MD5": crypto.MD5, "SHA-1": crypto.SHA1,
	"SHA-224": crypto.SHA224, "SHA-256": crypto.SHA256, "SHA-384": crypto.SHA384,
	"SHA-512": crypto.SHA512, "SHA-512/256": crypto.SHA512_256}

func hashOf(name string) (crypto.Hash, error) {
	if h, ok := hashes[name]; ok {
		return h, nil
	}
	return 0, unsupported("The hash %q", name)
}

var nvmeTable = sync.OnceValue(func() *crc64.Table { return crc64.MakeTable(0x9a6c9329ac4bc9b5) })

// newDigest also knows the checksums of DigestStream.
func newDigest(name string) (hash.Hash, error) {
	switch name {
	case "crc32":
		return crc32.NewIEEE(), nil
	case "crc32c":
		return crc32.New(crc32.MakeTable(crc32.Castagnoli)), nil
	case "crc64nvme":
		return crc64.New(nvmeTable()), nil
	}
	kind, err := hashOf(name)
	if err != nil {
		return nil, err
	}
	return kind.New(), nil
}

func resume(a engine.Args) (hash.Hash, error) {
	h, err := newDigest(a.Text(0))
	if err != nil {
		return nil, err
	}
	if state := a.Bytes(1); state != nil {
		err = h.(encoding.BinaryUnmarshaler).UnmarshalBinary(state)
	}
	if err == nil {
		h.Write(a.Bytes(2))
	}
	return h, err
}

// hashUpdate returns the next state.
func hashUpdate(a engine.Args) (any, error) {
	h, err := resume(a)
	if err != nil {
		return nil, err
	}
	return h.(encoding.BinaryMarshaler).MarshalBinary()
}

func hashSum(a engine.Args) (any, error) {
	h, err := resume(a)
	if err != nil {
		return nil, err
	}
	return h.Sum(nil), nil
}

func hmacSum(a engine.Args) (any, error) {
	kind, err := hashOf(a.Text(0))
	if err != nil {
		return nil, err
	}
	h, parts := hmac.New(kind.New, a.Bytes(1)), a.List(2)
	for i := range parts {
		h.Write(parts.Bytes(i))
	}
	return h.Sum(nil), nil
}

// maxRounds bounds the iterations of PBKDF2, times the blocks of its result, to seconds of work.
// Cloudflare allows 100,000 iterations, and workerd any number; password hashes use about a
// million.
const maxRounds = 10_000_000

func derivePBKDF2(a engine.Args) (any, error) {
	return deriveCheckedPBKDF2(a, func() error { return nil })
}

func deriveCheckedPBKDF2(a engine.Args, check func() error) (any, error) {
	kind, err := hashOf(a.Text(0))
	salt, iterations, n := a.Bytes(2), a.Int(3), a.Int(4)
	switch {
	case err != nil:
		return nil, err
	case iterations <= 0:
		return nil, failed("PBKDF2 requires a positive iteration count (requested %d).", iterations)
	case n < 0 || n > 255*kind.Size(): // each block reads the whole salt
		return nil, failed("Pbkdf2 failed: derived key length exceeds maximum for this hash")
	case n == 0:
		return []byte{}, nil
	}
	if most := maxRounds / ((n + kind.Size() - 1) / kind.Size()); iterations > most {
		return nil, engine.Throw("NotSupportedError",
			"Pbkdf2 failed: iteration counts above %d are not supported (requested %d).",
			most, iterations)
	}
	newHash := func() hash.Hash { return &checkedHash{kind.New().(savableHash), check} }
	return pbkdf2.Key(newHash, string(a.Bytes(1)), salt, iterations, n)
}

func deriveHKDF(a engine.Args) (any, error) {
	kind, err := hashOf(a.Text(0))
	if err != nil {
		return nil, err
	} else if n := a.Int(4); n < 0 || n > 255*kind.Size() {
		return nil, failed("HKDF deriveBits failed.")
	}
	return hkdf.Key(kind.New, a.Bytes(1), a.Bytes(2), string(a.Bytes(3)), a.Int(4))
}
