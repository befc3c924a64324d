package setupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/client"
)

const readTheLog = "see `journalctl -u ringfence`, check that the other servers reach this one " +
	"through its firewall, and repeat the command"

func (s *setup) say(format string, args ...any) { fmt.Fprintf(s.app.Out, format+"\n", args...) }

func (s *setup) warn(format string, args ...any) {
	fmt.Fprintf(s.app.Err, "warning: "+format+"\n", args...)
}

// printPlan comes before the first change. It has the ports, because a join waits for them.
func (s *setup) printPlan() {
	s.say("Setup writes:")
	if s.dir == "" {
		s.say("  the user ringfence, unless it exists")
	}
	if !exists(s.Program) {
		s.say("  %s: a copy of this program, which that user can run", s.Program)
	}
	s.say("  %s: the service", s.unit)
	s.say("  %s: settings, keys, the CA and this node's certificate", s.config)
	if !s.hasData {
		s.say("  %s: the data", s.data)
	}
	s.say("\nThe firewall must open these TCP ports:")
	for _, p := range s.listPorts() {
		_, number := splitAddr(p.addr)
		if p.users != "" {
			s.say("  %-5d %s", number, p.users)
		}
	}
	if s.founds() {
		s.say("\nThe cluster gets %s. That limits it to %d servers, and spreads the load evenly "+
			"over\nabout %d. Only a restore changes the number; choose another with --shards.",
			shell.Plural(s.shards, "shard"), s.shards, max(s.shards/4, 1))
	}
}

// awaitNode waits until the node serves, and names the members that do not.
func (s *setup) awaitNode(ctx context.Context) error {
	for s.askReady(ctx) != nil {
		if sleep.For(ctx, 200*time.Millisecond) != nil {
			return fmt.Errorf("the node does not serve yet (%w); %s", context.Cause(ctx),
				readTheLog)
		}
	}
	status, err := s.readStatus(ctx)
	if err != nil {
		return err
	}
	if s.token != nil && status.Cluster != s.Cluster { // a restore may keep the CA
		return s.refuseData()
	}
	s.members = len(status.Nodes)
	if err := s.examine(ctx, status); err != nil {
		return err
	}
	s.say("\nThe node serves at %s. The cluster has %s.", s.Advertise,
		shell.Plural(s.members, "server"))
	if s.takesOver {
		s.awaitClaim(ctx, status.Cluster)
	}
	for _, n := range status.Nodes {
		if n.State == "dead" {
			s.warn("the server at %s is dead; if it is gone for good, run `%s remove %s`", n.Addr,
				s.app.Name, n.ID)
		}
	}
	return nil
}

func (s *setup) dialNode(ctx context.Context) (*client.Client, error) {
	return shell.DialServers(ctx, []string{s.formatServer()},
		client.Options{TLS: s.tlsDir(), Logger: s.log})
}

func (s *setup) readStatus(ctx context.Context) (ops.Status, error) {
	cl, err := s.dialNode(ctx)
	if err != nil {
		return ops.Status{}, err
	}
	defer cl.Close()
	return shell.StatusFrom(ctx, cl, []string{s.formatServer()})
}

// warnOfLeftovers names what this run has not brought up to date.
func (s *setup) warnOfLeftovers(files []editable) {
	if unit := files[1]; unit.edited {
		s.warn("%s has been edited, so it is not brought up to date; %s; then add --force",
			unit.path, unit.remedy)
	}
	if self, err := os.Executable(); err == nil && s.dir == "" && !isSameProgram(self, s.Program) {
		s.warn("the service runs %s, which is another program than this one; to upgrade, run "+
			"`install %s %[1]s`, and repeat the command", s.Program, self)
	}
}

