package nodecmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/cmd/internal/backupcmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport/secure"
)

// nodeFlags are the flags of `node`.
type nodeFlags struct {
	cfg        node.Config
	web        WebFlags
	workers    workersFlags
	backup     backupcmd.Flags
	from       overlay.Config
	delay      stopDelayFlag
	tokenFile  string
	controlled bool

	noBootstrap bool
}

func (f *nodeFlags) add(c *cobra.Command) {
	fl := c.Flags()
	fl.StringVar(&f.cfg.Data, "data", "", "the node's data `directory` (required)")
	fl.StringVar(&f.cfg.Listen, "listen", node.DefaultListen,
		"`address` for calls and for other nodes")
	fl.StringVar(&f.cfg.Gossip, "gossip", "",
		"`address` for gossip, TCP and UDP (default: the port after --listen)")
	fl.StringVar(
		&f.cfg.HTTP, "http", "",
		"`address` for /healthz, /readyz, /metrics and the console, or off (default: two ports "+
			"after --listen)",
	)
	fl.StringVar(&f.cfg.HTTPTLS, "http-tls", "",
		"`directory` with tls.crt and tls.key, to serve HTTPS on --http")
	fl.StringVar(&f.cfg.ConsoleHost, "console-host", "",
		"the cluster's own DNS `name`, for the console on --web and for new tokens")
	fl.StringVar(
		&f.cfg.AdvertiseListen, "advertise-listen", "",
		"the `address` at which others reach --listen, if it differs",
	)
	fl.StringVar(
		&f.cfg.AdvertiseGossip, "advertise-gossip", "",
		"the `address` at which others reach --gossip, if it differs",
	)
	fl.StringSliceVar(&f.cfg.Join, "join", nil, "seed peers: other nodes' --gossip `addresses`")
	fl.IntVar(
		&f.cfg.BootstrapExpect, "bootstrap-expect", 0,
		"form a cluster with this many nodes that list each other in --join",
	)
	fl.StringVar(&f.cfg.ClusterName, "cluster-name", "",
		"the cluster's `name`, which keeps a new node out of other clusters")
	fl.BoolVar(&f.noBootstrap, "no-bootstrap", false,
		"refuse an empty directory without --join, rather than form a cluster")
	fl.StringVar(&f.cfg.Zone, "zone", "",
		"`name` of the node's failure domain; replicas are spread across zones")
	fl.IntVar(&f.cfg.Replicas, "replicas", 0,
		"replicas per shard; fixed when the cluster forms (default 3)")
	fl.IntVar(&f.cfg.Shards, "shards", 0,
		fmt.Sprintf("number of shards; fixed when the cluster forms (default %d)",
			ring.DefaultShards))
	fl.StringVar(
		&f.cfg.Lease, "lease", "",
		"how an owner checks its lease: clock, "+
			"or quorum for hosts whose clocks can stop (VM snapshots, "+
			"live migration) (default clock)",
	)
	fl.StringVar(&f.cfg.Timing, "timing", "",
		"lan, or slow for protocol timers that are five times longer; fixed when the cluster "+
			"forms (default lan)")
	fl.StringVar(
		&f.tokenFile, "admin-token-file", "",
		"`file` with the bearer token for /v1/admin/, read again when it changes (default: "+
			shell.TokenEnv+"); without a token, only the node's user and root have access",
	)
	fl.IntVar(
		&f.cfg.SnapshotRate, "snapshot-rate", wiring.DefaultSnapshotRate,
		"maximum `bytes` of snapshots that this node sends per second",
	)
	fl.IntVar(
		&f.cfg.MaxActivations, "max-activations", wiring.DefaultMaxActivations,
		"maximum number of objects in memory; above it, idle ones are evicted early",
	)
	fl.IntVar(&f.cfg.DiskReserve, "disk-reserve", 0,
		"free `bytes` below which new data is refused (default: 8MiB to 1GiB, by the data's size)")
	fl.IntVar(&f.cfg.SQLMemory, "sql-memory", 0,
		"`bytes` for all open SQL databases (default: from GOMEMLIMIT and the cgroup, or 1GiB)")
	fl.DurationVar(
		&f.cfg.ReplaceAfter, "replace-after", wiring.DefaultReplaceAfter,
		"how long a node may be dead before other nodes replace its replicas; must be the same "+
			"on all nodes",
	)
	fl.DurationVar(
		&f.cfg.DrainTimeout, "drain-timeout", wiring.DefaultDrainTimeout,
		"time limit for the handover when stopping; other handovers cut no younger work",
	)
	f.delay.add(c)
	fl.BoolVar(&f.cfg.LeaveOnStop, "leave-on-stop", false,
		"leave the cluster before stopping, for a machine whose disk is deleted with it")
	fl.DurationVar(
		&f.cfg.MovePause, "move-pause", wiring.DefaultMovePause,
		"how long a rebalancing may delay all calls of a shard, so that running events can finish",
	)
	fl.DurationVar(
		&f.cfg.Quarantine, "quarantine", wiring.DefaultQuarantine,
		"how long to keep the data of a removed replica, or damaged files that were rebuilt",
	)
	f.cfg.ScrubEvery = wiring.DefaultScrubEvery
	fl.Var(
		(*period)(&f.cfg.ScrubEvery), "scrub-every",
		"`time` between scrubs, which read all files in the background to find damage",
	)
	f.backup.Add(c)
	shell.AddTLS(c, &f.cfg.TLS)
	c.Flag("tls").Usage = "`directory` from cert init or cert issue, to encrypt and restrict " +
		"--listen and --gossip, which is required beyond loopback; " + shell.TLSEnv +
		" sets the default"
	fl.BoolVar(&f.cfg.Insecure, "insecure", false,
		"serve other machines without --tls, and other users of this one without a token; "+
			shell.InsecureEnv+"=1 does the same")
	f.cfg.TLSLifetime = secure.DefaultLifetime
	fl.Var((*period)(&f.cfg.TLSLifetime), "tls-lifetime",
		"with ca.key in --tls: `time` for which the node's own certificate is valid")
	fl.BoolVar(&f.cfg.ReturnAfterLeave, "return-after-leave", false,
		"join as a new node if the directory has left, for `pod node`")
	f.web.add(c, "")
	f.workers.add(c)
	fl.StringVar(&f.workers.under, "workers-under", "", "what runs this node: up or dev")
	fl.BoolVar(&f.workers.replays, "replay", false, "replay workflows after each step, for `dev`")
	fl.BoolVar(&f.web.loopback, "web-loopback", false, "serve callers from this machine, for `up`")
	fl.StringSliceVar(&f.from.Servers, "from", nil,
		"work on copies of a cluster's objects, for `dev`")
	fl.StringVar(&f.from.TLS, "from-tls", "", "with --from: `directory` with certificates")
	fl.Func("from-context", "with --from: `name` of a saved login", func(name string) error {
		saved, err := shell.FindContext(name)
		if err == nil {
			f.from.Token = saved.Token
		}
		return err
	})
	fl.StringSliceVar(&f.from.Live, "live", nil,
		"with --from: classes whose calls go to the cluster")
	fl.BoolVar(&f.from.Alarms, "alarms", false,
		"with --from: let alarms, schedules, messages and expiries of copied objects fire")
	fl.IntVar(&f.from.CopyLimit, "copy-limit", 0,
		"with --from: maximum `bytes` of a copied object, which is held in memory during the copy")
	fl.BoolVar(&f.controlled, "control-stdin", false, "read the commands of `demo` from stdin")
	for _, name := range []string{
		"control-stdin", "web-loopback", "from", "from-tls", "live", "alarms", "workers-under",
		"copy-limit", "from-context", "replay", "return-after-leave",
	} {
		_ = fl.MarkHidden(name) // fails only for an unknown flag
	}
}

