package setupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/transport/saved"
)

const bucketTime = 30 * time.Second

var clusterID = regexp.MustCompile(`^[0-9a-f]{32}$`)

// readGivenKeys takes --backup-key-file.
func (s *setup) readGivenKeys() error {
	switch s.keyFrom {
	case "":
		return nil
	case backup.None:
		s.PlainBackup, s.AskedPlain = true, true
		return nil
	}

	if _, err := backup.ReadKeys(s.keyFrom); err != nil {
		return fmt.Errorf("--backup-key-file: %w", err)
	}
	given, err := os.ReadFile(s.keyFrom)
	if err != nil {
		return err
	}
	if given, err = saved.ToUTF8(given); err != nil { // the copy is joined with other keys
		return fmt.Errorf("--backup-key-file: %w", err)
	}
	old, _ := os.ReadFile(s.keyFile())
	if keys := strings.TrimSpace(string(given)); !strings.HasPrefix(string(old), keys) {
		s.givenKeys = keys
	}
	s.PlainBackup, s.AskedPlain = false, false
	return nil
}

// decideBackup takes --backup and --backup-key-file, and tries them.
func (s *setup) decideBackup(ctx context.Context) error {
	if err := s.readGivenKeys(); err != nil {
		return err
	}
	switch s.backupURL {
	case "":
		return nil
	case backup.None:
		if s.namesFlag("backup") {
			return errors.New("--backup is among the flags after --; give those again without it")
		}
		s.Env = nil
		s.Flags["backup"] = backup.None
		delete(s.Flags, "backup-every")
		delete(s.Flags, "backup-keep")
		return nil
	}

	env := nodecmd.ReadBucketEnv()
	switch {
	case isDirectory(s.backupURL):
		s.Env = nil
		if s.dir == "" && isHidden(s.backupURL) {
			return fmt.Errorf("the service cannot see %s; keep the backup elsewhere, such as in "+
				"/mnt", s.backupURL)
		}
	case env["AWS_ACCESS_KEY_ID"] != "" || strings.Contains(s.backupURL, "credentials=role"):
		s.Env = env
		if len(env) == 0 {
			s.Env = nil // as setup.json has it
		}
	case s.backupURL == s.backup():
		return nil // a repetition keeps the credentials
	default:
		return errors.New("the service needs credentials for the backup; set " +
			"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and pass them on with `sudo -E`")
	}
	if s.backupURL != s.backup() {
		if err := s.checkPlain(s.backupURL); err != nil {
			return err
		}
	}
	s.Flags["backup"] = s.backupURL
	if s.offline {
		return nil
	}
	return s.checkBucket(ctx)
}

// checkPlain refuses to begin an unencrypted backup in a bucket, unless the user has asked.
func (s *setup) checkPlain(url string) error {
	b, err := bucket.Open(url)
	if err != nil || !s.PlainBackup || s.AskedPlain || s.namesFlag("backup-key-file") {
		return err
	}
	return backup.RequireKey(b, nil)
}

// checkBucket also keeps a new cluster from the backup of another one. That backup's owner
// wants its data, and would get an empty cluster under the old name.
func (s *setup) checkBucket(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, bucketTime)
	defer cancel()
	b, err := bucket.Open(s.backupURL)
	if err != nil {
		return err
	}
	entries, err := b.List(ctx, "")
	if err != nil {
		return fmt.Errorf("--backup: %w", err)
	}
	for _, e := range entries {
		if s.founds() && clusterID.MatchString(e.Name) {
			return fmt.Errorf("%s has the backup of cluster %s; to add a server to that, use "+
				"`setup --join`; to recover it, first run `restore --data %s`; for a new cluster, "+
				"give another --backup", b, e.Name, s.data)
		}
	}
	return nil
}

// checkBackupDirectory refuses a directory that the node cannot use. Any node may become the
// backup's writer. With a directory of its own, it would split the backup, and no part could be
// restored.
func (s *setup) checkBackupDirectory(ctx context.Context) error {
	dir := s.backup()
	lost := s.machine.findLostMount(dir)
	switch {
	case !isDirectory(dir):
		return nil
	case lost != "" && s.backupURL == "" && !s.needsEnrolment(): // an upgrade must not wait for it
		s.warn("%s is not mounted, so the backup pauses", lost)
		return nil
	case lost != "":
		return fmt.Errorf("%s is not mounted, so the backup would be on this server's own disk; "+
			"mount it, and repeat the command", lost)
	case s.token != nil:
		if !s.machine.canUse(ctx, filepath.Join(dir, s.Cluster)) {
			return fmt.Errorf("the cluster's backup is the directory %s, and this server's node "+
				"cannot read and write it; mount the same directory here, for the same user "+
				"ID, or move the backup to S3; if the cluster is new, let it write its first "+
				"backup; then repeat the command", dir)
		}
		return nil
	}
	if err := s.machine.makeOwnDir(dir); err != nil {
		return err
	} else if !s.machine.canUse(ctx, dir) {
		return fmt.Errorf("the node cannot write to %s; give it to the node's user with chown", dir)
	}
	return nil
}