// askReady returns why the service is not ready, or nil.
func (s *setup) askReady(ctx context.Context) error {
	scheme := "http"
	if !s.Standby && s.findFlag("http") == "off" {
		_, err := s.readStatus(ctx)
		return err
	} else if !s.Standby && s.findFlag("http-tls") != "" {
		scheme = "https"
	}

	// Either probe will do. A server that replaces a dead one fails the plain one, and a server
	// whose peers are down fails the other. Neither must wait: awaitNode says what to do.
	probe := scheme + "://" + s.formatHTTP() + "/readyz"
	if askProbe(ctx, probe+"?serving") == nil {
		return nil
	}
	return askProbe(ctx, probe)
}

// askProbe returns why a probe fails, or nil.
func askProbe(ctx context.Context, probe string) error {
	q, err := http.NewRequestWithContext(ctx, "GET", probe, nil)
	if err != nil {
		return err
	}
	r, err := shell.AnyCertificate().Do(q)
	if err != nil {
		return err
	}
	defer r.Body.Close()

	if r.StatusCode == http.StatusOK {
		return nil
	}
	why, _ := io.ReadAll(io.LimitReader(r.Body, 1000)) // the status is enough
	return errors.New(strings.TrimSpace(string(why)))
}

// printStart says how to start the service of --dir.
func (s *setup) printStart(what string) {
	s.say("\nStart %s with:", what)
	if len(s.Env) > 0 {
		s.say("  set -a; . %s; set +a", system.QuoteWord(s.envFile()))
	}
	s.say("  %s", joinWords(s.formatService(s.layout), system.QuoteWord))
}

func (s *setup) printAdvice() {
	if s.members == 2 {
		s.warn("with two servers, the failure of either one stops both; add a third")
	}
	if s.members > 1 && s.token == nil && isDirectory(s.backupURL) { // only a join can check that
		s.warn("every server must mount the same %s, or the backup is split and cannot be restored",
			s.backupURL)
	}
	namesTLS := func(arg string) bool { return strings.HasPrefix(arg, "--web-tls") }
	if !s.hasFlag("acme") && !slices.ContainsFunc(s.NodeArgs, namesTLS) {
		s.warn("without ACME, %s serves plain HTTP; put a proxy in front, or add -- --web-tls DIR",
			s.Web)
	}
	program := "sudo " + s.app.Name
	if s.dir != "" {
		program = s.app.Name
		s.printStart("the node")
		s.say("Commands on this machine reach it with:\n  --server %s --tls %s", s.formatServer(),
			system.QuoteWord(s.tlsDir()))
	}
	switch {
	case s.backup() == "":
		s.say("\nThere is no backup yet. Add one on each server with: %s setup %s --backup URL",
			program, cmp.Or(s.name(), "NAME"))
	case s.Unfinished && s.token == nil && !s.PlainBackup:
		s.say("\nCopy %s to a safe place now: no backup can be restored without it.", s.keyFile())
	}
	if s.Unfinished {
		s.say("This server has the CA's key. If it is stolen, you must rotate the CA.")
	}
	switch {
	case len(s.problems) > 0:
	case s.token != nil:
		s.say("\nAdd this server to the DNS records of the cluster's name and of your sites.")
	case s.Login != "" && s.hasFlag("workers"):
		s.say("\nA Worker without routes answers at NAME.%s. Point *.%[1]s at this server too.",
			s.name())
	}
	if s.restored {
		s.say("\nThe cluster has a new CA, so everybody needs a new token. Revoke the old " +
			"ones in `token list`.")
	}
	if s.Login != "" {
		s.say("\nOn your own machine, run this. It makes you an admin for %d days, and is "+
			"shown only once:\n  %s login %s", loginDays, s.app.Name, s.Login)
	} else if s.token == nil {
		s.say("\nFor a token to log in with, run: %s token create NAME --role admin", program)
	}

	for _, p := range s.problems {
		s.warn("%s\n  %s", cli.OnLine(p.Problem), cli.OnLine(p.Advice))
	}
	if len(s.problems) > 0 && s.token != nil {
		s.warn("send no visitors to this server until `%s doctor` finds nothing", program)
	}
}
