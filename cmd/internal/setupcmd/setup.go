package setupcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd/address"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
)

// setup is one run of the command.
type setup struct {
	options
	shardsSet bool
	inherited *pflag.FlagSet // of all commands
	app       *shell.App
	log       *slog.Logger
	machine   machine
	layout

	old         *settings // nil the first time
	settings              // as they will be
	hasData     bool
	isFollowing bool          // the data directory is that of a standby
	restored    bool          // the data is from a restore, and setup has not run here before
	givenKeys   string        // of --backup-key-file, if the server lacks them
	members     int           // of the cluster, with this server; 0 if unknown
	problems    []ops.Finding // of this server

	emailPassword string // of the relay; setup.json never has it
}

func (s *setup) run(ctx context.Context) (err error) {
	if err := s.inspect(); err != nil {
		return err
	}
	if err := s.decide(ctx); err != nil {
		return err
	}
	if err := s.checkPorts(); err != nil {
		return err
	}
	files, err := s.check()
	if err != nil {
		return err
	}
	if s.takesOver && !s.hasData {
		if err := s.takeOver(ctx); err != nil {
			return err
		}
	} else if s.takesOver {
		s.say("note: the directory was finished before. The first site stands down only if that " +
			"was done by --take-over or with --replace.")
	}

	switch {
	case s.Unfinished || s.needsEnrolment() || s.givenKeys != "" || !exists(s.serverFile()) ||
		!exists(s.addressFile()) || !reflect.DeepEqual(s.old, &s.settings) ||
		slices.ContainsFunc(files, editable.isOutdated):
		err = s.write(ctx)
	case s.machine.runsOther(ctx, s.Program):
		s.say("The service still runs the program that was installed before, so it restarts.")
		s.Unfinished = true
	default:
		s.say("This server is already set up, so nothing changes.")
	}
	s.warnOfLeftovers(files)
	if err == nil {
		err = s.start(ctx)
	}
	if err != nil {
		return err
	}
	if s.Standby {
		s.printStandbyAdvice()
	} else {
		s.printAdvice()
	}
	s.Unfinished, s.Login = false, ""
	return s.save()
}

// check refuses settings with which the node would not start, before the running one is stopped. It
// returns the files that users edit.
func (s *setup) check() ([]editable, error) {
	if !s.needsEnrolment() || s.members > 0 { // a join learns its flags later
		if err := nodecmd.CheckFlags(s.inherited, s.formatCommand(s.layout)[2:]); err != nil {
			return nil, fmt.Errorf("the node would not start: %v", err)
		}
	}
	if dir := s.findFlag("data"); dir != "" && !exists(dir) {
		return nil, fmt.Errorf("the node would not start: --data %s does not exist; leave that out, "+
			"and mount a disk at %s", dir, filepath.Dir(s.data))
	}
	return s.listEditable()
}

func (s *setup) save() error { return writeJSON(s.settingsFile(), &s.settings) }

// inspect reads what is there, and refuses what others have made.
func (s *setup) inspect() (err error) {
	if s.old, err = readSettings(s.settingsFile()); err != nil {
		return err
	}
	if s.old != nil && s.old.Self {
		return fmt.Errorf("%s is from `node --setup`; give your flags to that command", s.config)
	}
	state, err := store.InspectTarget(s.data, store.Options{})
	if err != nil {
		return err
	}
	s.isFollowing = s.old != nil && state == store.TargetStandby
	isRestoring := state == store.TargetUnfinished || state == store.TargetStandby
	if isRestoring && !s.isFollowing && !s.standby && (s.old == nil || !s.old.Standby) {
		return fmt.Errorf("the restore into %s was interrupted; repeat it first", s.data)
	}
	s.hasData = state == store.TargetUsed
	claimed := s.old != nil
	if claimed && s.old.Program != "" {
		if twice := s.old.migrate(s.layout); len(twice) > 0 && s.nodeArgs == nil {
			s.warn("the node keeps %s beside your flags, as it did so far; to take that back, "+
				"give your flags after -- again", strings.Join(twice, " "))
		}
		return nil
	}
	s.old = nil // if there is one, its run failed before it had settings to keep
	for _, path := range append(s.machine.listUnits(), s.unit, s.tlsDir(), s.tokenFile(),
		s.envFile(), s.serverFile()) {
		if !claimed && exists(path) {
			return fmt.Errorf("%s exists, and is not from setup; move it away, or keep running "+
				"this server by hand", path)
		}
	}
	if s.restored = s.hasData && s.token == nil && s.isRestored(); s.hasData && !s.restored {
		return fmt.Errorf("%s is not empty, and is not from setup; move it away, or keep running "+
			"this server by hand", s.data)
	}
	return nil
}

func (s *setup) isRestored() bool {
	e, err := store.OpenReadOnly(s.data, store.Options{Logger: s.log})
	if err != nil {
		return false
	}
	defer e.Close()
	return e.Restored()
}

// founds reports whether this run founds a cluster.
func (s *setup) founds() bool {
	return s.token == nil && !s.hasData && s.JoinedWith == "" && !s.Standby && !s.takesOver
}

