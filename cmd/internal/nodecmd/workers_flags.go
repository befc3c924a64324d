package nodecmd

import (
	"cmp"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/redact"
	"github.com/ringfence/ringfence/actor/workers/egress"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/overlay"
)

// The default and the least of --workers-memory. The runtime itself needs some.
const (
	isolateMemory      = 128 << 20
	leastIsolateMemory = 16 << 20
)

// workersFlags are the flags of a process that can run deployed code.
type workersFlags struct {
	on      bool
	memory  int
	budget  int
	fetch   FetchFlag
	ai      AIFlags
	email   emailFlags
	proxies ProxiesFlag
	geoip   geoipFlag
	nodeJS  shell.NodeJSFlag
	// under names the command that has started this node: up or dev. Both use only loopback.
	under string
	// replays is --replay of dev.
	replays bool

	secrets *redact.Secrets // see redactLog; nil hides nothing
	mail    emailService    // set by start
}

func (f *workersFlags) add(c *cobra.Command) {
	c.Flags().BoolVar(&f.on, "workers", false,
		"run the Workers that are deployed to the cluster")
	c.Flags().IntVar(&f.memory, "workers-memory", isolateMemory,
		"with --workers: `bytes` that one JavaScript isolate may use, at least 16MiB")
	c.Flags().IntVar(&f.budget, "workers-budget", 0,
		"with --workers: `bytes` for all isolates and their data in flight, at least twice "+
			"--workers-memory (default: from the memory limits)")
	f.fetch.Add(c)
	f.ai.Add(c)
	f.email.add(c)
	f.proxies.Add(c)
	f.geoip.add(c)
	f.nodeJS.Add(c)
}

func (f *workersFlags) check(c *cobra.Command) error {
	err := cmp.Or(f.fetch.Check(c), f.ai.Check(c), f.proxies.Check(c), f.email.check(c))
	if err != nil {
		return err
	}
	switch {
	case !f.on && c.Flags().Changed("workers-memory"):
		return shell.Usagef(c, "--workers-memory needs --workers")
	case !f.on && c.Flags().Changed("workers-budget"):
		return shell.Usagef(c, "--workers-budget needs --workers")
	case !f.on && c.Flags().Changed("fetch-allow"):
		return shell.Usagef(c, "--fetch-allow needs --workers")
	case !f.on && f.ai.Server != nil:
		return shell.Usagef(c, "--ai-server needs --workers")
	case !f.on && f.email.domains != nil:
		return shell.Usagef(c, "--email-domains, --email-relay and --lmtp need --workers")
	case !f.on && c.Flags().Changed("trusted-proxies"):
		return shell.Usagef(c, "--trusted-proxies needs --workers")
	case !f.on && c.Flags().Changed("proxy-headers"):
		return shell.Usagef(c, "--proxy-headers needs --workers")
	case !f.on && c.Flags().Changed("geoip"):
		return shell.Usagef(c, "--geoip needs --workers")
	case !f.on && c.Flags().Changed("nodejs"):
		return shell.Usagef(c, "--nodejs needs --workers")
	case f.memory < leastIsolateMemory:
		return shell.Usagef(c, "--workers-memory %d: want at least %dMiB", f.memory,
			leastIsolateMemory>>20)
	case f.budget != 0 && f.budget/2 < f.memory:
		return shell.Usagef(c, "--workers-budget %d: want at least twice --workers-memory (%dMiB)",
			f.budget, f.memory>>20)
	case f.on && hook.Workers == nil:
		return fmt.Errorf("--workers: %w", hook.ErrNotLinked)
	}
	return cmp.Or(f.nodeJS.Check(c), f.geoip.check())
}

// redactLog returns the logger for all parts of the process, which hides the secrets of Workers
// except under dev. Call it before start.
func (f *workersFlags) redactLog(log *slog.Logger) *slog.Logger {
	if f.on && f.under != "dev" {
		f.secrets = new(redact.Secrets)
	}
	return f.secrets.Logger(log)
}

// fetchRules returns what Workers and their previews may reach.
func (f *workersFlags) fetchRules() *egress.Rules {
	if f.fetch.Rules == nil && f.under == "" {
		return egress.Default()
	}
	return f.fetch.Rules
}

// start returns the engine, or nil without --workers.
func (f *workersFlags) start(log *slog.Logger, from overlay.Config) hook.Process {
	if !f.on {
		return nil
	}
	f.mail = newEmailService(&f.email, log.With("component", "email"))
	copies := len(from.Servers) > 0
	return hook.Workers.Start(hook.Config{Memory: f.memory, ShowErrors: f.under == "dev",
		Dev: f.under == "dev" || copies, SkipCopied: copies && !from.Alarms,
		LocalSockets: f.under == "dev", NodeJS: f.nodeJS.Path, Replays: f.replays,
		Budget: f.budget, FetchAllow: f.fetchRules(), Proxies: f.proxies.ranges, AI: f.ai.Server,
		EmailRelay: f.mail.sender(), EmailDomains: f.email.domains, EmailStatus: f.mail.status,
		Locate: f.geoip.locator(log.With("component", "workers")),
		Logger: log.With("component", "workers"), Secrets: f.secrets,
		ProxyHeaders: f.proxies.headers, EmailBounces: f.email.bounces,
		Unconfined: f.under == "dev"})
}

// UnderArgs returns the flag that tells a node that up or dev runs it.
func UnderArgs(command string) []string { return []string{"--workers-under", command} }
