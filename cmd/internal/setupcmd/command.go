package setupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd/acme"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/transport/secure"
)

// options are the arguments of one run. An empty string keeps the setting.
type options struct {
	host                     string // NAME
	renames, forces          bool
	removes, deletesData     bool
	token                    *secure.AccessToken // of --join
	via, dir                 string
	listen, advertise, web   string
	redirect                 string
	acme, backupURL, keyFrom string
	nodeJS                   shell.NodeJSFlag
	shards                   int
	timing                   string
	timeout                  time.Duration
	nodeArgs                 []string // nil without --
	standbyOptions
}

// NewSetup returns the command setup.
func NewSetup(a *shell.App) *cobra.Command {
	var o options
	var join string
	c := &cobra.Command{
		Use:   "setup {NAME | --join TOKEN | --remove} [-- NODE FLAGS]",
		Short: "Set this server up as the first or a further node, with HTTPS",
		Long: `Set this server up as a node: create a user, certificates, keys and a systemd
unit, and start the service. Run it as root.

With NAME, the DNS name of this server, it creates a cluster and prints the
command that logs you in. With --join, it adds this server to a cluster; get the
token from "token create --role node".

Repeating it changes only what its flags name, and brings the unit up to date,
so it is a step of every upgrade. Flags after -- go to the node. They replace
all that were given there before, or that a join has copied.

With --standby and --backup, the service follows the backup of another site.
With --take-over, that standby becomes the first node of a cluster that replaces
the other site's.

With --remove, it stops and removes the service, and keeps the data.

Every such server has the key of the cluster's CA. If one is stolen, rotate the
CA.`,
		Example: fmt.Sprintf("  sudo %[1]s setup ops.example.com\n  sudo %[1]s setup --join TOKEN",
			a.Name),
		Args: cobra.ArbitraryArgs,
	}
	fl := c.Flags()
	fl.StringVar(&join, "join", "", "add this server to a cluster, with a `token` of the role node")
	fl.StringVar(&o.via, "via", "",
		"with --join: a node's `address`, if the token's does not reach one")
	fl.StringVar(&o.dir, "dir", "",
		"only write the files to this `directory`, and print the command that starts the node")
	fl.StringVar(&o.backupURL, "backup", "", "`URL` of the continuous backup, as for node, or none")
	fl.StringVar(&o.keyFrom, "backup-key-file", "",
		"`file` containing the backup's key, after a restore or for a standby, or none for no "+
			"encryption (default: a new key)")
	fl.IntVar(&o.shards, "shards", ring.DefaultShards, "number of shards of a new cluster")
	fl.StringVar(&o.timing, "timing", "", "lan or slow, for a new cluster (default lan)")
	fl.StringVar(&o.acme, "acme", "",
		"`URL` of the ACME directory, or off; --acme alone returns to the default (default: "+
			"Let's Encrypt)")
	fl.Lookup("acme").NoOptDefVal = acme.DefaultDirectory
	fl.StringVar(&o.web, "web", "", "`address` for visitors (default "+defaultWeb+")")
	fl.StringVar(&o.redirect, "web-redirect", "",
		"`address` for plain HTTP, or off (default: port 80 of --web)")
	fl.StringVar(&o.listen, "listen", "", "`address` for commands and other nodes; the next two "+
		"ports are used too (default "+defaultListen+")")
	fl.StringVar(&o.advertise, "advertise", "",
		"`host` at which other servers reach this one, or auto (default: auto, which follows "+
			"the address that reaches them)")
	o.nodeJS.Add(c)
	c.Flag("nodejs").Usage = "`path` of the Node.js that runs Workers on V8; not in a home " +
		"directory (default: node on the service's PATH)"
	fl.BoolVar(&o.renames, "rename", false, "change this server's name to NAME")
	fl.BoolVar(&o.forces, "force", false,
		"overwrite an edited unit or node.env; with --remove, also remove a member of a cluster")
	fl.BoolVar(&o.standby, "standby", false, "follow the --backup of another site, and run no node")
	fl.StringVar(&o.cluster, "cluster", "",
		"with --standby or --take-over: the `ID` of the cluster, if the backup contains several")
	fl.BoolVar(&o.takesOver, "take-over", false,
		"make this standby a node, whose cluster replaces the one that it follows")
	fl.BoolVar(&o.yes, "yes", false,
		"with --take-over: do not ask for confirmation, even if the other site may be running")
	fl.BoolVar(&o.offline, "offline", false,
		"with --take-over: use the data already downloaded, if the backup is lost")
	fl.BoolVar(&o.hold, "hold", false, "with --take-over: hold all background work until resume")
	fl.BoolVar(&o.removes, "remove", false, "stop and remove the service")
	fl.BoolVar(&o.deletesData, "delete-data", false, "with --remove: also delete the data and the keys")
	fl.DurationVar(&o.timeout, "timeout", 5*time.Minute, "how long to wait for the node")
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.parse(a, c, args, join); err != nil {
			return shell.Usagef(c, "%v", err)
		}
		if err := o.nodeJS.Check(c); err != nil {
			return err
		}
		log, err := a.Logger(c)
		if err != nil {
			return err
		}
		s := &setup{options: o, app: a, log: log, shardsSet: fl.Changed("shards"),
			inherited: c.InheritedFlags()}
		if s.machine, s.layout, err = openMachine(s.dir); err == nil && s.removes {
			err = s.remove(c.Context())
		} else if err == nil {
			err = s.run(c.Context())
		}
		if err != nil && s.removes {
			return fmt.Errorf("cannot remove the service: %w", err)
		} else if err != nil {
			return fmt.Errorf("cannot set this server up: %w", err)
		}
		return nil
	}
	return c
}

