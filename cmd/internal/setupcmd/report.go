package setupcmd

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/system"
	"github.com/ringfence/ringfence/ring/sleep"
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
	for !s.isReady(ctx) {
		if sleep.For(ctx, 200*time.Millisecond) != nil {
			return fmt.Errorf("the node does not serve yet (%w); %s", context.Cause(ctx),
				readTheLog)
		}
	}
	servers := []string{s.formatServer()}
	cl, err := shell.DialServers(ctx, servers, client.Options{TLS: s.tlsDir(), Logger: s.log})
	if err != nil {
		return err
	}
	defer cl.Close()
	status, err := shell.StatusFrom(ctx, cl, servers)
	if err != nil {
		return err
	}
	if s.token != nil && status.Cluster != s.Cluster { // a restore may keep the CA
		return s.refuseData()
	}
	s.members = len(status.Nodes)
	s.say("\nThe node serves at %s. The cluster has %s.", s.Advertise,
		shell.Plural(s.members, "server"))
	for _, n := range status.Nodes {
		if n.State == "dead" {
			s.warn("the server at %s is dead; if it is gone for good, run `%s remove %s`", n.Addr,
				s.app.Name, n.ID)
		}
	}
	return nil
}

func (s *setup) isReady(ctx context.Context) bool {
	q, err := http.NewRequestWithContext(ctx, "GET", "http://"+s.formatHTTP()+"/readyz", nil)
	if err != nil {
		return false
	}
	r, err := shell.AnyCertificate().Do(q)
	return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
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
		s.say("\nStart the node with:")
		if len(s.Env) > 0 {
			s.say("  set -a; . %s; set +a", system.QuoteWord(s.envFile()))
		}
		s.say("  %s", joinWords(s.formatCommand(s.layout), system.QuoteWord))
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
	if s.token != nil {
		s.say("\nAdd this server to the DNS records of the cluster's name and of your sites.")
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
}
