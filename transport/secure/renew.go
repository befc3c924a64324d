package secure

import (
	"crypto/ecdsa"
	"errors"
	"os"
	"path/filepath"
	"time"
)

// Renew replaces the certificate in dir once half of its time has passed, even if it has expired.
// The authority's key must be in the same directory. Renew reports whether it has done so.
//
// The key stays the same. So only one file changes, and a crash cannot leave a certificate beside a
// key that does not match it.
func Renew(dir string, valid time.Duration) (bool, error) {
	var files [2]file
	for i, path := range in(dir, certificateFile, keyFile) {
		b, err := os.ReadFile(path)
		if err != nil {
			return false, err
		}
		files[i] = file{path, b}
	}
	own, err := parsePair(files[0], files[1])
	if err != nil {
		return false, err
	}
	ca, _, err := openAuthority(dir) // before it is needed, so that its absence shows early
	if err != nil {
		return false, err
	}
	c, now := own.Leaf, time.Now()
	// One that begins in the future was issued while the clock was wrong.
	if now.After(c.NotBefore) && c.NotAfter.Sub(now) > c.NotAfter.Sub(c.NotBefore)/2 {
		return false, nil
	}
	id, err := identityOf(c)
	if err != nil {
		return false, err
	}
	key, ok := own.PrivateKey.(*ecdsa.PrivateKey)
	if !ok {
		return false, errors.New(filepath.Join(dir, keyFile) + " is not from `cert issue`")
	}
	der, err := sign(newTemplate(id), ca.Leaf, key.Public(), ca.PrivateKey, valid)
	if err == nil {
		err = write(dir, key, keyFile, map[string][]byte{certificateFile: encode(der)})
	}
	return err == nil, err
}
