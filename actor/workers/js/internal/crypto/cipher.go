package crypto

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/subtle"
	"encoding/binary"
	"math"
	"math/big"
	"slices"

	"golang.org/x/crypto/chacha20poly1305"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// counter is CTR mode in which only the last bits of the block count, and wrap around. Go's own
// carries into the nonce.
type counter struct {
	stream, wrapped cipher.Stream
	left            int // bytes until the wrap
}

func newCounter(block cipher.Block, iv []byte, bits int) *counter {
	start, span := new(big.Int).SetBytes(iv), new(big.Int).Lsh(big.NewInt(1), uint(bits))
	count := new(big.Int).Mod(start, span)
	zero := start.Sub(start, count).FillBytes(make([]byte, aes.BlockSize))
	c := &counter{cipher.NewCTR(block, iv), cipher.NewCTR(block, zero), math.MaxInt}
	if span.Sub(span, count).BitLen() < 56 {
		c.left = int(span.Int64()) * aes.BlockSize
	}
	return c
}

func (c *counter) XORKeyStream(to, from []byte) {
	n := min(len(from), c.left)
	c.left -= n
	c.stream.XORKeyStream(to[:n], from[:n])
	c.wrapped.XORKeyStream(to[n:], from[n:])
}

func aesCTR(a engine.Args) (any, error) {
	iv, bits, data := a.Bytes(1), a.Int(2), a.Bytes(3)
	block, err := aes.NewCipher(a.Bytes(0))
	switch {
	case err != nil:
		return nil, err
	case len(iv) != aes.BlockSize:
		return nil, failed("Counter must have length of 16 bytes (provided %d).", len(iv))
	case bits < 1 || bits > 128:
		return nil, failed("Invalid counter of %d bits length provided.", bits)
	case bits < 56 && len(data) > aes.BlockSize<<bits:
		return nil, failed("Counter block values will repeat")
	}
	newCounter(block, iv, bits).XORKeyStream(data, data)
	return data, nil
}

// aesKW wraps or unwraps a key as RFC 3394 says.
func aesKW(a engine.Args) (any, error) {
	const half = aes.BlockSize / 2
	check := slices.Repeat([]byte{0xa6}, half)
	wraps, data := a.Bool(0), a.Bytes(2)
	if wraps {
		data = slices.Concat(check, data)
	}
	block, err := aes.NewCipher(a.Bytes(1))
	if err != nil {
		return nil, err
	} else if len(data)%half != 0 || len(data) < 3*half || len(data) > maxBytes {
		return nil, failed("A key for AES-KW must be a multiple of 64 bits, and at least 128 bits.")
	}
	n, b := len(data)/half-1, slices.Clone(data[:2*half])
	mix := func(t int) { binary.BigEndian.PutUint64(b, binary.BigEndian.Uint64(b)^uint64(t+1)) }
	for t := range 6 * n {
		if !wraps {
			t = 6*n - 1 - t
		}
		part := data[half*(1+t%n):][:half]
		copy(b[half:], part)
		if wraps {
			block.Encrypt(b, b)
			mix(t)
		} else {
			mix(t)
			block.Decrypt(b, b)
		}
		copy(part, b[half:])
	}
	copy(data, b[:half])
	if wraps {
		return data, nil
	} else if subtle.ConstantTimeCompare(b[:half], check) != 1 {
		return nil, errDecrypt
	}
	return data[half:], nil
}

func chachaPoly(a engine.Args) (any, error) {
	aead, err := chacha20poly1305.New(a.Bytes(1))
	if err != nil || len(a.Bytes(2)) != aead.NonceSize() {
		return nil, errCipher
	} else if a.Bool(0) {
		return aead.Seal(nil, a.Bytes(2), a.Bytes(3), a.Bytes(4)), nil
	} else if plain, err := aead.Open(nil, a.Bytes(2), a.Bytes(3), a.Bytes(4)); err == nil {
		return plain, nil
	}
	return nil, errDecrypt
}

// running is a cipher of node:crypto between two updates. It neither pads nor authenticates.
type running struct {
	crypt func(to, from []byte)
	unit  int // an update is a multiple of it
}

var errCipher = failed("Invalid parameters for the cipher.")

func openCipher(a engine.Args) (any, error) {
	encrypts, mode, iv := a.Bool(0), a.Text(2), a.Bytes(4)
	newBlock := aes.NewCipher
	if a.Text(1) == "des" {
		newBlock = des.NewTripleDESCipher
	}
	block, err := newBlock(a.Bytes(3))
	if err != nil {
		return nil, errCipher
	}
	var r running
	switch size := block.BlockSize(); {
	case mode == "gcm":
		gcm, err := cipher.NewGCMWithNonceSize(block, len(iv))
		if err != nil {
			return nil, errCipher
		}
		// Go's GCM takes only whole messages. Sealing zeros gives its first counter, encrypted.
		first := gcm.Seal(nil, iv, make([]byte, size), nil)[:size]
		block.Decrypt(first, first)
		r = running{newCounter(block, first, 32).XORKeyStream, 1}
	case mode == "ecb" && encrypts:
		r = newECB(block.Encrypt, size)
	case mode == "ecb":
		r = newECB(block.Decrypt, size)
	case len(iv) != size:
		return nil, errCipher
	case mode == "ctr":
		r = running{cipher.NewCTR(block, iv).XORKeyStream, 1}
	case mode == "ofb":
		//lint:ignore SA1019 the program has chosen the mode
		r = running{cipher.NewOFB(block, iv).XORKeyStream, 1}
	case encrypts:
		r = running{cipher.NewCBCEncrypter(block, iv).CryptBlocks, size}
	default:
		r = running{cipher.NewCBCDecrypter(block, iv).CryptBlocks, size}
	}
	return &engine.Native{Value: r, Size: 2 << 10}, nil
}

func newECB(crypt func(to, from []byte), size int) running {
	return running{func(to, from []byte) {
		for i := 0; i < len(from); i += size {
			crypt(to[i:], from[i:])
		}
	}, size}
}

func runCipher(a engine.Args) (any, error) {
	if n, data := a.Native(0), a.Bytes(1); n != nil {
		if r, ok := n.Value.(running); ok && len(data)%r.unit == 0 {
			r.crypt(data, data)
			return data, nil
		}
	}
	return nil, errCipher
}
