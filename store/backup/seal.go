package backup

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
)

// In an encrypted file, the header's place has key ID ‖ salt ‖ sealed header, and each section is
// sealed by itself, so that it can be read alone. All hashes are of the sealed bytes. So they tell
// nothing about the data, and damage is told from a wrong key before any key is tried.
const (
	// sealedVersion is the version byte of an encrypted file.
	sealedVersion = 0x80 | version
	saltBytes     = 32
	labelBytes    = keyIDBytes + saltBytes
	headerOffset  = -1 // stands for the header where a section has its offset
)

// ErrKey means that a file is encrypted with a key that was not given. The file is not at fault.
var ErrKey = errors.New("the backup's key is missing")

// keyError is never wrapped in a fileError. Readers would take the file for damaged, and fall back
// to an older one; a writer would write over the history and prune it.
type keyError struct {
	path, id string
	given    Keys
}

func (e *keyError) Unwrap() error { return ErrKey }

func (e *keyError) Error() string {
	why := "no key was given; give it with --backup-key-file"
	if len(e.given.all) > 0 {
		why = fmt.Sprintf("--backup-key-file has the wrong key (%v); add the right one", e.given)
	}
	return fmt.Sprintf("cannot read file %s: it is encrypted with key %s, and %s", e.path, e.id,
		why)
}

// fileCipher is AES-256-GCM under a key that HKDF derives for one file from a random salt. No two
// files share that key, so offsets can serve as nonces. nil leaves bytes as they are.
type fileCipher struct {
	aead  cipher.AEAD
	label []byte // key ID ‖ salt
}

// newCipher returns the cipher for a new file.
func (k *secretKey) newCipher() (*fileCipher, error) {
	if k == nil {
		return nil, nil
	}
	salt := make([]byte, saltBytes)
	rand.Read(salt)
	return k.deriveCipher(salt)
}

func (k *secretKey) deriveCipher(salt []byte) (*fileCipher, error) {
	key, err := hkdf.Key(sha256.New, k.secret, salt, "ringfence-backup file", secretBytes)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCM(block)
	return &fileCipher{aead, slices.Concat(k.id[:], salt)}, err
}

func makeNonce(offset int64) []byte {
	return binary.BigEndian.AppendUint64(make([]byte, 4, 12), uint64(offset))
}

func (c *fileCipher) sealAt(offset int64, plain []byte) []byte {
	if c == nil {
		return plain
	}
	return c.aead.Seal(nil, makeNonce(offset), plain, c.label)
}

func (c *fileCipher) openAt(offset int64, sealed []byte) ([]byte, error) {
	if c == nil {
		return sealed, nil
	}
	plain, err := c.aead.Open(nil, makeNonce(offset), sealed, c.label)
	if err != nil {
		return nil, damaged("it was changed after it was encrypted")
	}
	return plain, nil
}

// sealHeader returns the file's version, and the bytes for the header's place.
func (c *fileCipher) sealHeader(plain []byte) (byte, []byte) {
	if c == nil {
		return version, plain
	}
	return sealedVersion, slices.Concat(c.label, c.sealAt(headerOffset, plain))
}

// unsealHeader undoes sealHeader, and sets the key of h.
func (ks Keys) unsealHeader(h *header, path string, b []byte) ([]byte, *fileCipher, error) {
	if len(b) < labelBytes {
		return nil, nil, damaged("its header is too short")
	}
	id := hex.EncodeToString(b[:keyIDBytes])
	if h.key = ks.findKey(id); h.key == nil {
		return nil, nil, &keyError{path, id, ks}
	}
	c, err := h.key.deriveCipher(b[keyIDBytes:labelBytes])
	if err == nil {
		b, err = c.openAt(headerOffset, b[labelBytes:])
	}
	return b, c, err
}
