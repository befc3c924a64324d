package backup

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/transport/saved"
)

const (
	keyPrefix   = "rfkey1"
	keyIDBytes  = 8
	secretBytes = 32
	maxKeyFile  = 1 << 20
)

// secretKey is one key. Its ID is no secret, and doubles as the checksum of the key's text.
type secretKey struct {
	id     [keyIDBytes]byte
	secret []byte
}

func newSecretKey(secret []byte) (*secretKey, error) {
	id, err := hkdf.Key(sha256.New, secret, nil, "ringfence-backup key id", keyIDBytes)
	if err != nil {
		return nil, err
	}
	return &secretKey{[keyIDBytes]byte(id), secret}, nil
}

// String returns the ID, or "" for nil, which stands for no encryption.
func (k *secretKey) String() string {
	if k == nil {
		return ""
	}
	return hex.EncodeToString(k.id[:])
}

// GenerateKey returns a new key, as a line for a key file.
func GenerateKey() (string, error) {
	secret := make([]byte, secretBytes)
	rand.Read(secret)
	k, err := newSecretKey(secret)
	if err != nil {
		return "", fmt.Errorf("cannot generate a key: %w", err)
	}
	return fmt.Sprintf("%s-%s-%x", keyPrefix, k, secret), nil
}

// Keys are the keys of a backup. The first encrypts, and all decrypt. The zero value has none.
type Keys struct{ all []*secretKey }

// IDs returns the keys' IDs, in order. They are no secret.
func (ks Keys) IDs() (ids []string) {
	for _, k := range ks.all {
		ids = append(ids, k.String())
	}
	return ids
}

func (ks Keys) String() string { return strings.Join(ks.IDs(), ", ") }

func (ks Keys) findKey(id string) *secretKey {
	for _, k := range ks.all {
		if k.String() == id {
			return k
		}
	}
	return nil
}

// noKeyID stands for the ID in the text of a key from a tool that cannot compute one, such as Helm.
const noKeyID = "raw"

var keyText = regexp.MustCompile(keyPrefix + `-([0-9a-f]{16}|` + noKeyID + `)-([0-9a-f]{64})`)

// None is the value of --backup that turns the backup off, and of --backup-key-file that asks for
// no encryption.
const None = "none"

// RequireKey refuses to write to a bucket unless the user has named key files, or None. A directory
// needs neither, because it is as private as a data directory.
func RequireKey(b bucket.Bucket, paths []string) error {
	if len(paths) > 0 || bucket.IsDirectory(b) {
		return nil
	}
	return fmt.Errorf("cannot write to %v without a key: whoever reads the bucket would have all "+
		"data and secrets; save the output of `backup keygen` and give it with --backup-key-file "+
		"FILE, or give --backup-key-file none for no encryption", b)
}

// ReadKeys reads key files. None has no keys. Its errors quote nothing of the files' content.
func ReadKeys(paths ...string) (ks Keys, _ error) {
	if slices.Contains(paths, None) {
		if len(slices.Compact(slices.Clone(paths))) > 1 {
			return ks, errors.New("got both none and a file; give only one of them")
		}
		return ks, nil
	}

	for _, path := range paths {
		if keyText.MatchString(strings.ToLower(path)) {
			return Keys{}, errors.New("got a key in place of a file; save it, and give the path")
		}
		if err := ks.addFile(path); err != nil {
			if e, ok := errors.AsType[*fs.PathError](err); ok {
				err = e.Err
			}
			return Keys{}, fmt.Errorf("cannot read the key file %q: %w", path, err)
		}
	}
	return ks, nil
}

func (ks *Keys) addFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(saved.NewReader(f), maxKeyFile+1))
	if err != nil {
		return err
	} else if len(text) > maxKeyFile {
		return errors.New("it is too large; give a file with the output of backup keygen")
	}
	return ks.addText(string(text))
}

// addText refuses a line that it does not understand. If it skipped a mistyped new key, the old one
// would go on encrypting.
func (ks *Keys) addText(text string) error {
	isFiller := func(r rune) bool {
		return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) ||
			strings.ContainsRune("\"'“”‘’,;\x1a", r)
	}
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.ToLower(text))
	found := false
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if strings.TrimFunc(keyText.ReplaceAllString(line, ""), isFiller) != "" {
			return fmt.Errorf("line %d is not a whole key; want the output of backup keygen, "+
				"or a comment after #", i+1)
		}
		for _, m := range keyText.FindAllStringSubmatch(line, -1) {
			secret, _ := hex.DecodeString(m[2]) // the pattern has checked it
			k, err := newSecretKey(secret)
			if err != nil {
				return err
			} else if m[1] != k.String() && m[1] != noKeyID {
				return fmt.Errorf("the key in line %d has a wrong character; copy it again", i+1)
			}
			found = true
			if ks.findKey(k.String()) == nil {
				ks.all = append(ks.all, k)
			}
		}
	}
	if !found {
		return errors.New("it has no key; backup keygen prints a new one")
	}
	return nil
}

type keyedBucket struct {
	bucket.Bucket
	keys Keys
}

// Unwrap lets bucket.Warning see the bucket.
func (b *keyedBucket) Unwrap() bucket.Bucket { return b.Bucket }

// WithKeys returns a bucket that carries keys to the readers and writers of this package. Its own
// methods pass bytes on unchanged.
func WithKeys(b bucket.Bucket, ks Keys) bucket.Bucket {
	if len(ks.all) == 0 {
		return b
	}
	return &keyedBucket{b, ks}
}

// KeysOf returns the keys that WithKeys gave a bucket.
func KeysOf(b bucket.Bucket) Keys {
	if k, ok := b.(*keyedBucket); ok {
		return k.keys
	}
	return Keys{}
}

// AddKeys lets a bucket that has keys decrypt with further ones. Nothing else may be using it.
func AddKeys(b bucket.Bucket, more Keys) {
	keyed, ok := b.(*keyedBucket)
	if !ok {
		return
	}
	for _, k := range more.all {
		if keyed.keys.findKey(k.String()) == nil {
			keyed.keys.all = append(slices.Clip(keyed.keys.all), k)
		}
	}
}
