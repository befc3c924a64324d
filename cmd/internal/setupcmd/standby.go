package setupcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

// A standby has all files of a first server, but its unit runs restore --follow. Taking over
// finishes the directory, and changes the unit.

// standbyOptions are the flags for that.
type standbyOptions struct {
	standby, takesOver bool
	cluster            string
	yes, offline, hold bool
}

func (o *options) checkStandby() error {
	switch {
	case (o.standby || o.takesOver) && o.token != nil:
		return errors.New("--join excludes --standby and --take-over: a site has one standby, and " +
			"the other servers join after the takeover")
	case o.standby && o.takesOver:
		return errors.New("want --standby to prepare, or --take-over on the day")
	case !o.takesOver && (o.yes || o.offline || o.hold):
		return errors.New("--yes, --offline and --hold need --take-over")
	case o.cluster != "" && !o.standby && !o.takesOver:
		return errors.New("--cluster needs --standby or --take-over")
	}
	return nil
}

// decideRole decides whether the server is a standby after this run. It comes before all that asks
// whether the run founds a cluster.
func (s *setup) decideRole() error {
	wasStandby := s.Standby
	switch {
	case s.standby && s.hasData:
		return fmt.Errorf("%s has a node's data, and a standby needs it empty; if that cluster has "+
			"been replaced, stop the service, and move the directory away", s.data)
	case s.takesOver && !wasStandby && !s.TookOver:
		return errors.New("this server is not a standby; prepare it with --standby, or run `restore " +
			"--replace` first")
	case wasStandby && s.token != nil:
		return errors.New("this server is a standby; to make it a member, first run `setup --remove " +
			"--delete-data`")
	case !s.standby && !wasStandby:
		return nil
	case s.hasData || s.takesOver: // the former if a takeover was interrupted
		s.Standby, s.TookOver, s.restored = false, true, true
		return nil
	}

	if !s.isFollowing {
		s.Shards, s.Timing, s.Follows = 0, s.timing, ""
		if s.shardsSet {
			s.Shards = s.shards
		}
	}
	s.Standby, s.TookOver = true, false
	s.Join, s.JoinedWith, s.Cluster = nil, "", ""
	s.Follows = cmp.Or(s.cluster, s.Follows)
	return nil
}

// openBucket opens the backup as the service will.
func (s *setup) openBucket() (bucket.Bucket, error) {
	for name, value := range s.Env {
		if err := os.Setenv(name, value); err != nil {
			return nil, err
		}
	}
	b, err := bucket.Open(s.backup())
	if err != nil {
		return nil, err
	}

	paths := slices.DeleteFunc([]string{s.keyFrom, s.keyFile()},
		func(path string) bool { return path == backup.None || !exists(path) })
	if len(paths) == 0 {
		return b, nil
	}
	keys, err := backup.ReadKeys(paths...)
	return backup.WithKeys(b, keys), err
}

// checkSource reads the backup that a standby is to follow.
func (s *setup) checkSource(ctx context.Context) error {
	if s.backup() == "" {
		return errors.New("a standby needs --backup, with the URL that the first site has")
	} else if s.isFollowing && s.cluster == "" && s.givenKeys == "" {
		return nil // an upgrade must not wait for the bucket
	}

	ctx, cancel := context.WithTimeout(ctx, bucketTime)
	defer cancel()
	b, err := s.openBucket()
	if err != nil {
		return err
	}
	source, err := backup.Choose(ctx, b, s.Follows)
	if err != nil {
		return err
	}

	// With a key that the first site lacks, that could not read that it is replaced.
	s.PlainBackup = !source.Activity().Sealed && (s.keyFrom == "" || s.AskedPlain)
	s.Follows = source.Cluster().String()
	if s.isFollowing {
		return nil
	}
	return s.checkPlain(s.backup()) // a takeover writes there
}

// formatRestore returns the command that follows the backup, or finishes the directory.
func (s *settings) formatRestore(l layout, more ...string) []string {
	args := []string{s.Program, "restore", "--data", l.data, "--from", s.backup()}
	if !s.PlainBackup {
		args = append(args, "--backup-key-file", l.keyFile())
	}
	if s.Timing != "" {
		args = append(args, "--timing", s.Timing)
	}
	return append(args, more...)
}

