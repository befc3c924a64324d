package setupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd/address"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
)

const (
	selfWeb  = ":7423" // the image's user may not bind 443 under every engine
	selfTime = 5 * time.Minute
)

// NewNode returns the command node with the flag --setup, which the image uses.
func NewNode(a *shell.App) *cobra.Command {
	c := nodecmd.NewNode(a)
	dir := c.Flags().String("setup", "", "for containers: create a cluster with TLS and tokens in "+
		"this `directory` at the first start, and run it; changes the defaults of other flags; "+
		shell.NameEnv+" is its DNS name")

	runNode := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if !c.Flags().Changed("setup") {
			return runNode(c, args)
		} else if *dir == "" {
			return shell.Usagef(c, "--setup is empty: want a directory")
		}

		log, err := a.Logger(c)
		if err != nil {
			return err
		}
		s := selfSetup{&setup{app: a, log: log}, c.Flags()}
		if err := s.prepare(c.Context(), *dir); errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("cannot set the node up: %w; it runs as user %d, so run `chown -R "+
				"%[2]d` on the directory that is mounted there", err, os.Getuid())
		} else if err != nil {
			return fmt.Errorf("cannot set the node up: %w", err)
		}
		return runNode(c, args)
	}
	return c
}

// selfSetup is one start of a node with --setup. It stores no flags except the name: a container's
// definition is the one place for them, and a stored flag could not be taken back there.
type selfSetup struct {
	*setup
	node *pflag.FlagSet
}

func (s selfSetup) given(flag string) string { return s.node.Lookup(flag).Value.String() }

// hasTokenFile also counts a file that cannot be read, which is the node's to report.
func (s selfSetup) hasTokenFile() bool {
	_, err := os.Lstat(s.given("admin-token-file"))
	return !errors.Is(err, fs.ErrNotExist)
}

// mayOwnVolume reports whether --setup may have made the volume's files. An unusable setup.json is
// another program's, unless the CA's key may lie beside it. Without that exception, damage to the
// file would start a cluster without its TLS.
func (s selfSetup) mayOwnVolume() bool {
	old, err := readSettings(s.settingsFile())
	if err != nil {
		_, err := os.Lstat(filepath.Join(s.tlsDir(), "ca.key"))
		return !errors.Is(err, fs.ErrNotExist)
	}
	return old != nil && old.Self
}

// prepare makes what the directory lacks, and completes the node's flags.
func (s selfSetup) prepare(ctx context.Context, dir string) (err error) {
	if s.machine, s.layout, err = openMachine(dir); err != nil {
		return err
	}
	// A node that runs with its flags alone needs nothing of the volume but --data. So it must start
	// even if it cannot create, list or lock the directory.
	if s.hasTokenFile() && !s.mayOwnVolume() {
		return nil
	}

	if err := s.machine.makeDirs(s.layout); err != nil {
		return err
	}
	// A second container on the volume would replace the CA of a cluster that is being founded.
	unlock, err := lockDir(s.config)
	if err != nil {
		return err
	}
	defer unlock()

	if isOwn, err := s.inspectVolume(); err != nil || !isOwn {
		return err
	}
	if err := cmp.Or(s.readName(), s.readFlags()); err != nil {
		return err
	}
	if !s.Founded {
		if err := s.create(ctx); err != nil {
			return err
		}
	}
	if err := s.save(); err != nil {
		return err
	}

	s.app.Serving = s.printLogin
	return s.completeFlags()
}

// inspectVolume reports false for a node that runs with its flags alone.
// That needs --admin-token-file, or one that was asked to be safe would run open to everybody.
func (s selfSetup) inspectVolume() (isOwn bool, err error) {
	if s.old, err = readSettings(s.settingsFile()); err != nil {
		return false, err
	}
	isOwn = s.old != nil && s.old.Self

	state, err := store.InspectTarget(s.data, store.Options{})
	if err != nil {
		return false, err
	}
	s.hasData = state == store.TargetUsed
	hasKeys := s.old != nil || exists(s.tlsDir()) || exists(s.tokenFile())

	switch {
	case state == store.TargetUnfinished, state == store.TargetStandby:
		return false, fmt.Errorf("the restore into %s was interrupted; repeat it first", s.data)
	case isOwn && s.old.Founded && !s.hasData:
		return false, fmt.Errorf("%s is empty, but had a cluster; `restore` into it, or use a new "+
			"volume for a new cluster", s.data)
	case isOwn:
		s.settings = *s.old
		return true, nil
	case (s.hasData || s.hasOtherData()) && s.given("admin-token-file") != "":
		return false, nil
	case hasKeys || s.hasOtherData() || s.hasData && !s.isRestored():
		return false, fmt.Errorf("%s has data or keys that are not from --setup; start the node "+
			"with the flags that it had, or use a new volume", s.config)
	}

	s.restored = s.hasData
	s.settings = settings{Format: settingsFormat, Self: true, Flags: map[string]string{}}
	return true, nil
}

// hasOtherData reports whether a node has used the volume with another --data. An empty cluster
// beside that would look like the loss of all data.
func (s selfSetup) hasOtherData() bool {
	below, _ := fs.Glob(os.DirFS(s.config), "*/FORMAT") // the pattern is valid
	return !s.hasData && (len(below) > 0 || exists(filepath.Join(s.config, "FORMAT")))
}

