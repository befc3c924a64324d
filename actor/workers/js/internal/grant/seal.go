package grant

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// The classes of stubs that have an address, and the line before it: see runtime/rpc-export.js.
const (
	serviceStub = "RpcService"
	objectStub  = "RpcObject"
	firstLine   = "update this node\n"
)

const (
	// servicePrefix begins the sealed address of a service.
	servicePrefix = "\tg"
	// objectClass replaces the class in the sealed address of an object.
	objectClass = "granted"
)

// ErrNotGranted is the error for an address that the Seal has not made.
var ErrNotGranted = errors.New("it names a service or an object that this Worker was not given")

// A Seal seals the addresses for one loaded Worker. It is safe for concurrent use.
type Seal struct {
	cipher   cipher.AEAD
	nonceKey []byte
}

// NewSeal returns the Seal for a random secret.
func NewSeal(secret [64]byte) *Seal {
	block, _ := aes.NewCipher(secret[:32]) // only a wrong size fails
	gcm, _ := cipher.NewGCM(block)
	return &Seal{gcm, secret[32:]}
}

// close derives the nonce from the address, so that the IDs of two stubs of an object are equal.
func (s *Seal) close(class, address string) string {
	mac := hmac.New(sha256.New, s.nonceKey)
	mac.Write([]byte(class + "\n" + address))
	nonce := mac.Sum(nil)[:s.cipher.NonceSize()]
	sealed := s.cipher.Seal(nonce, nonce, []byte(address), []byte(class))
	return base64.RawURLEncoding.EncodeToString(sealed)
}

func (s *Seal) open(class, sealed string) (string, error) {
	b, err := base64.RawURLEncoding.DecodeString(sealed)
	n := s.cipher.NonceSize()
	if err != nil || len(b) < n {
		return "", ErrNotGranted
	}
	address, err := s.cipher.Open(nil, b[:n], b[n:], []byte(class))
	if err != nil {
		return "", ErrNotGranted
	}
	return string(address), nil
}

// SealService returns the name by which loaded code may use the service with an address.
func (s *Seal) SealService(address string) string {
	return servicePrefix + s.close(serviceStub, address)
}

// OpenService undoes SealService.
func (s *Seal) OpenService(name string) (address string, _ error) {
	sealed, ok := strings.CutPrefix(name, servicePrefix)
	if !ok {
		return "", ErrNotGranted
	}
	return s.open(serviceStub, sealed)
}

// Object is the address of an object, as describeStub in runtime/namespace.js lists it.
type Object struct {
	Class, Key string
	IsGo       bool
	text, name json.RawMessage // of its ID
}

func (o *Object) fields() *[5]any { return &[5]any{&o.Class, &o.Key, &o.IsGo, &o.text, &o.name} }

func parseObject(address string) (o Object, _ error) {
	if json.Unmarshal([]byte(address), o.fields()) != nil {
		return Object{}, ErrNotGranted
	}
	return o, nil
}

// OpenObject returns the object that loaded code names by a class and a key.
func (s *Seal) OpenObject(class, key string) (Object, error) {
	address, err := s.open(objectStub, key)
	if err != nil || class != objectClass {
		return Object{}, ErrNotGranted
	}
	return parseObject(address)
}

// SealValue grants the services and objects in an encoded value that trusted code has sent.
func (s *Seal) SealValue(b []byte) ([]byte, error) {
	return value.ReplaceHeads(b, func(class, head string) (string, error) {
		switch class {
		case serviceStub:
			return firstLine + s.SealService(addressIn(head)), nil
		case objectStub:
			o, err := parseObject(addressIn(head))
			if err != nil {
				return "", err
			}
			o.Class, o.Key = objectClass, s.close(objectStub, addressIn(head))
			sealed, err := json.Marshal(o.fields())
			return firstLine + string(sealed), err
		}
		return head, nil
	})
}

// OpenValue returns an encoded value of loaded code as trusted code may receive it. It fails if the
// value has an address that was not granted. visitor is that of Request.Clean.
//
// hasStubs says whether the value travels with a list of stubs. Without one it may arrive as plain
// data, which nobody seals again, and so it must have no address.
func (s *Seal) OpenValue(b []byte, hasStubs bool, visitor string) ([]byte, error) {
	return value.ReplaceHeads(b, func(class, head string) (address string, err error) {
		switch {
		case class != serviceStub && class != objectStub:
			return cleanHead(class, head, visitor)
		case !hasStubs:
			err = errStray
		case class == serviceStub:
			address, err = s.OpenService(addressIn(head))
		default:
			o, _ := parseObject(addressIn(head))     // an empty key does not open
			address, err = s.open(objectStub, o.Key) // it has the ID's true text and name
		}
		return firstLine + address, err
	})
}

func addressIn(head string) string { return head[strings.IndexByte(head, '\n')+1:] }