// formatService returns the command of the unit.
func (s *settings) formatService(l layout) []string {
	if !s.Standby {
		return s.formatCommand(l)
	}

	args := s.formatRestore(l, "--follow", "--http", s.formatHTTP(), "--cluster", s.Follows)
	if s.Shards != 0 {
		args = append(args, "--shards", strconv.Itoa(s.Shards))
	}
	return args
}

// takeOver finishes the standby's directory. If that fails, the standby follows on.
func (s *setup) takeOver(ctx context.Context) error {
	if err := s.writeSecrets("", s.givenKeys); err != nil {
		return err
	}
	if _, err := s.openBucket(); err != nil { // this passes the credentials on
		return err
	}
	if err := s.machine.stop(ctx); err != nil {
		return err
	}

	args := s.formatRestore(s.layout, "--replace", "--json")
	for flag, given := range map[string]bool{"--yes": s.yes, "--offline": s.offline, "--hold": s.hold,
		"--cluster=" + s.cluster: s.cluster != ""} {
		if given {
			args = append(args, flag)
		}
	}
	var out bytes.Buffer
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Stdin, c.Stdout, c.Stderr = os.Stdin, &out, os.Stderr
	if err := c.Run(); err != nil {
		_, failed := s.machine.start(context.WithoutCancel(ctx), s.listOwn(), false)
		return errors.Join(errors.New("the takeover has not happened, for the reason above; the "+
			"server stays a standby"), failed)
	}

	s.hasData = true
	var r restore.Report
	if err := json.Unmarshal(out.Bytes(), &r); err != nil || r.Moment == nil {
		return fmt.Errorf("cannot read the report of the restore: %.200q; repeat the command", &out)
	}
	for _, note := range r.Notes {
		s.say("note: %s", cli.OnLine(note))
	}
	s.say("This server continues cluster %s from %s, %v ago.\nLater writes are lost.\n", r.Cluster,
		r.Moment.Time.Format(time.RFC3339), max(time.Since(r.Moment.Time), 0).Round(time.Second))
	return nil
}

// awaitStandby waits until the standby has caught up.
func (s *setup) awaitStandby(ctx context.Context) error {
	for p := s.app.NewProgress(); ; {
		why := s.askReady(ctx)
		if why == nil {
			p.Clear()
			s.say("\nThe standby follows cluster %s.", s.Follows)
			return nil
		}

		p.Show("waiting: %s", cli.OnLine(shell.OneLine(why.Error())))
		if sleep.For(ctx, 200*time.Millisecond) != nil {
			return fmt.Errorf("the standby is not ready yet: %w; it continues, so see `journalctl -u "+
				"ringfence`, and repeat the command", why)
		}
	}
}

// claimTime is how long a takeover waits for the first file of the new cluster.
const claimTime = 15 * time.Second

// awaitClaim checks what makes the first site stand down. Credentials that can only read are enough
// for a standby, and would leave both sites running.
func (s *setup) awaitClaim(ctx context.Context, cluster string) {
	ctx, cancel := context.WithTimeout(backup.WithoutRetries(ctx), claimTime)
	defer cancel()
	id, _ := ring.ParseClusterID(cluster) // a node has reported it
	b, err := s.openBucket()
	for b != nil && ctx.Err() == nil {
		var newest backup.Activity
		if newest, err = backup.FindActivity(ctx, b, id); err == nil && !newest.Replaces {
			s.warn("the first site does not stand down, so stop it yourself: this directory was " +
				"restored as a copy, or too long ago")
			return
		} else if err == nil {
			s.say("The backup names this cluster as the successor, so the first site stands down " +
				"when it can read that.")
			return
		}
		sleep.For(ctx, 200*time.Millisecond)
	}
	s.warn("the first site does not stand down until this cluster writes to %s: %v; see `%s doctor`",
		s.backup(), err, s.app.Name)
}

func (s *setup) printStandbyAdvice() {
	program := "sudo " + s.app.Name + " setup " + s.name()
	if s.dir != "" {
		program = s.app.Name + " setup " + s.name() + " --dir " + system.QuoteWord(s.dir)
		s.printStart("the standby")
	}
	s.say("\nMonitor http://%s/readyz. To take over, point DNS here, and run:\n  %s --take-over",
		s.formatHTTP(), program)
}