// readName keeps the last name if none is given.
func (s selfSetup) readName() error {
	name := cmp.Or(s.given("console-host"), shell.Setting(shell.NameEnv), s.name(), "localhost")
	if s.host = cleanHost(name); !isDNSName(s.host) {
		return fmt.Errorf("%s is not a DNS name; set %s to one such as ops.example.com, without a "+
			"scheme or a port", cli.Shown(name), shell.NameEnv)
	}

	if s.Founded && s.name() != s.host {
		s.warn("the name changes from %s to %s; deploy the Workers again for their new addresses; "+
			"older tokens work while %[1]s leads here, or with `login --server`", s.name(), s.host)
	}
	s.Flags["console-host"] = s.host
	return nil
}

func (s selfSetup) readFlags() (err error) {
	for _, flag := range []string{"join", "bootstrap-expect", "replicas"} {
		if s.node.Changed(flag) {
			return fmt.Errorf("--setup founds a cluster by itself; leave --%s out", flag)
		}
	}
	for flag, own := range map[string]string{"data": s.data, "tls": s.tlsDir()} {
		if path, _ := filepath.Abs(s.given(flag)); s.given(flag) != "" && path != own {
			return fmt.Errorf("--setup has %s for --%s; do not set that to %s", own, flag, path)
		}
	}

	s.Listen = defaultListen
	if s.node.Changed("listen") {
		s.Listen = s.given("listen")
	}
	s.timeout = selfTime
	s.timing = s.given("timing")
	if url := s.given("backup"); url != backup.None {
		s.backupURL = url
	}
	s.shards, err = s.node.GetInt("shards")
	s.shards = cmp.Or(s.shards, ring.DefaultShards)
	return err
}

// inheritKeys gives a restored cluster the keys of its backup. With a new key, the copy that the
// operator has saved would not restore the next loss.
func (s selfSetup) inheritKeys() error {
	if !s.hasData || exists(s.keyFile()) {
		return nil
	}

	s.keyFrom = s.given("backup-key-file")
	if s.keyFrom == "" && s.backupURL != "" {
		return errors.New("the restored cluster lacks its backup's key; for this start, mount the " +
			"key and give --backup-key-file, as for `restore`; for a new key, start once without " +
			"--backup")
	}
	return s.readGivenKeys()
}

// create writes setup.json first, so that the start after a kill knows the other files as its own.
func (s selfSetup) create(ctx context.Context) error {
	if err := s.inheritKeys(); err != nil {
		return err
	}
	if s.backupURL != "" {
		if err := s.checkBucket(ctx); err != nil {
			return err
		}
	}
	if err := s.save(); err != nil {
		return err
	}
	if err := s.createKeys(ctx); err != nil {
		return err
	}
	if s.founds() {
		if err := s.found(ctx); err != nil {
			return err
		}
	}

	s.Founded = true
	return nil
}

// completeFlags gives setup's values to the flags that the command line lacks.
func (s selfSetup) completeFlags() error {
	flags := map[string]string{"data": s.data, "no-bootstrap": "true", "listen": s.Listen,
		"http": s.formatHTTP(), "web": selfWeb, "console-host": s.host, "tls": s.tlsDir()}
	if host, _ := splitAddr(s.Listen); isWildcard(host) {
		flags["advertise-listen"] = cmp.Or(address.Choose(nil), "127.0.0.1")
	}
	if s.backupURL != "" {
		flags["backup-key-file"] = s.keyFile()
	}

	if err := setDefaults(s.node, flags); err != nil || s.hasTokenFile() {
		return err
	} else if _, isSet := os.LookupEnv(shell.TokenEnv); isSet {
		return cli.UnwrapValue(s.node.Lookup("admin-token-file")).Set("") // users may not do that
	}
	return s.node.Set("admin-token-file", s.tokenFile())
}

// setDefaults sets the flags of a node that its command line lacks. It adds --workers, if the
// program can run them and the user has not turned them off.
func setDefaults(node *pflag.FlagSet, defaults map[string]string) (err error) {
	workers := node.Lookup("workers")
	if hook.Workers != nil && (!workers.Changed || workers.Value.String() == "true") {
		defaults["workers"] = "true"
	}

	for name, value := range defaults {
		if !node.Changed(name) {
			err = errors.Join(err, node.Set(name, value))
		}
	}
	return err
}

// printLogin runs once the node serves, so its command works at once. It prints no token, because
// logs are shipped and kept.
func (s selfSetup) printLogin() {
	if s.restored {
		s.say("\nThe cluster has a new CA, so everybody needs a new token from `token create`.")
	}
	if s.restored && s.givenKeys == "" {
		s.say("Future backups use the key %s: keep a copy of it.", s.keyFile())
	}

	_, port := splitAddr(s.Listen)
	s.say("\nRun this in your project to log in, with your own name and the container's:\n"+
		"  %s login $(docker exec ringfence /ringfence token create ann --role admin)\n"+
		"If you reach the node at another address than %s, add --server HOST:PORT.",
		s.app.Name, joinAddr(s.host, port))
}
