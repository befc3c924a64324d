package backupcmd

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

const keyFlag = "backup-key-file"

// keyFiles is the value of --backup-key-file.
type keyFiles struct {
	paths []string
	keys  *backup.Keys // nil until they are read; a pipe can be read only once
}

func (k *keyFiles) Set(path string) error {
	k.paths = append(k.paths, path)
	return nil
}

func (k *keyFiles) String() string { return strings.Join(k.paths, ",") }

func (*keyFiles) Type() string { return "stringArray" }

// addKeyFlag adds --backup-key-file to a command. openBucket attaches its keys.
func addKeyFlag(c *cobra.Command) *keyFiles {
	k := new(keyFiles)
	c.Flags().Var(k, keyFlag,
		"`file` containing the backup's keys, from backup keygen; may be repeated, and the first "+
			"key encrypts")
	return k
}

// listKeyFiles returns the values of a command's --backup-key-file.
func listKeyFiles(c *cobra.Command) []string {
	return cli.UnwrapValue(c.Flag(keyFlag)).(*keyFiles).paths
}

// readKeyFlag returns the keys that a command was given.
func readKeyFlag(c *cobra.Command) (backup.Keys, error) {
	if !c.Flags().Changed(keyFlag) {
		return backup.Keys{}, nil
	}
	k := cli.UnwrapValue(c.Flag(keyFlag)).(*keyFiles)
	if k.keys == nil {
		keys, err := backup.ReadKeys(k.paths...)
		if err != nil {
			return keys, shell.Usagef(c, "--%s: %v", keyFlag, err)
		}
		k.keys = &keys
	}
	return *k.keys, nil
}

// reread gives a bucket the keys that the files have gained, so that a rotation needs no restart.
// It skips pipes, and files that are being written: a round reports the key that it lacks.
func (k *keyFiles) reread(b bucket.Bucket) (hasMore bool) {
	known := len(backup.KeysOf(b).IDs())
	for _, path := range k.paths {
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		if keys, err := backup.ReadKeys(path); err == nil {
			backup.AddKeys(b, keys)
		}
	}
	return len(backup.KeysOf(b).IDs()) > known
}

func backupKeygenCommand(a *shell.App) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "keygen",
		Short: "Generate an encryption key for --backup-key-file",
		Long: `Generate an encryption key for --backup-key-file.

Give all nodes the same file, and keep a copy outside the cluster and the
bucket: nothing can be restored without it. To rotate keys, add the new key
above the old one.`,
		Example:           fmt.Sprintf("  %s backup keygen > backup.key", a.Name),
		Args:              shell.Exactly(0),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(*cobra.Command, []string) error {
			key, err := backup.GenerateKey()
			if err != nil {
				return err
			} else if asJSON {
				return shell.WriteJSON(a.Out, map[string]string{"key": key})
			}
			_, err = fmt.Fprintln(a.Out, key)
			return err
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

// listedKeys is what `backup list` says about encryption.
type listedKeys struct {
	Key         string      `json:"key,omitempty"`  // ID of the newest file's key
	Keys        []listedKey `json:"keys,omitempty"` // all that were given
	Unencrypted int         `json:"unencrypted_files,omitempty"`
	archive     bool        // no node writes there, and no file ever changes its key
}

type listedKey struct {
	ID    string `json:"id"`
	Files int    `json:"files"`
}

func listKeys(given backup.Keys, uses []backup.KeyUse, archive bool) listedKeys {
	files := map[string]int{}
	for _, u := range uses {
		files[u.ID] = u.Files
	}
	l := listedKeys{Key: uses[0].ID, Unencrypted: files[""], archive: archive}
	for _, id := range given.IDs() {
		l.Keys = append(l.Keys, listedKey{id, files[id]})
	}
	return l
}

func (l listedKeys) writeKeys(b *strings.Builder) {
	for _, k := range l.Keys {
		files := shell.Plural(k.Files, "file")
		switch {
		case k.ID == l.Key && !l.archive:
			fmt.Fprintf(b, "key %s: %s; new files are encrypted with it\n", k.ID, files)
		case k.Files > 0:
			fmt.Fprintf(b, "key %s: %s; keep it until they are pruned\n", k.ID, files)
		default:
			fmt.Fprintf(b, "key %s: no file of this cluster needs it\n", k.ID)
		}
	}
	if l.archive && l.Unencrypted > 0 && len(l.Keys) > 0 {
		fmt.Fprintf(b, "not encrypted: %s; to encrypt a copy, run backup copy with the key from "+
			"here to a new place\n", shell.Plural(l.Unencrypted, "file"))
	} else if l.Key != "" && l.Unencrypted > 0 {
		fmt.Fprintf(b, "not encrypted: %s; earlier files stay unencrypted until they are pruned\n",
			shell.Plural(l.Unencrypted, "file"))
	} else if l.Key == "" && len(l.Keys) > 0 {
		b.WriteString("not encrypted: all files; encryption begins when all members have the key\n")
	}
}
