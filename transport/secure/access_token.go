package secure

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"unicode"
)

// AccessTokenPrefix begins the text of every AccessToken, so that people and scanners recognize it.
const AccessTokenPrefix = "rf1_"

// AccessToken is what `token create` prints. It buys a certificate from a node: see [Enrol].
type AccessToken struct {
	Addr        string            // a node's --listen address, as the holder reaches it
	Fingerprint [sha256.Size]byte // of the authority that has signed the node's certificate
	id          [8]byte
	secret      [32]byte
}

// NewAccessToken returns a token with a random ID and secret. Its creator sets the other fields.
func NewAccessToken() *AccessToken {
	t := new(AccessToken)
	rand.Read(t.id[:])
	rand.Read(t.secret[:])
	return t
}

// ID returns the token's ID, which is no secret.
func (t *AccessToken) ID() string { return hex.EncodeToString(t.id[:]) }

// Hash returns what the cluster stores in place of the secret.
func (t *AccessToken) Hash() []byte { return hashSecret(t.secret[:]) }

// Proof returns what shows that a browser has had the token. It buys no certificate, and cannot be
// computed from the Hash, which backups have.
func (t *AccessToken) Proof() []byte { return HashProof(t.secret[:]) }

// HashProof returns the Hash of the token with a Proof. The secret is random and long, so a slow
// hash would add nothing.
func HashProof(proof []byte) []byte {
	sum := sha256.Sum256(proof)
	return sum[:]
}

func hashSecret(secret []byte) []byte { return HashProof(HashProof(secret)) }

// String names the token without its secret, so that it cannot get into a log by accident.
func (t *AccessToken) String() string { return "token " + t.ID() }

// Reveal returns the text of the token.
func (t *AccessToken) Reveal() string {
	b := slices.Concat(t.id[:], t.secret[:], t.Fingerprint[:], []byte(t.Addr))
	b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
	return AccessTokenPrefix + base64.RawURLEncoding.EncodeToString(b)
}

// ParseAccessToken reads the text of a token. It ignores the quotes, spaces and line breaks that
// copying adds. Its errors never quote the text.
func ParseAccessToken(text string) (*AccessToken, error) {
	f := file{path: "the token", data: []byte(text)}
	if err := f.checkEncoding(); err != nil {
		return nil, err
	}

	text = strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || strings.ContainsRune("\ufeff\"'`", r) {
			return -1
		}
		return r
	}, string(f.text()))
	encoded, ok := strings.CutPrefix(text, AccessTokenPrefix)
	if !ok {
		return nil, errors.New("this is not a token: one begins with " + AccessTokenPrefix +
			"; copy what `setup` or `token create` has printed")
	}
	t := new(AccessToken)
	b, err := base64.RawURLEncoding.DecodeString(encoded)
	end := len(b) - crc32.Size
	if err != nil || end <= len(t.id)+len(t.secret)+len(t.Fingerprint) ||
		crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return nil, errors.New("the token is cut off or mistyped; copy all of it again")
	}
	b = b[:end]
	for _, field := range [][]byte{t.id[:], t.secret[:], t.Fingerprint[:]} {
		b = b[copy(field, b):]
	}
	t.Addr = string(b)
	return t, nil
}
