package nodecmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/transport/saved"
)

// JoinSettings are what a node tells `setup --join`. Other versions read them, so the tags never
// change.
type JoinSettings struct {
	Cluster    string            `json:"cluster"` // its ID
	Gossip     []string          `json:"gossip"`  // of the members
	Flags      map[string]string `json:"flags"`   // those of sharedFlags that are set
	Env        map[string]string `json:"env"`     // see ReadBucketEnv
	AdminToken string            `json:"admin_token"`
	BackupKeys string            `json:"backup_keys"`
	AIKey      string            `json:"ai_key,omitempty"`
	UsesV8     bool              `json:"uses_v8,omitempty"` // a Worker does

	EmailPassword string `json:"email_password,omitempty"`
}

// BackupKeyFile is the name that setup gives the backup's key, beside the operators' token.
const BackupKeyFile = "backup.key"

// sharedFlags should be the same on all nodes, and name no file of one machine.
var sharedFlags = []string{"console-host", "acme", "acme-host", "acme-email", "workers",
	"workers-memory", "fetch-allow", "trusted-proxies", "web-origin", "backup", "backup-every",
	"backup-keep", "ignore-successor", "replace-after", "ai-server", "ai-model", "cluster-name",
	"proxy-headers", "email-domains", "email-relay", "email-tls", "email-bounces", "lmtp",
	"lmtp-allow"}

// ReadBucketEnv returns the variables of this process that a backup in S3 depends on.
func ReadBucketEnv() map[string]string {
	env := map[string]string{}
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN",
		"AWS_REGION", "AWS_DEFAULT_REGION", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"} {
		if value := shell.Setting(name); value != "" {
			env[name] = value
		}
	}
	return env
}

// encodeJoinSettings reads the files anew, because their secrets may have been rotated.
func encodeJoinSettings(a *shell.App, c *cobra.Command, flags *nodeFlags,
	n *node.Node) (_ []byte, err error) {
	r, cfg := wiring.Of(n).Ring(), &flags.cfg
	if r == nil {
		return nil, errors.New("the node has no cluster yet; try again")
	}
	s := JoinSettings{Cluster: r.Cluster().String(), Flags: map[string]string{},
		AdminToken: cfg.AdminToken, Gossip: []string{n.GossipAddr()}}
	for _, m := range r.Members() {
		if m.ID != n.ID() { // just after a start, the ring may have this node's old address
			s.Gossip = append(s.Gossip, m.GossipAddr)
		}
	}
	for _, name := range sharedFlags {
		if f := c.Flag(name); f != nil && f.Changed {
			s.Flags[name] = f.Value.String()
			if list, ok := cli.UnwrapValue(f).(pflag.SliceValue); ok {
				text := strings.TrimSpace(strings.Join(list.GetSlice(), ","))
				s.Flags[name] = entrySeparator.ReplaceAllString(text, ",")
			}
		}
	}
	if ai := flags.workers.ai.Server; ai != nil {
		s.AIKey = ai.Key
	}
	flags.workers.email.share(&s)
	s.UsesV8 = a.Workers != nil && a.Workers.Follower().UsesV8()
	switch b, err := bucket.Open(cfg.Backup); {
	case err != nil || cfg.Backup == backup.None:
	case bucket.IsDirectory(b):
		s.Flags["backup"] = b.String()
	default:
		s.Env = ReadBucketEnv()
	}
	if cfg.AdminTokenFile != "" {
		if s.AdminToken, err = readToken(cfg.AdminTokenFile); err != nil {
			return nil, err
		}
	}
	if s.BackupKeys, err = readBackupKeys(cfg); err != nil {
		return nil, err
	}
	return json.Marshal(s)
}

// readBackupKeys also finds the key that setup has made for a later backup. Servers that join
// before then must get the same one.
func readBackupKeys(cfg *node.Config) (keys string, _ error) {
	paths := cfg.BackupKeyFiles
	optional := false
	if slices.Contains(paths, backup.None) {
		return "", nil
	}
	hasBackup := cfg.Backup != "" && cfg.Backup != backup.None
	if len(paths) == 0 && !hasBackup && cfg.AdminTokenFile != "" {
		optional = true
		paths = []string{filepath.Join(filepath.Dir(cfg.AdminTokenFile), BackupKeyFile)}
	}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if optional && errors.Is(err, fs.ErrNotExist) {
			break
		} else if err != nil {
			return "", err
		}
		if b, err = saved.ToUTF8(b); err != nil {
			return "", fmt.Errorf("cannot read %s: %w", path, err)
		}
		keys += strings.TrimSpace(string(b)) + "\n"
	}
	return keys, nil
}

// checkBootstrap holds --no-bootstrap. A server that has lost its disk would otherwise found a
// second cluster under the same name, and both would accept writes.
func (f *nodeFlags) checkBootstrap(a *shell.App, c *cobra.Command) error {
	switch {
	case f.noBootstrap && f.cfg.BootstrapExpect > 0:
		return shell.Usagef(c, "--no-bootstrap excludes --bootstrap-expect")
	case !f.noBootstrap || len(f.cfg.Join) > 0:
		return nil
	}
	state, err := store.InspectTarget(f.cfg.Data, store.Options{})
	if err != nil || state != store.TargetEmpty {
		return nil // node.New reports what else is wrong
	}
	return fmt.Errorf("cannot start: %s is empty, and this node must not found a second cluster; "+
		"mount its disk, or run `%[2]s setup --join TOKEN` with a token from `token create "+
		"--role node`; if all servers are lost, run `%[2]s restore` and `%[2]s setup`",
		f.cfg.Data, a.Name)
}
