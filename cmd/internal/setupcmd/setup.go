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
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/hook"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
)

// setup is one run of the command.
type setup struct {
	options
	shardsSet bool
	app       *shell.App
	log       *slog.Logger
	machine   machine
	layout

	old       *settings // nil the first time
	settings            // as they will be
	hasData   bool
	restored  bool   // the data is from a restore, and setup has not run here before
	givenKeys string // of --backup-key-file, if the server lacks them
	members   int    // of the cluster, with this server; 0 if unknown
}

func (s *setup) run(ctx context.Context) (err error) {
	if s.machine, s.layout, err = openMachine(s.dir); err != nil {
		return err
	}
	if err := s.inspect(); err != nil {
		return err
	}
	if err := s.decide(ctx); err != nil {
		return err
	}
	if err := s.checkPorts(); err != nil {
		return err
	}
	if s.Unfinished || s.needsEnrolment() || s.givenKeys != "" || !exists(s.unit) ||
		!reflect.DeepEqual(s.old, &s.settings) {
		err = s.write(ctx)
	} else {
		s.say("This server is already set up, so nothing changes.")
	}
	if err == nil {
		err = s.start(ctx)
	}
	if err != nil {
		return err
	}
	s.printAdvice()
	s.Unfinished, s.Login = false, ""
	return s.save()
}

func (s *setup) save() error { return writeJSON(s.settingsFile(), &s.settings) }

// inspect reads what is there, and refuses what others have made.
func (s *setup) inspect() (err error) {
	if s.old, err = readSettings(s.settingsFile()); err != nil {
		return err
	}
	state, err := store.InspectTarget(s.data, store.Options{})
	if err != nil {
		return err
	} else if state == store.TargetUnfinished {
		return fmt.Errorf("the restore into %s was interrupted; repeat it first", s.data)
	}
	s.hasData = state == store.TargetUsed
	claimed := s.old != nil
	if claimed && s.old.Program != "" {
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
func (s *setup) founds() bool { return s.token == nil && !s.hasData && s.JoinedWith == "" }

// decide computes the settings, as far as they do not come from a cluster. It changes nothing.
func (s *setup) decide(ctx context.Context) (err error) {
	if s.old != nil {
		s.settings = *s.old
		s.Flags = maps.Clone(s.Flags)
	} else {
		s.Flags = map[string]string{"acme": ""}
		if hook.Workers != nil {
			s.Flags["workers"], s.Flags["fetch-allow"] = "", "public"
		}
	}
	s.Listen, s.Redirect = cmp.Or(s.listen, s.Listen, defaultListen), cmp.Or(s.redirect, s.Redirect)
	s.Web, s.Advertise = cmp.Or(s.web, s.Web, defaultWeb), cmp.Or(s.advertise, s.Advertise)
	if host, _ := splitAddr(s.listen); s.advertise == "" && !isWildcard(host) {
		s.Advertise = host
	}
	if s.nodeArgs != nil {
		s.NodeArgs = append([]string(nil), s.nodeArgs...)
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
	if s.old == nil || s.renames {
		found := resolve(ctx, s.host)
		s.checkDNS(found)
		if s.Advertise == "" {
			s.Advertise = chooseAddress(found)
		}
	}
	return s.decideBackup(ctx)
}

// write writes all files. setup.json comes first, so that a repetition knows the others as its own.
func (s *setup) write(ctx context.Context) error {
	if _, err := formatUnit(&s.settings, s.layout); err != nil {
		return err
	}
	if b, err := os.ReadFile(s.unit); err == nil && !isUnedited(string(b)) {
		return fmt.Errorf("%s has been edited; move it away, and give your flags after --, or use "+
			"`systemctl edit`", s.unit)
	}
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
	if err := s.checkBackupDirectory(ctx); err != nil {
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
	unit, err := formatUnit(&s.settings, s.layout)
	if err != nil {
		return err
	}
	return errors.Join(s.save(), writeSecret(s.envFile(), formatEnv(s.Env)),
		writeJSON(s.serverFile(), map[string]string{"server": s.formatServer(), "tls": s.tlsDir()}),
		writeFile(s.unit, []byte(unit), 0o644))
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
	if err != nil && exists(s.keyFile()) {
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
	own := []string{filepath.Dir(s.data), s.tlsDir(), s.tokenFile(), s.keyFile()}
	if started, err := s.machine.start(ctx, own, s.Unfinished); err != nil || !started {
		return err
	}
	return s.awaitNode(ctx)
}
