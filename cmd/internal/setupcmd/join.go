package setupcmd

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/transport/secure"
)

func (s *setup) needsEnrolment() bool { return s.token != nil && s.token.ID() != s.JoinedWith }

// checkCluster refuses a token of another cluster than the data's.
func (s *setup) checkCluster() error {
	if !s.needsEnrolment() {
		return s.checkShared(s.Flags)
	} else if !s.hasData {
		return nil
	}
	rest, _ := os.ReadFile(filepath.Join(s.tlsDir(), "ca.crt"))
	for b, rest := pem.Decode(rest); b != nil; b, rest = pem.Decode(rest) {
		if sha256.Sum256(b.Bytes) == s.token.Fingerprint {
			return nil
		}
	}
	return s.refuseData()
}

// checkShared refuses flags that contradict those of the cluster. A script may repeat them.
func (s *setup) checkShared(flags map[string]string) error {
	const differs = "--%s differs from the cluster's, which --join takes; leave that out"
	switch {
	case s.acme != "" && s.acme != cmp.Or(flags["acme"], "off"):
		return fmt.Errorf(differs, "acme")
	case s.backupURL != "" && s.backupURL != cmp.Or(flags["backup"], backup.None):
		return fmt.Errorf(differs, "backup")
	}
	return nil
}

func (s *setup) refuseData() error {
	return fmt.Errorf("%s has the data of another cluster than the token's; if you do not need "+
		"it, stop the node and move that directory away", s.data)
}

// enrol exchanges the token for the cluster's certificates, secrets and settings.
func (s *setup) enrol(ctx context.Context) error {
	if !s.needsEnrolment() {
		return nil
	}
	key, err := s.loadKey()
	if err != nil {
		return err
	}
	addr := cmp.Or(s.via, s.token.Addr)
	nc, err := dial(ctx, addr)
	if err != nil {
		return fmt.Errorf("no node answers at %s (%w); open that port in the firewall, or name a "+
			"running node with --via HOST:PORT", addr, err)
	}
	e, err := secure.Enrol(ctx, nc, s.token, key, true)
	if err != nil {
		return fmt.Errorf("the node at %s did not admit it: %w", addr, err)
	}
	var given nodecmd.JoinSettings
	if err := json.Unmarshal(e.Settings, &given); err != nil || given.Flags == nil {
		return fmt.Errorf("the node at %s sent no settings; name one that the command node runs, "+
			"with --via", addr)
	}
	if err := s.adopt(ctx, &given); err != nil {
		return err
	}
	s.warnOfDropped()

	for name, b := range map[string][]byte{"ca.crt": e.Authorities, "ca.key": e.AuthorityKey,
		"tls.crt": e.Certificate} {
		if err := writeFile(filepath.Join(s.tlsDir(), name), b, 0o600); err != nil {
			return err
		}
	}
	return s.writeSecrets(given.AdminToken, given.BackupKeys)
}

// adopt takes the cluster's settings.
func (s *setup) adopt(ctx context.Context, given *nodecmd.JoinSettings) error {
	if _, ok := given.Flags["workers"]; ok && hook.Workers == nil {
		return errors.New("the cluster runs Workers, and this program cannot; install the " +
			"program of the other servers")
	}
	if err := s.checkShared(given.Flags); err != nil {
		return err
	}
	source, err := reachMember(ctx, given.Gossip)
	if err != nil {
		return err
	}
	if s.AdvertiseChosen {
		s.Advertise = source
	}
	// A server that is replaced may have had this one's address.
	others := slices.DeleteFunc(given.Gossip, func(addr string) bool {
		return addr == s.formatGossip(s.Advertise)
	})
	s.Join, s.Flags, s.Env = others, given.Flags, given.Env
	s.adoptEmailPassword(given.EmailPassword)
	s.PlainBackup = s.backup() != "" && given.BackupKeys == ""
	s.Cluster, s.members = given.Cluster, len(others)+1

	if given.UsesV8 {
		if err := hook.Workers.CheckNodeJS(s.NodeJS); err != nil {
			s.problems = append(s.problems, ops.Finding{Cause: causeNodeJS,
				Problem: "the cluster has a Worker on V8, and this server " + err.Error(),
				Advice:  "install Node.js, and repeat the command"})
		}
	}
	if given.AIKey == "" || s.namesFlag("ai-server") || s.namesFlag("ai-key-file") {
		return nil
	}
	s.Flags["ai-key-file"] = s.aiKeyFile()
	return writeSecret(s.aiKeyFile(), given.AIKey+"\n")
}

// loadKey returns the node's key, and stores a new one first. A token binds to the first key that
// uses it, so a repetition must have the same.
func (s *setup) loadKey() (*ecdsa.PrivateKey, error) {
	path := filepath.Join(s.tlsDir(), "tls.key")
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) { // a new key would replace the file
		return nil, err
	}
	if b, _ := pem.Decode(text); b != nil {
		parsed, _ := x509.ParsePKCS8PrivateKey(b.Bytes)
		if key, ok := parsed.(*ecdsa.PrivateKey); ok {
			return key, nil
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err = errors.Join(err, os.MkdirAll(s.tlsDir(), 0o700)); err != nil {
		return nil, err
	}
	text = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	return key, writeFile(path, text, 0o600)
}