// check refuses flags that contradict each other, or are invalid. It changes no file.
func (f *nodeFlags) check(c *cobra.Command) (err error) {
	switch {
	case f.cfg.Data == "":
		return shell.Usagef(c, "--data is missing: a node needs a directory of its own")
	case c.Flags().Changed("tls-lifetime") && f.cfg.TLS == "":
		return shell.Usagef(c, "--tls-lifetime needs --tls")
	case f.cfg.TLSLifetime < time.Minute:
		return shell.Usagef(c, "--tls-lifetime must be at least 1m")
	case f.cfg.MovePause == 0: // Config would take it for the default
		return shell.Usagef(c, "--move-pause 0: a hand-over needs a pause; try 250ms")
	case f.cfg.HTTP == "off" && f.cfg.HTTPTLS != "":
		return shell.Usagef(c, "--http-tls needs --http")
	}

	if f.cfg.ConsoleHost != "" {
		if f.cfg.ConsoleHost, err = plan.CleanName(f.cfg.ConsoleHost); err != nil {
			return shell.Usagef(c, "--console-host: %v", err)
		}
	}
	return cmp.Or(f.backup.Check(c), f.web.check(c), f.workers.check(c), f.delay.check(c))
}

// CheckFlags returns the error with which the command node would refuse its flags. inherited are
// those of all commands.
func CheckFlags(inherited *pflag.FlagSet, args []string) error {
	var f nodeFlags
	c := &cobra.Command{Use: "node", Args: cobra.NoArgs}
	f.add(c)
	c.Flags().AddFlagSet(inherited)
	cli.LenientFlags(c)
	if err := c.ParseFlags(args); err != nil {
		return cli.FlagError(err)
	}
	if err := f.check(c); err != nil {
		return err
	}

	if f.web.secure != "" {
		if _, err := secure.OpenSite(secure.KindWeb, f.web.secure, nil); err != nil {
			return fmt.Errorf("--web-tls: %w", err)
		}
	}
	f.cfg.HTTP = HTTPAddr(f.cfg.HTTP, f.cfg.Listen)
	return f.cfg.Check()
}