var dnsName = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z]([a-z0-9-]{0,61}` +
	`[a-z0-9])?$`)

func (o *options) parse(a *shell.App, c *cobra.Command, args []string, join string) (err error) {
	if i := c.ArgsLenAtDash(); i >= 0 {
		args, o.nodeArgs = args[:i], append([]string{}, args[i:]...)
		node := nodecmd.NewNode(a)
		node.Flags().AddFlagSet(c.InheritedFlags())
		cli.LenientFlags(node)
		if err := node.ParseFlags(o.nodeArgs); err != nil {
			return fmt.Errorf("after --: %w", cli.FlagError(err))
		} else if node.Flags().NArg() > 0 {
			return fmt.Errorf("after --: %s is not a flag of node", cli.Shown(node.Flags().Arg(0)))
		}
	}
	// Like that of node, --acme may stand alone. So a value after a space arrives as an argument.
	isValue := func(arg string) bool { return arg == "off" || strings.HasPrefix(arg, "https://") }
	if i := slices.IndexFunc(args, isValue); i >= 0 && o.acme == acme.DefaultDirectory {
		o.acme, args = args[i], slices.Concat(args[:i], args[i+1:])
	}
	switch {
	case o.removes:
		o.host = cleanHost(strings.Join(args, ""))
		return checkRemoveFlags(c, args)
	case o.deletesData:
		return errors.New("--delete-data needs --remove")
	case join != "" && len(args) == 0:
		if o.token, err = secure.ParseAccessToken(join); err != nil {
			return fmt.Errorf("--join: %w", err)
		}
		for _, name := range []string{"backup-key-file", "rename"} {
			if c.Flags().Changed(name) {
				return fmt.Errorf("--join takes --%s from the cluster; leave that out", name)
			}
		}
	case join != "" || len(args) != 1:
		return errors.New("want a DNS name such as ops.example.com, or else --join TOKEN")
	case strings.HasPrefix(args[0], secure.AccessTokenPrefix):
		return errors.New("got a token in place of a name; put --join before it")
	case o.via != "":
		return errors.New("--via needs --join")
	default:
		o.host = cleanHost(args[0])
		if !isDNSName(o.host) {
			return fmt.Errorf("%s is not a DNS name; want one such as ops.example.com, without a "+
				"scheme or a port, and in Punycode", cli.Shown(args[0]))
		}
	}
	return cmp.Or(o.checkStandby(), o.check())
}

func isDNSName(host string) bool { return dnsName.MatchString(host) && len(host) <= 253 }

func cleanHost(given string) string {
	return strings.TrimSuffix(strings.ToLower(strings.TrimSpace(given)), ".")
}

// checkRemoveFlags takes the server's name, as each other repetition does.
func checkRemoveFlags(c *cobra.Command, args []string) (err error) {
	c.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		if f.Changed && !slices.Contains([]string{"remove", "delete-data", "force", "dir",
			"timeout"}, f.Name) {
			err = fmt.Errorf("--remove excludes --%s", f.Name)
		}
	})
	if len(args) > 1 || c.ArgsLenAtDash() >= 0 {
		return errors.New("--remove takes no arguments")
	}
	return err
}

func (o *options) check() error {
	for _, f := range [][2]string{{"listen", o.listen}, {"web", o.web}, {"via", o.via},
		{"web-redirect", strings.TrimPrefix(o.redirect, "off")}} {
		if _, port := splitAddr(f[1]); f[1] != "" && (port < 1 || port > 65535-local.HTTPOffset) {
			return fmt.Errorf("--%s %s: want HOST:PORT", f[0], cli.Shown(f[1]))
		}
	}
	ip, err := netip.ParseAddr(o.advertise)
	switch {
	case o.advertise != "" && (ip.IsUnspecified() || err != nil && !dnsName.MatchString(o.advertise)):
		return fmt.Errorf("--advertise %s: want an IP address or a name, without a port",
			cli.Shown(o.advertise))
	case o.shards < 1 || o.shards > ring.MaxShards:
		return fmt.Errorf("--shards %d: want 1 to %d", o.shards, ring.MaxShards)
	case o.timing != "" && o.timing != "lan" && o.timing != "slow":
		return fmt.Errorf("--timing %s: want lan or slow", cli.Shown(o.timing))
	case o.acme != "" && o.acme != "off" && !strings.HasPrefix(o.acme, "https://"):
		return fmt.Errorf("--acme %s: want a URL with https://, or off", cli.Shown(o.acme))
	case o.timeout <= 0:
		return fmt.Errorf("--timeout %v: want a duration above 0, such as 5m", o.timeout)
	case o.backupURL == "off":
		o.backupURL = backup.None
		return nil
	case o.backupURL == "" || o.backupURL == backup.None:
		return nil
	case o.backupURL == "no" || o.backupURL == "false":
		return fmt.Errorf("--backup %s: want none, a URL, or a directory such as ./%[1]s",
			o.backupURL)
	}
	b, err := bucket.Open(o.backupURL)
	if err != nil {
		return fmt.Errorf("--backup: %w", err)
	} else if isDirectory(b.String()) {
		o.backupURL = b.String() // the service has another working directory
	}
	return nil
}

// splitAddr returns port 0 for an invalid address.
func splitAddr(addr string) (host string, port int) {
	host, p, _ := net.SplitHostPort(addr)
	port, _ = strconv.Atoi(p)
	return host, port
}

func joinAddr(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
