package crypto

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

var errDecrypt = failed("Decryption failed. This could be due to a ciphertext authentication " +
	"failure, bad padding, incorrect CryptoKey, or another algorithm-specific reason.")

func aesGCM(a engine.Args) (any, error) {
	iv := a.Bytes(2)
	data := a.Bytes(3)
	more := a.Bytes(4)
	bits := a.Int(5)
	block, err := aes.NewCipher(a.Bytes(1))
	if err != nil {
		return nil, err
	} else if len(iv) == 0 {
		return nil, failed("AES-GCM IV must not be empty.")
	} else if !slices.Contains([]int{32, 64, 96, 104, 112, 120, 128}, bits) {
		return nil, failed("Invalid AES-GCM tag length %d.", bits)
	}
	gcm, err := cipher.NewGCMWithNonceSize(block, len(iv))
	if err != nil {
		return nil, err
	}
	tag := bits / 8
	switch {
	case a.Bool(0):
		return gcm.Seal(nil, iv, data, more)[:len(data)+tag], nil
	case len(data) < tag:
		return nil, failed("Ciphertext length of %d bits must be greater than or equal to the "+
			"size of the AES-GCM tag length of %d bits.", 8*len(data), bits)
	case tag == gcm.Overhead():
		if plain, err := gcm.Open(nil, iv, data, more); err == nil {
			return plain, nil
		}
		return nil, errDecrypt
	}
	// Go opens only some short tags. GCM is a stream cipher, so sealing the ciphertext gives the
	// plaintext, and sealing that gives the whole tag.
	n := len(data) - tag
	plain := gcm.Seal(nil, iv, data[:n], nil)[:n]
	if subtle.ConstantTimeCompare(gcm.Seal(nil, iv, plain, more)[n:n+tag], data[n:]) != 1 {
		return nil, errDecrypt
	}
	return plain, nil
}

// aesCBC uses the padding of PKCS #7.
func aesCBC(a engine.Args) (any, error) {
	const size = aes.BlockSize
	iv, data := a.Bytes(2), a.Bytes(3)
	block, err := aes.NewCipher(a.Bytes(1))
	switch {
	case err != nil:
		return nil, err
	case len(iv) != size:
		return nil, failed("AES-CBC IV must be 16 bytes long (provided %d bytes).", len(iv))
	case a.Bool(0):
		pad := size - len(data)%size
		data = slices.Concat(data, bytes.Repeat([]byte{byte(pad)}, pad))
		cipher.NewCBCEncrypter(block, iv).CryptBlocks(data, data)
		return data, nil
	case len(data) == 0 || len(data)%size != 0:
		return nil, errDecrypt
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	pad := plain[len(plain)-1]
	if pad == 0 || pad > size || !bytes.HasSuffix(plain, bytes.Repeat([]byte{pad}, int(pad))) {
		return nil, errDecrypt
	}
	return plain[:len(plain)-int(pad)], nil
}