// decide computes the settings, as far as they do not come from a cluster. It changes nothing.
func (s *setup) decide(ctx context.Context) (err error) {
	if s.old != nil {
		s.settings = *s.old
		s.Flags = maps.Clone(s.Flags)
	} else {
		s.Format, s.Flags = settingsFormat, map[string]string{"acme": ""}
		if hook.Workers != nil {
			s.Flags["workers"] = ""
		}
	}
	if err := s.decideRole(); err != nil {
		return err
	}
	s.Listen, s.Redirect = cmp.Or(s.listen, s.Listen, defaultListen), cmp.Or(s.redirect, s.Redirect)
	s.Web = cmp.Or(s.web, s.Web, defaultWeb)
	s.decideAddress(ctx)
	if s.nodeArgs != nil && s.token != nil { // a join takes the other flags from the cluster
		s.NodeArgs = append([]string(nil), s.nodeArgs...)
	} else if s.nodeArgs != nil {
		s.replaceArgs(s.nodeArgs)
	}
	if err := s.decideEmailPassword(); err != nil {
		return err
	}
	if !s.needsEnrolment() { // a join learns its flags later
		s.warnOfDropped()
	}
	if !s.founds() &&
		(s.shardsSet && s.shards != s.Shards || s.timing != "" && s.timing != s.Timing) {
		s.warn("--shards and --timing count only when a cluster is founded")
	}
	if path := s.nodeJS.Path; path != "" && !s.machine.canRun(path) {
		return fmt.Errorf("the service cannot run %s, because it sees no home or temporary "+
			"directory, and only public files; install Node.js under /usr or /opt", path)
	}
	s.NodeJS = cmp.Or(s.nodeJS.Path, s.NodeJS)
	if s.Program, err = s.machine.chooseProgram(s.Program); err != nil {
		return err
	} else if s.token != nil {
		return s.checkCluster()
	}
	switch {
	case s.founds() && s.Founded:
		return fmt.Errorf("%s is empty, but this server had a cluster; mount its disk, or use "+
			"`setup --join TOKEN` if other servers are left, or else `restore` into it; to found "+
			"another cluster, move %s and %s away", s.data, s.config, s.unit)
	case s.founds():
		s.Shards, s.Timing = s.shards, s.timing
	}
	if was := s.name(); was != "" && was != s.host && !s.founds() {
		if !s.renames {
			return fmt.Errorf("this server is set up as %s; give that name, or add --rename", was)
		}
		s.warn("tokens for %s work only while that name leads to a server", was)
	}
	s.Flags["console-host"] = s.host
	if s.acme == "off" {
		delete(s.Flags, "acme")
	} else if s.acme != "" {
		s.Flags["acme"] = s.acme
	}
	if s.old == nil && !s.Standby || s.renames || s.takesOver {
		s.checkDNS(address.Resolve(ctx, s.host))
	}
	if err := s.decideBackup(ctx); err != nil || !s.Standby {
		return err
	}
	return s.checkSource(ctx)
}

// write writes all files. setup.json comes first, so that a repetition knows the others as its own.
func (s *setup) write(ctx context.Context) error {
	s.printPlan()
	s.Unfinished = true
	if err := s.machine.makeDirs(s.layout); err != nil {
		return err
	}
	// New settings may still be refused, and must not outlast that.
	claim := *cmp.Or(s.old, &settings{Flags: map[string]string{}})
	claim.Unfinished = true
	if err := writeJSON(s.settingsFile(), claim); err != nil {
		return err
	}
	if err := s.machine.prepare(ctx, s.Program); err != nil {
		return err
	}
	obtain := s.createKeys
	if s.token != nil {
		obtain = s.enrol
	}
	if err := obtain(ctx); err != nil {
		return err
	}
	files, err := s.check()
	if err != nil {
		return err
	}
	if err := s.checkBackupDirectory(ctx); err != nil {
		return err
	}
	if err := s.writeEmailPassword(); err != nil {
		return err
	}
	if s.founds() {
		if err := s.found(ctx); err != nil {
			return err
		}
	}
	s.Founded = true
	if s.token != nil {
		s.JoinedWith = s.token.ID()
	}

	// node.env comes before setup.json, or after an interruption it would look edited.
	if err := files[0].write(); err != nil {
		return err
	}
	return errors.Join(s.save(), s.writeAddress(), files[1].write(),
		writeJSON(s.serverFile(), map[string]string{"server": s.formatServer(), "tls": s.tlsDir()}))
}

func (s *setup) writeAddress() error {
	if !s.AdvertiseChosen {
		return writeSecret(s.addressFile(), "given\n")
	}
	return writeSecret(s.addressFile(), s.Advertise+"\n")
}

// writeSecrets writes the operators' token and the backup's keys. Where one is not given and has no
// file, it is generated.
func (s *setup) writeSecrets(token, keys string) (err error) {
	if token != "" || !exists(s.tokenFile()) {
		if err := writeSecret(s.tokenFile(), cmp.Or(token, rand.Text())+"\n"); err != nil {
			return err
		}
	}
	old, err := os.ReadFile(s.keyFile())
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	} else if len(old) == 0 && keys == "" {
		if keys, err = backup.GenerateKey(); err != nil {
			return err
		}
	}
	// No key is ever dropped, since some backup may need it. The first one encrypts.
	if keys = strings.TrimSpace(keys); strings.HasPrefix(string(old), keys) {
		return nil
	}
	return writeSecret(s.keyFile(), keys+"\n"+string(old))
}

func (s *setup) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	if started, err := s.machine.start(ctx, s.listOwn(), s.Unfinished); err != nil || !started {
		return err
	}
	if s.Standby {
		return s.awaitStandby(ctx)
	}
	return s.awaitNode(ctx)
}

// listOwn returns the paths that belong to the service's user.
func (s *setup) listOwn() []string {
	own := []string{filepath.Dir(s.data), s.tlsDir(), s.tokenFile(), s.keyFile()}
	for _, path := range []string{s.addressFile(), s.aiKeyFile(), s.emailPasswordFile()} {
		if exists(path) {
			own = append(own, path)
		}
	}
	return own
}
