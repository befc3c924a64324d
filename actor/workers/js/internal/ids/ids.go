package ids

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/ringfence/ringfence/actor"
)

const (
	macBytes  = 8
	bodyBytes = 24 // at least
	oldDigits = 64 // of an ID from Cloudflare
	// No UTF-8 begins with these, so no key does.
	hashed, unique = 0xfe, 0xff
)

// Class makes the IDs of one class.
type Class struct {
	// AcceptsOld makes Key take any 64 digits, because IDs from Cloudflare were imported. The
	// caller must then check each key for which IsOld is true.
	AcceptsOld bool

	macKey []byte
	block  cipher.Block
}

// New returns the Class that has a secret.
func New(secret []byte) *Class {
	block, _ := aes.NewCipher(mac(secret, []byte("encryption"))) // it takes 32 bytes
	return &Class{macKey: mac(secret, []byte("authentication")), block: block}
}

func mac(key, b []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(b)
	return h.Sum(nil)
}

// crypt encrypts or decrypts. The MAC is the nonce, so equal keys have equal texts.
func (c *Class) crypt(tag, in []byte) []byte {
	var iv [aes.BlockSize]byte
	copy(iv[:], tag)
	out := make([]byte, len(in))
	cipher.NewCTR(c.block, iv[:]).XORKeyStream(out, in)
	return out
}

func (c *Class) seal(body []byte) string {
	tag := mac(c.macKey, body)[:macBytes]
	return hex.EncodeToString(append(tag, c.crypt(tag, body)...))
}

// Unique returns the key of a unique ID.
func (c *Class) Unique(random [bodyBytes - 1]byte) string {
	return "#" + c.seal(append([]byte{unique}, random[:]...))
}

// Named returns the key of a name.
func (c *Class) Named(name string) string {
	key := name
	if name == "" || name[0] == '#' {
		key = "#" + name
	}
	if (actor.ID{Class: "C", Key: key}).Validate() == nil {
		return key
	}
	sum := sha256.Sum256([]byte(name))
	return "#" + c.seal(append([]byte{hashed}, sum[:bodyBytes-1]...))
}

// Name returns the name in a key, if it has one.
func Name(key string) (string, bool) {
	rest, marked := strings.CutPrefix(key, "#")
	return rest, !marked || rest == "" || rest[0] == '#'
}

// Text returns the ID of a key.
func (c *Class) Text(key string) string {
	if digits, named := Name(key); !named {
		if back, err := c.Key(digits); err == nil && back == key {
			return digits
		}
	}
	return c.seal(append([]byte(key), make([]byte, max(bodyBytes-len(key), 0))...))
}

// refusal is an error of Key, with the text of workerd.
type refusal string

func (r refusal) Error() string { return string(r) }

const (
	errDigits refusal = "Invalid Durable Object ID: must be 64 hex digits"
	// ErrClass is the error for an ID that its class has not made.
	ErrClass refusal = "Durable Object ID is not valid for this namespace."
)

// Key undoes Text.
func (c *Class) Key(text string) (string, error) {
	key, err := c.open(text)
	if err == ErrClass && c.AcceptsOld && len(text) == oldDigits {
		return "#" + strings.ToLower(text), nil
	}
	return key, err
}

// IsOld reports whether a key has the digits of an ID that the class has not made.
func (c *Class) IsOld(key string) bool {
	if len(key) != 1+oldDigits || key[0] != '#' {
		return false
	}
	_, err := c.open(key[1:])
	return err == ErrClass
}

func (c *Class) open(text string) (string, error) {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) < macBytes+bodyBytes || len(b) > macBytes+actor.MaxKeyBytes {
		return "", errDigits
	}
	body := c.crypt(b[:macBytes], b[macBytes:])
	switch {
	case !hmac.Equal(mac(c.macKey, body)[:macBytes], b[:macBytes]):
		return "", ErrClass
	case body[0] >= hashed:
		return "#" + strings.ToLower(text), nil
	}
	return string(bytes.TrimRight(body, "\x00")), nil
}
